# Fuzzers for the code that parses untrusted input, enabled by TROUPE_FUZZ. Use tools/dev/checks/fuzz to build and run
# them. They are not registered with CTest because they run until they are stopped.
add_custom_target(fuzzers)

# troupe_add_fuzzer(<name> [<library>...])
# Builds fuzz_<name> from <name>_fuzz.cpp. Its seeds are in corpus/<name>.
function(troupe_add_fuzzer name)
  troupe_add_tool(fuzz_${name}
    SOURCES ${name}_fuzz.cpp LINKS troupe_traffic_policy troupe_membership_codec troupe_membership_encryption ${ARGN})
  target_include_directories(fuzz_${name}
    PRIVATE "${PROJECT_SOURCE_DIR}/framework/components" "${PROJECT_SOURCE_DIR}/tests")
  target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
  add_dependencies(fuzzers fuzz_${name})
endfunction()

foreach(name frame packet sealed sync telemetry)
  troupe_add_fuzzer(${name})
endforeach()
troupe_add_fuzzer(authorization troupe_server_authorization)
troupe_add_fuzzer(client troupe_membership)
troupe_add_fuzzer(grpc_response attach_core)
troupe_add_fuzzer(handshake troupe_net)
troupe_add_fuzzer(http troupe_http_codec)
troupe_add_fuzzer(jwt troupe_static_gateway nlohmann_json::nlohmann_json OpenSSL::Crypto)
troupe_add_fuzzer(record troupe_virtual_actors_records troupe_reflection)
troupe_add_fuzzer(route troupe_reflection_fields troupe_http_codec)
troupe_add_fuzzer(schema troupe_static_gateway nlohmann_json::nlohmann_json)
troupe_add_fuzzer(status troupe_cluster_view troupe_dashboard_core troupe_static_troupe nlohmann_json::nlohmann_json)
troupe_add_fuzzer(traffic_policy troupe_node_config)

# The schemas have no services, so their code needs only the codec.
troupe_add_fuzzer(value troupe_wire_values troupe_idl)
troupe_add_idl(fuzz_value ../core/wire/values/schemas/common.capnp ../core/wire/values/schemas/legacy.capnp
  ../core/wire/values/schemas/sample.capnp)

troupe_add_fuzzer(protobuf troupe_gateway_protobuf idl_import nlohmann_json::nlohmann_json)
target_sources(fuzz_protobuf
  PRIVATE ../components/reflection/random_schema.cpp ../components/reflection/random_value.cpp)
target_compile_definitions(fuzz_protobuf PRIVATE
  PROTOS_DIR="${PROJECT_SOURCE_DIR}/tests/components/gateway/protobuf/protos"
  TROUPE_IDL_DIR="${PROJECT_SOURCE_DIR}/idl" CAPNP_INCLUDE_DIRECTORY="${CAPNP_INCLUDE_DIRECTORY}")

troupe_add_tool(fuzz_seeds SOURCES seeds.cpp LINKS troupe_traffic_policy troupe_membership_codec troupe_net)
target_include_directories(fuzz_seeds PRIVATE "${PROJECT_SOURCE_DIR}/tests")
add_dependencies(fuzzers fuzz_seeds)
