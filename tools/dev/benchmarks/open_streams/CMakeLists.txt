# Memory and CPU cost of open streams that are idle or not being read.
troupe_add_replica_benchmark(open_streams)
