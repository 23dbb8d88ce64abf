# A validating TOML reader, for the plans of `troupe chaos` and the simulator's scenarios.
add_library(troupe_scenario_reader STATIC scenario_reader.cpp)
# Included as "scenario_reader/scenario_reader.hpp".
target_include_directories(troupe_scenario_reader PUBLIC "${PROJECT_SOURCE_DIR}/tools/lib")
target_link_libraries(troupe_scenario_reader PUBLIC troupe_base tomlplusplus::tomlplusplus)
troupe_set_warnings(troupe_scenario_reader)
