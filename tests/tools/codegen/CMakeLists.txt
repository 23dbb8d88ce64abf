# Tests of the plugin capnpc-troupe.
troupe_add_test(codegen
  SOURCES capnpc_troupe_test.cpp generated_code_test.cpp
  LINKS troupe_static_troupe
  SECONDS 120 SUITES slow)
set(_TROUPE_IDL_USES_PRECOMPILED OFF)
troupe_add_idl(troupe_test_codegen data/everything.capnp data/lib/base.capnp data/streams.capnp)
add_dependencies(troupe_test_codegen capnpc-troupe)
target_compile_definitions(troupe_test_codegen PRIVATE
  TEST_DATA_DIR="${CMAKE_CURRENT_SOURCE_DIR}/data"
  TROUPE_IDL_DIR="${PROJECT_SOURCE_DIR}/idl"
  CAPNP_INCLUDE_DIRECTORY="${CAPNP_INCLUDE_DIRECTORY}"
  CAPNPC_TROUPE_PATH="$<TARGET_FILE:capnpc-troupe>")

if(TARGET import-proto)
  troupe_add_test(import_proto SOURCES import_proto_test.cpp LINKS idl_import)
  add_dependencies(troupe_test_import_proto import-proto)
  target_compile_definitions(troupe_test_import_proto PRIVATE IMPORT_PROTO_PATH="$<TARGET_FILE:import-proto>")
endif()
