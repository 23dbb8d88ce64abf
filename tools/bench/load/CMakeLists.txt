troupe_add_tool(bench_load_server SOURCES bench_load_server.cpp LINKS troupe::troupe)
troupe_add_idl(bench_load_server load.capnp)
add_dependencies(benchmarks bench_load_server)
