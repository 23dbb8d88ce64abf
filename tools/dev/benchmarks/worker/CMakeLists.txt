# The replica of the goodput and mixed benchmarks.
add_library(worker_idl STATIC)
troupe_add_idl(worker_idl worker.capnp)
target_link_libraries(worker_idl PUBLIC troupe_static_troupe)
troupe_add_tool(bench_worker SOURCES bench_worker.cpp LINKS worker_idl)
