# How well each policy chooses, with real processes.
add_library(choice_idl STATIC)
troupe_add_idl(choice_idl choice.capnp)
target_link_libraries(choice_idl PUBLIC troupe_static_troupe)

troupe_add_tool(bench_choice_server
  SOURCES bench_choice_server.cpp execution_log.cpp
  LINKS choice_idl)
troupe_add_tool(bench_choice
  SOURCES bench_choice.cpp caller.cpp execution_log.cpp findings.cpp scenario.cpp
  LINKS choice_idl local_cluster troupe_load CLI11::CLI11 nlohmann_json::nlohmann_json)
add_dependencies(bench_choice bench_choice_server)

# The same replicas, in every trouble at once: tools/chaos.
troupe_add_tool(chaos
  SOURCES chaos.cpp caller.cpp execution_log.cpp own_loopback.cpp stream_watch.cpp upload_watch.cpp
  LINKS choice_idl local_cluster troupe_load CLI11::CLI11)
add_dependencies(chaos bench_choice_server)
troupe_add_tool(bench_handover
  SOURCES bench_handover.cpp stream_watch.cpp
  LINKS choice_idl local_cluster troupe_load CLI11::CLI11)
add_dependencies(bench_handover bench_choice_server)
add_dependencies(benchmarks bench_choice bench_handover chaos)
