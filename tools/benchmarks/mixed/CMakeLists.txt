# What short calls notice of others: handlers that wait, replicas that are full or wrong.
troupe_add_replica_benchmark(mixed)
