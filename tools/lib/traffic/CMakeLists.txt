# Load testing and traffic recording, for `troupe bench`, `record`, `replay` and `sim balance --traffic`.
add_library(troupe_traffic STATIC
  response_diff.cpp
  load_driver.cpp
  thresholds.cpp
  params_template.cpp
  recording.cpp
  stats.cpp)
# Included as "traffic/load_driver.hpp".
target_include_directories(troupe_traffic PUBLIC "${PROJECT_SOURCE_DIR}/tools/lib")
target_link_libraries(troupe_traffic PUBLIC troupe_static_troupe)
troupe_set_warnings(troupe_traffic)
