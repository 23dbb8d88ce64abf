# Interoperability tests: third-party clients and proxies call a service through real gateways. A test is skipped, with
# a message, if its client is not installed. `tools/test --all` installs all of them.
troupe_add_tool(interop_probe_server SOURCES probe_server.cpp LINKS troupe::troupe)
troupe_add_idl(interop_probe_server probe.capnp)
target_compile_options(interop_probe_server PRIVATE ${troupe_test_optimization})

# Debian's Python packages work only with Debian's interpreter, which may not be the first one on the PATH.
find_program(system_python python3 HINTS /usr/bin)

# troupe_add_interop_test(<name> <script> [<argument>...])
function(troupe_add_interop_test name script)
  add_test(NAME interop_${name} COMMAND "${system_python}" -B "${CMAKE_CURRENT_SOURCE_DIR}/${script}" ${ARGN})
  troupe_limit_test(interop_${name} LABEL cluster SECONDS 120)
  set_tests_properties(interop_${name} PROPERTIES SKIP_RETURN_CODE 77
    ENVIRONMENT "TROUPE_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
endfunction()

foreach(name proto curl grpcurl grpcio nginx failover migration)
  troupe_add_interop_test(${name} ${name}_test.py)
endforeach()
set_tests_properties(interop_failover PROPERTIES RUN_SERIAL ON)
troupe_add_interop_test(connect connect_test.py "${CMAKE_CURRENT_BINARY_DIR}/connect")

if(TROUPE_GRPC)
  troupe_add_grpc(interop_probe_grpc probe.proto)
  troupe_add_tool(interop_grpc_client SOURCES grpc_client_test.cpp $<TARGET_OBJECTS:troupe_test_main>
    LINKS interop_probe_grpc doctest::doctest)
  foreach(target interop_probe_grpc interop_grpc_client)
    target_compile_options(${target} PRIVATE ${troupe_test_optimization})
  endforeach()
  troupe_add_interop_test(grpc_cpp harness.py interop_grpc_client)
endif()
