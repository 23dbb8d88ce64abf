# The load generator of the troupe command, the demo, the cluster tests and the benchmarks.
add_library(troupe_load STATIC generator.cpp stats.cpp tracker.cpp)
# Included as "load/generator.hpp".
target_include_directories(troupe_load PUBLIC "${PROJECT_SOURCE_DIR}/tools/lib")
target_link_libraries(troupe_load PUBLIC troupe_static_troupe)
troupe_set_warnings(troupe_load)
