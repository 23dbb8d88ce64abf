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

if(TARGET idl_check)
  troupe_add_test(stored_schema
    SOURCES stored_schema_test.cpp LINKS idl_check troupe_static_testing troupe_static_virtual_actors LABEL slow SECONDS 600)
  troupe_add_idl(troupe_test_stored_schema vault.capnp)
endif()
