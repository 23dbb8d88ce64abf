# Short calls in the presence of long polls, full replicas and failing replicas.
troupe_add_tool(bench_mixed SOURCES bench_mixed.cpp LINKS worker_idl local_cluster troupe_load CLI11::CLI11)
add_dependencies(bench_mixed bench_worker)
add_dependencies(benchmarks bench_mixed)
