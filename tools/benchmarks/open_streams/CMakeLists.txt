# What streams cost that are open while nothing comes by them, or nobody reads them.
troupe_add_replica_benchmark(open_streams)
