# troupe-attach, which `troupe attach` runs.

# The parts that do no I/O. Included as "attach/core/orca.hpp".
add_library(attach_core STATIC
  core/grpc_protocol.cpp
  core/orca.cpp
  core/request_metadata.cpp
  core/server_status.cpp)
target_include_directories(attach_core
  PUBLIC "${PROJECT_SOURCE_DIR}/tools" "${PROJECT_SOURCE_DIR}/framework/components")
target_link_libraries(attach_core
  PUBLIC troupe_base_rpc troupe_http_codec protobuf::libprotobuf nghttp2::nghttp2
  PRIVATE troupe_proto_layout CapnProto::kj)
troupe_set_warnings(attach_core)

troupe_add_tool(troupe_attach
  SOURCES
    attached_service.cpp
    forwarded_call.cpp
    grpc_call.cpp
    main.cpp
    reflection_client.cpp
    server_connection.cpp
    server_monitor.cpp
    server_process.cpp
    service_host.cpp
    service_schema.cpp
    sidecar.cpp
    upstream.cpp
  LINKS attach_core idl_import local_cluster troupe_static_gateway $<TARGET_NAME_IF_EXISTS:troupe_static_dashboard>)
set_target_properties(troupe_attach PROPERTIES OUTPUT_NAME troupe-attach UNITY_BUILD_BATCH_SIZE 0)
troupe_install(TARGETS troupe_attach RUNTIME DESTINATION "${CMAKE_INSTALL_BINDIR}" COMPONENT command)
