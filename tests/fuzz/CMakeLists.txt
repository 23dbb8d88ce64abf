# Fuzzers for the code that parses untrusted input, enabled by TROUPE_FUZZ. Use tools/checks/fuzz to build and run them.
# They are not registered with CTest because they run until they are stopped.
add_custom_target(fuzzers)

# troupe_add_fuzzer(<name> [<library>...])
# Builds fuzz_<name> from <name>_fuzz.cpp. Its seeds are in corpus/<name>.
function(troupe_add_fuzzer name)
  troupe_add_tool(fuzz_${name}
    SOURCES ${name}_fuzz.cpp LINKS troupe_membership_codec troupe_security ${ARGN})
  target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
  add_dependencies(fuzzers fuzz_${name})
endfunction()

foreach(name frame packet sealed sync telemetry)
  troupe_add_fuzzer(${name})
endforeach()
troupe_add_fuzzer(authorization troupe_security_authorization)
target_include_directories(fuzz_authorization PRIVATE "${PROJECT_SOURCE_DIR}/tests")
troupe_add_fuzzer(handshake troupe_net)
troupe_add_fuzzer(jwt troupe_gateway_interface nlohmann_json::nlohmann_json spdlog::spdlog cjose::cjose OpenSSL::Crypto)
foreach(part jwt_verifier key_set)
  target_sources(fuzz_jwt PRIVATE "${PROJECT_SOURCE_DIR}/framework/src/gateway/jwt/${part}.cpp")
endforeach()
target_include_directories(fuzz_jwt PRIVATE "${PROJECT_SOURCE_DIR}/tests")
# Compile these sources directly, because linking their module would pull in most other modules.
troupe_add_fuzzer(record troupe_virtual_actors_sharding)
foreach(part actor_record call_log message_outbox records timer_set)
  target_sources(fuzz_record PRIVATE "${PROJECT_SOURCE_DIR}/framework/src/virtual_actors/${part}.cpp")
endforeach()
troupe_add_fuzzer(recording spdlog::spdlog)
target_compile_definitions(fuzz_recording PRIVATE TROUPE_RECORDING_HEAD="${CMAKE_CURRENT_SOURCE_DIR}/recording_head")
target_include_directories(fuzz_recording PRIVATE "${PROJECT_SOURCE_DIR}/tools/lib")
target_sources(fuzz_recording PRIVATE "${PROJECT_SOURCE_DIR}/tools/lib/traffic/recording.cpp")
troupe_add_fuzzer(schema nlohmann_json::nlohmann_json spdlog::spdlog)
target_sources(fuzz_schema PRIVATE "${PROJECT_SOURCE_DIR}/framework/src/gateway/http/openapi.cpp"
  "${PROJECT_SOURCE_DIR}/framework/src/gateway/exposed_service.cpp")
foreach(part json json_document json_encoder)
  target_sources(fuzz_schema PRIVATE "${PROJECT_SOURCE_DIR}/framework/src/reflection/${part}.cpp")
endforeach()
foreach(part interface_view schema_node_validation schema_nodes schema_text schema_type_validation redaction)
  foreach(fuzzer fuzz_recording fuzz_schema)
    target_sources(${fuzzer} PRIVATE "${PROJECT_SOURCE_DIR}/framework/src/reflection/${part}.cpp")
  endforeach()
endforeach()

troupe_add_tool(fuzz_seeds SOURCES seeds.cpp LINKS troupe_membership_codec troupe_net)
target_include_directories(fuzz_seeds PRIVATE "${PROJECT_SOURCE_DIR}/tests")
add_dependencies(fuzzers fuzz_seeds)
