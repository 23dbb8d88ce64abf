# What troupe bench, record, replay and sim balance --traffic stand on.
add_library(troupe_traffic STATIC
  difference.cpp
  drive.cpp
  expectation.cpp
  params_template.cpp
  recording.cpp
  tally.cpp)
# Included as "traffic/drive.hpp".
target_include_directories(troupe_traffic PUBLIC "${PROJECT_SOURCE_DIR}/tools")
target_link_libraries(troupe_traffic PUBLIC troupe::troupe)
troupe_set_warnings(troupe_traffic)
