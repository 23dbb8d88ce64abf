# The simulator runs the production routing, admission and membership logic in virtual time. It is built as a library
# for the long tests, and as the development tool that `tools/dev/bench sim` runs. Neither is installed.
file(GLOB_RECURSE balance_sources CONFIGURE_DEPENDS balance/*.cpp)
file(GLOB other_sources CONFIGURE_DEPENDS *.cpp membership/*.cpp)
list(REMOVE_ITEM other_sources "${CMAKE_CURRENT_SOURCE_DIR}/main.cpp")
add_library(troupe_simulator STATIC ${balance_sources} ${other_sources})
# The unity build has two translation units. Names in anonymous namespaces must be unique within each of them.
set_target_properties(troupe_simulator PROPERTIES UNITY_BUILD_MODE GROUP)
set_source_files_properties(${balance_sources} PROPERTIES UNITY_GROUP balance)
set_source_files_properties(${other_sources} PROPERTIES UNITY_GROUP other)
# Headers are included relative to tools/dev, as in "simulator/balance/world.hpp".
target_include_directories(troupe_simulator PUBLIC "${PROJECT_SOURCE_DIR}/tools/dev")
target_compile_definitions(troupe_simulator PRIVATE TROUPE_SCENARIOS="${CMAKE_CURRENT_SOURCE_DIR}/scenarios")
target_link_libraries(troupe_simulator
  PUBLIC troupe_router_calls troupe_admission troupe_traffic_policy troupe_membership_swim troupe_chart
  PRIVATE troupe_scenario_reader nlohmann_json::nlohmann_json Threads::Threads)
troupe_set_warnings(troupe_simulator)

troupe_add_tool(troupe_sim SOURCES main.cpp LINKS troupe_simulator CLI11::CLI11)
