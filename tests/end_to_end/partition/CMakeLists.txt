# Nodes that real networks part: it measures time, so it runs alone. Where network namespaces are not allowed it says so
# and passes.
troupe_add_test(partition
  SOURCES
    partition_test.cpp
    private_network.cpp
  LINKS troupe_static_troupe
  LABEL cluster SECONDS 120 SERIAL)
