# troupe-attach, which `troupe attach` runs. It is a separate program, because nothing else depends on gRPC.

# The parts that do no I/O, and can be tested without gRPC. Included as "attach/core/orca.hpp".
add_library(attach_core STATIC
  core/header_scanner.cpp
  core/orca.cpp
  core/request_metadata.cpp
  core/server_status.cpp)
target_include_directories(attach_core
  PUBLIC "${PROJECT_SOURCE_DIR}/tools" "${PROJECT_SOURCE_DIR}/framework/components")
target_link_libraries(attach_core PUBLIC troupe_base_rpc protobuf::libprotobuf PRIVATE CapnProto::kj nghttp2::nghttp2)
troupe_set_warnings(attach_core)

if(NOT TROUPE_GRPC)
  return()
endif()
troupe_add_tool(troupe_attach
  SOURCES
    attached_service.cpp
    forwarded_call.cpp
    grpc_client.cpp
    main.cpp
    reflection_client.cpp
    server_monitor.cpp
    server_process.cpp
    service_host.cpp
    service_schema.cpp
    trailer_relay.cpp
  LINKS attach_core idl_import local_cluster troupe_static_dashboard PkgConfig::GRPC)
set_target_properties(troupe_attach PROPERTIES OUTPUT_NAME troupe-attach)
troupe_install(TARGETS troupe_attach RUNTIME DESTINATION "${CMAKE_INSTALL_BINDIR}" COMPONENT attach)
