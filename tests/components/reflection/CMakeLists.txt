# Random schemas and values, which the tests of other modules use too. Debian's CMake package has no target for the
# schema compiler's library.
find_library(CAPNPC_LIBRARY capnpc REQUIRED)
add_library(troupe_test_random_schema STATIC random_schema.cpp random_value.cpp)
target_link_libraries(troupe_test_random_schema PUBLIC troupe_reflection PRIVATE "${CAPNPC_LIBRARY}")
target_include_directories(troupe_test_random_schema PUBLIC "${PROJECT_SOURCE_DIR}/tests")
target_compile_definitions(troupe_test_random_schema PRIVATE
  TROUPE_IDL_DIR="${PROJECT_SOURCE_DIR}/idl" CAPNP_INCLUDE_DIRECTORY="${CAPNP_INCLUDE_DIRECTORY}")
troupe_skip_optimization(troupe_test_random_schema)
troupe_set_warnings(troupe_test_random_schema)

troupe_add_test(reflection
  SOURCES
    dynamic_client_test.cpp
    interface_view_test.cpp
    json_test.cpp
    json_encoder_test.cpp
    json_mapping_test.cpp
    schema_validation_test.cpp
    standard_forms_test.cpp
    stream_position_test.cpp
  LINKS troupe_test_schemas troupe_static_troupe troupe_test_random_schema CapnProto::capnp-json
  SECONDS 120)
