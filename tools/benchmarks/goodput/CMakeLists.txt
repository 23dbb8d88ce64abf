# What is still done in time when more is asked than can be done.
troupe_add_replica_benchmark(goodput)
