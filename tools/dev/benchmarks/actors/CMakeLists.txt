# Virtual actor benchmarks (tools/dev/bench actors) and chaos test (tools/dev/bench chaos_actors).
set(tests "${PROJECT_SOURCE_DIR}/tests")
troupe_add_replica_benchmark(actors)
target_sources(bench_actors PRIVATE topics.cpp)
troupe_add_idl(actors_idl "${tests}/components/virtual_actors/cell.capnp")
target_link_libraries(actors_idl PUBLIC troupe_cluster_view troupe_static_sqlite troupe_static_postgres)
troupe_add_idl(actors_idl "${PROJECT_SOURCE_DIR}/examples/bank/bank.capnp")
target_include_directories(actors_idl PUBLIC "${tests}" "${PROJECT_SOURCE_DIR}/examples")

troupe_add_tool(chaos_actors_server SOURCES chaos_actors_server.cpp skewed_clock.cpp LINKS actors_idl)
troupe_add_tool(chaos_actors
  SOURCES chaos_actors.cpp ../load_balancing/network_namespace.cpp
  LINKS actors_idl local_cluster troupe_load CLI11::CLI11)
add_dependencies(chaos_actors chaos_actors_server)
add_dependencies(benchmarks chaos_actors)
