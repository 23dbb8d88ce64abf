# Errors and latency when a replica is killed or frozen.
troupe_add_hello_benchmark(bench_failover)
