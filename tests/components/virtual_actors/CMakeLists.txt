troupe_add_test(virtual_actors
  SOURCES
    history_test.cpp
    host_test.cpp
    instance_group_test.cpp
    activation_manager_test.cpp
    call_log_test.cpp
    collections_test.cpp
    reminder_test.cpp
    schedule_test.cpp
    state_test.cpp
    store_monitor_test.cpp
    stored_row_test.cpp
    world_fixture.cpp
  LINKS troupe_test_schemas troupe_static_sqlite troupe_static_postgres
  OPTIMIZED SECONDS 480 LOOPS
  SUITES slow postgres)
troupe_add_idl(troupe_test_virtual_actors cell.capnp journal.capnp)
