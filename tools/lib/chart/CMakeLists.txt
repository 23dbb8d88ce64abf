# SVG line charts, for `troupe bench` and the simulator.
add_library(troupe_chart STATIC chart.cpp)
# Included as "chart/chart.hpp".
target_include_directories(troupe_chart PUBLIC "${PROJECT_SOURCE_DIR}/tools/lib")
target_link_libraries(troupe_chart PUBLIC troupe_base)
troupe_set_warnings(troupe_chart)
