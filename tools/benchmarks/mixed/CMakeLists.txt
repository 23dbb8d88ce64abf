# Short calls in the presence of long polls, full replicas and failing replicas.
troupe_add_replica_benchmark(mixed)
