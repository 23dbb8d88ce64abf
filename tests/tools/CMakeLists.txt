# Tests of the capnpc-troupe plugin and of the libraries behind the troupe command.
troupe_add_test(tools
  SOURCES
    codegen/capnpc_troupe_test.cpp
    codegen/generated_code_test.cpp
    codegen/import_proto_test.cpp
    troupe/load/generator_test.cpp
    troupe/load/tracker_test.cpp
    troupe/load/params_template_test.cpp
    troupe/load/stats_test.cpp
    troupe/cluster_file_test.cpp
    troupe/local_cluster_test.cpp
  LINKS troupe_test_schemas idl_import local_cluster troupe_traffic troupe_static_troupe nlohmann_json::nlohmann_json
  SECONDS 120)
troupe_add_idl(troupe_test_tools
  codegen/data/everything.capnp codegen/data/lib/base.capnp codegen/data/streams.capnp)
target_include_directories(troupe_test_tools PRIVATE "${PROJECT_SOURCE_DIR}")
add_dependencies(troupe_test_tools capnpc-troupe import-proto)
target_compile_definitions(troupe_test_tools PRIVATE
  TEST_DATA_DIR="${CMAKE_CURRENT_SOURCE_DIR}/codegen/data"
  TROUPE_IDL_DIR="${PROJECT_SOURCE_DIR}/idl"
  IMPORT_PROTO_PATH="$<TARGET_FILE:import-proto>"
  CAPNPC_TROUPE_PATH="$<TARGET_FILE:capnpc-troupe>")
