# What callers notice while a node gets a thousand links.
troupe_add_hello_benchmark(bench_connections)
