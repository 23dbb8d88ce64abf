# Comparison of load-balancing policies on real replica processes.
add_library(load_balancing_idl STATIC)
troupe_add_idl(load_balancing_idl load_balancing.capnp)
target_link_libraries(load_balancing_idl PUBLIC troupe_static_troupe)

troupe_add_tool(bench_load_balancing_server
  SOURCES bench_load_balancing_server.cpp execution_log.cpp
  LINKS load_balancing_idl)
troupe_add_tool(bench_load_balancing
  SOURCES bench_load_balancing.cpp caller.cpp execution_log.cpp results.cpp scenario.cpp
  LINKS load_balancing_idl local_cluster troupe_load CLI11::CLI11 nlohmann_json::nlohmann_json)
add_dependencies(bench_load_balancing bench_load_balancing_server)

# The chaos test (tools/dev/bench chaos) and the stream failover benchmark use the same replica program.
troupe_add_tool(chaos
  SOURCES chaos.cpp caller.cpp execution_log.cpp network_namespace.cpp stream_checker.cpp upload_checker.cpp
  LINKS load_balancing_idl local_cluster troupe_load CLI11::CLI11)
add_dependencies(chaos bench_load_balancing_server)
troupe_add_tool(bench_stream_failover
  SOURCES bench_stream_failover.cpp stream_checker.cpp
  LINKS load_balancing_idl local_cluster troupe_load CLI11::CLI11)
add_dependencies(bench_stream_failover bench_load_balancing_server)
add_dependencies(benchmarks bench_load_balancing bench_stream_failover chaos)
