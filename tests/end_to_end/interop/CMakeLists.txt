# Interoperability tests: third-party clients and proxies call a service through real gateways. A test is skipped, with
# a message, if its client is not installed. `tools/test --all` installs all of them.
troupe_add_tool(interop_probe_server SOURCES probe_server.cpp LINKS troupe::troupe)
troupe_add_idl(interop_probe_server probe.capnp)
troupe_add_tool(interop_imported_server SOURCES imported_server.cpp LINKS troupe::troupe)
troupe_add_idl(interop_imported_server existing.proto EXPOSE)
troupe_skip_optimization(interop_probe_server interop_imported_server)
add_dependencies(cluster_tests interop_imported_server)

# Debian's Python packages work only with Debian's interpreter, which may not be the first one on the PATH.
find_program(system_python python3 HINTS /usr/bin)

# troupe_add_interop_test(<name> <script> [<argument>...])
function(troupe_add_interop_test name script)
  add_test(NAME interop_${name} COMMAND "${system_python}" -B "${CMAKE_CURRENT_SOURCE_DIR}/${script}" ${ARGN})
  troupe_configure_test(interop_${name} LABEL cluster SECONDS 120 NEEDS interop_probe_server)
endfunction()

foreach(name proto curl grpcurl grpcio nginx failover imported)
  troupe_add_interop_test(${name} ${name}_test.py)
endforeach()
set_tests_properties(interop_failover PROPERTIES RUN_SERIAL ON)
foreach(subject Forwarding Failures Lifecycle Schemas)
  string(TOLOWER attach_${subject} name)
  troupe_add_interop_test(${name} attach_test.py ${subject})
endforeach()
troupe_add_interop_test(connect connect_test.py "${CMAKE_CURRENT_BINARY_DIR}/connect")
troupe_add_interop_test(grpc_go grpc_go_test.py "${CMAKE_CURRENT_BINARY_DIR}/grpc_go")
troupe_configure_test(interop_grpc_go LABEL long SECONDS 300 NEEDS troupe_attach troupe_command)

if(TROUPE_GRPC)
  troupe_add_grpc(interop_probe_grpc probe.proto)
  troupe_add_tool(interop_grpc_client SOURCES grpc_client_test.cpp LINKS interop_probe_grpc troupe_test_main troupe_doctest)
  troupe_skip_optimization(interop_probe_grpc interop_grpc_client)
  add_dependencies(cluster_tests interop_grpc_client)
  troupe_add_interop_test(grpc_cpp harness.py interop_grpc_client)
else()
  troupe_skip_test(interop_grpc_cpp cluster "it needs gRPC (tools/test --all)")
endif()
