# Random schemas and values, which the tests of other modules use too. Debian's CMake package has no target for the
# schema compiler's library.
find_library(CAPNPC_LIBRARY capnpc REQUIRED)
add_library(troupe_test_random_schema STATIC random_schema.cpp random_value.cpp)
target_link_libraries(troupe_test_random_schema PUBLIC troupe_reflection PRIVATE "${CAPNPC_LIBRARY}")
target_include_directories(troupe_test_random_schema PUBLIC "${PROJECT_SOURCE_DIR}/tests")
target_compile_definitions(troupe_test_random_schema PRIVATE
  TROUPE_IDL_DIR="${PROJECT_SOURCE_DIR}/idl" CAPNP_INCLUDE_DIRECTORY="${CAPNP_INCLUDE_DIRECTORY}")
troupe_build_as_test_helper(troupe_test_random_schema)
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
  LINKS troupe_test_schemas troupe_static_reflection troupe_test_random_schema CapnProto::capnp-json
  SECONDS 120)

# Compiles and runs the value types of random schemas. It uses the compiler options of the core's tests of value types.
set(options "${PROJECT_BINARY_DIR}/tests/core/wire/values/compiler_options.txt")
troupe_add_test(values_random
  SOURCES values/older_schema.cpp values/random_schema_test.cpp
  LINKS troupe_test_random_schema troupe_static_reflection
  SECONDS 120
  LABEL slow)
add_dependencies(troupe_test_values_random capnpc-troupe)
set(libraries troupe_wire_values troupe_base CapnProto::capnp CapnProto::kj fmt::fmt)
list(TRANSFORM libraries REPLACE ".+" "'$<TARGET_FILE:\\0>'")
list(JOIN libraries " " libraries)
set(imports "-I '${PROJECT_SOURCE_DIR}/idl' -I '${CAPNP_INCLUDE_DIRECTORY}'")
target_compile_definitions(troupe_test_values_random PRIVATE
  "GENERATE_COMMAND=\"'${CAPNP_EXECUTABLE}' compile ${imports} '-o$<TARGET_FILE:capnpc-troupe>'\""
  "COMPILE_COMMAND=\"'${CMAKE_CXX_COMPILER}' '@${options}' ${CMAKE_CXX_FLAGS}\""
  "LINK_ARGUMENTS=\"${libraries}\"")
