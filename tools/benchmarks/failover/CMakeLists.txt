# What a caller notices when a replica dies.
troupe_add_hello_benchmark(bench_failover)
