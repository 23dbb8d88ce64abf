# Nodes with several event loops. tests/CMakeLists.txt also runs other test programs a second time, with four loops.
troupe_add_test(event_loops
  SOURCES
    event_loops_test.cpp
    shared_locks_test.cpp
  LINKS troupe_static_testing
  SECONDS 120
  SUITES slow)
troupe_add_idl(troupe_test_event_loops probe.capnp)
# shared_locks_test.cpp counts the framework's lock acquisitions.
target_link_options(troupe_test_event_loops PRIVATE LINKER:--wrap=pthread_mutex_lock)
