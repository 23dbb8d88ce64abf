# Network partition tests. They are sensitive to timing, so they run serially. If network namespaces are not available,
# they print the reason and are skipped.
troupe_add_test(partition
  SOURCES
    partition_test.cpp
    private_network.cpp
  LINKS troupe_static_troupe
  LABEL cluster SECONDS 120 SERIAL)
