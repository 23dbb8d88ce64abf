# Call latency while a node accepts 1,000 connections at once.
troupe_add_hello_benchmark(bench_connections)
