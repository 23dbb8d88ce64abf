# Goodput of an overloaded service.
troupe_add_replica_benchmark(goodput)
