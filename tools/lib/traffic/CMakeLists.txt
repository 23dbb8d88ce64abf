# Load testing and traffic recording, for `troupe bench`, `record` and `replay`.
add_library(troupe_traffic STATIC
  response_diff.cpp
  thresholds.cpp
  params_template.cpp
  recording.cpp)
# Included as "traffic/recording.hpp".
target_include_directories(troupe_traffic PUBLIC "${PROJECT_SOURCE_DIR}/tools/lib")
target_link_libraries(troupe_traffic PUBLIC troupe_load)
troupe_set_warnings(troupe_traffic)
