# The library and the test program both import shared/common.proto and Timestamp.
add_library(troupe_test_legacy_proto STATIC)
target_link_libraries(troupe_test_legacy_proto PUBLIC troupe_static_troupe)
set(_TROUPE_IDL_USES_PRECOMPILED OFF)
set(_TROUPE_IDL_LINKS_STATIC ON)
troupe_add_idl(troupe_test_legacy_proto protos/legacy.proto IMPORT_DIRS protos)

troupe_add_test(protobuf
  SOURCES
    changes_test.cpp
    conversion_test.cpp
    import_test.cpp
    imported_messages_test.cpp
    layout_test.cpp
    limits_test.cpp
    misreads_test.cpp
    proto_file_test.cpp
    round_trip_test.cpp
    standard_forms_test.cpp
    union_test.cpp
    unknown_fields_test.cpp
  LINKS troupe_static_reflection idl_check troupe_gateway_protobuf troupe_test_random_schema troupe_test_legacy_proto
    troupe_static_testing protobuf::libprotobuf)
troupe_add_idl(troupe_test_protobuf protos/everything.proto protos/names.proto logbook.capnp IMPORT_DIRS protos)
troupe_skip_optimization(troupe_test_legacy_proto)

find_program(protoc protoc)
if(NOT protoc)
  troupe_skip_test(protobuf_protoc unit "the comparison of .proto files with their descriptors needs protoc")
endif()
target_compile_definitions(troupe_test_protobuf PRIVATE
  PROTOC_PATH="$<$<BOOL:${protoc}>:${protoc}>" EXAMPLE_DIR="${CMAKE_CURRENT_SOURCE_DIR}"
  PROTOS_DIR="${CMAKE_CURRENT_SOURCE_DIR}/protos")
