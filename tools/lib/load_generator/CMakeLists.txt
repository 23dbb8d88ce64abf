# An open-loop load generator that records every call. Used by the troupe command, the demo and the benchmarks.
add_library(troupe_load STATIC recorder.cpp open_loop_load.cpp)
target_include_directories(troupe_load PUBLIC "${CMAKE_CURRENT_SOURCE_DIR}/..")
target_link_libraries(troupe_load PUBLIC troupe_static_troupe)
