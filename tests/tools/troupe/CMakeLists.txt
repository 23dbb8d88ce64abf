# Tests of the libraries behind the troupe command. tests/end_to_end/cluster tests the command itself.
if(NOT TARGET troupe_traffic)
  return()
endif()
troupe_add_test(command_libraries
  SOURCES
    load/generator_test.cpp
    load/tracker_test.cpp
    load/params_template_test.cpp
    load/stats_test.cpp
    cluster_file_test.cpp
    local_cluster_test.cpp
  LINKS troupe_test_schemas local_cluster troupe_traffic troupe_static_troupe nlohmann_json::nlohmann_json
  SECONDS 120)
