# SVG line charts, for `troupe bench` and the simulator.
add_library(troupe_chart STATIC chart.cpp)
# Included as "load/chart.hpp".
target_include_directories(troupe_chart PUBLIC "${PROJECT_SOURCE_DIR}/tools/troupe")
target_link_libraries(troupe_chart PUBLIC troupe_base)
troupe_set_warnings(troupe_chart)

# The load generator of the troupe command, the demo, the cluster tests and the benchmarks.
add_library(troupe_load STATIC generator.cpp stats.cpp tracker.cpp)
# Included as "load/generator.hpp".
target_include_directories(troupe_load PUBLIC "${PROJECT_SOURCE_DIR}/tools/troupe")
target_link_libraries(troupe_load PUBLIC troupe_static_troupe)
troupe_set_warnings(troupe_load)

# A validating TOML reader, for the plans of `troupe chaos` and the simulator's scenarios.
add_library(troupe_scenario_reader STATIC scenario_reader.cpp)
# Included as "load/scenario_reader.hpp".
target_include_directories(troupe_scenario_reader PUBLIC "${PROJECT_SOURCE_DIR}/tools/troupe")
target_link_libraries(troupe_scenario_reader PUBLIC troupe_base tomlplusplus::tomlplusplus)
troupe_set_warnings(troupe_scenario_reader)

if(NOT TARGET troupe_reflection)
  return()
endif()
# The thresholds and parameter templates of `troupe bench` and `troupe chaos`.
add_library(troupe_traffic STATIC thresholds.cpp params_template.cpp)
# Included as "load/thresholds.hpp".
target_include_directories(troupe_traffic PUBLIC "${PROJECT_SOURCE_DIR}/tools/troupe")
target_link_libraries(troupe_traffic PUBLIC troupe_load troupe_static_reflection)
troupe_set_warnings(troupe_traffic)
