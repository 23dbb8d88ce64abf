# Tests of the capnpc-troupe plugin and of the libraries behind the troupe command.
troupe_add_test(tools
  SOURCES
    capnpc_troupe/capnpc_troupe_test.cpp
    capnpc_troupe/generated_code_test.cpp
    import_proto_test.cpp
    traffic/response_diff_test.cpp
    load/generator_test.cpp
    load/tracker_test.cpp
    traffic/params_template_test.cpp
    traffic/recording_test.cpp
    traffic/stats_test.cpp
    cli/cluster_file_test.cpp
    cli/local_cluster_test.cpp
  LINKS troupe_test_schemas idl_import local_cluster troupe_traffic troupe_static_troupe nlohmann_json::nlohmann_json
  SECONDS 120)
troupe_add_idl(troupe_test_tools
  capnpc_troupe/data/everything.capnp capnpc_troupe/data/lib/base.capnp capnpc_troupe/data/streams.capnp)
target_include_directories(troupe_test_tools PRIVATE "${PROJECT_SOURCE_DIR}")
add_dependencies(troupe_test_tools capnpc-troupe import-proto)
target_compile_definitions(troupe_test_tools PRIVATE
  TEST_DATA_DIR="${CMAKE_CURRENT_SOURCE_DIR}/capnpc_troupe/data"
  TROUPE_IDL_DIR="${PROJECT_SOURCE_DIR}/idl"
  IMPORT_PROTO_PATH="$<TARGET_FILE:import-proto>"
  CAPNPC_TROUPE_PATH="$<TARGET_FILE:capnpc-troupe>")
