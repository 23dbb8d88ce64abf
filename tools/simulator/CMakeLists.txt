# The simulator: virtual clusters of the real cores. A library that tests and the command link, and a small
# program of its own that needs neither CAF nor Cap'n Proto.
file(GLOB contenders CONFIGURE_DEPENDS balance/baselines/*.cpp)
# Each has a `node` and rates of its own, so that they do not go into one translation unit (presets asan, tsan).
set_source_files_properties(${contenders} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
file(GLOB graphs CONFIGURE_DEPENDS graphs/*.cpp)
file(GLOB membership CONFIGURE_DEPENDS membership/*.cpp)
add_library(troupe_simulator STATIC
  threshold.cpp
  balance/choosing_client.cpp
  balance/outcome.cpp
  balance/recorded.cpp
  balance/routing_client.cpp
  balance/scenario.cpp
  balance/scenario_file.cpp
  balance/server.cpp
  balance/comparison.cpp
  balance/comparison_report.cpp
  balance/world.cpp
  balance/world_arrivals.cpp
  balance/fault_injection.cpp
  ${contenders}
  ${graphs}
  ${membership}
  command.cpp
  option_names.cpp
  chart.cpp
  progress.cpp
  scenario_files.cpp
  scenario_reader.cpp
  text_table.cpp)
# Included as "simulator/balance/world.hpp".
target_include_directories(troupe_simulator PUBLIC "${PROJECT_SOURCE_DIR}/tools")
target_compile_definitions(troupe_simulator PRIVATE TROUPE_SCENARIOS="${CMAKE_CURRENT_SOURCE_DIR}/scenarios")
target_link_libraries(troupe_simulator
  PUBLIC troupe_router_core troupe_admission troupe_membership_swim CLI11::CLI11
  PRIVATE tomlplusplus::tomlplusplus nlohmann_json::nlohmann_json Threads::Threads)
troupe_set_warnings(troupe_simulator)

troupe_add_tool(troupe_sim SOURCES main.cpp LINKS troupe_simulator)
troupe_install(TARGETS troupe_sim RUNTIME DESTINATION "${CMAKE_INSTALL_BINDIR}" COMPONENT command)
troupe_install(DIRECTORY scenarios/ DESTINATION "${CMAKE_INSTALL_DATADIR}/troupe/scenarios" COMPONENT command)
