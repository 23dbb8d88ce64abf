# Goodput of an overloaded service.
troupe_add_tool(bench_goodput SOURCES bench_goodput.cpp LINKS worker_idl local_cluster troupe_load CLI11::CLI11)
add_dependencies(bench_goodput bench_worker)
add_dependencies(benchmarks bench_goodput)
