troupe_add_test(sharding
  SOURCES
    shard_lease_manager_test.cpp
    store_proof_test.cpp
  LINKS troupe_virtual_actors_sharding)
