# The schemas that several test programs use, compiled once.
add_library(troupe_test_schemas STATIC)
troupe_add_idl(troupe_test_schemas booking.capnp catalog.capnp desk.capnp lab.capnp store.capnp vault.capnp)
target_link_libraries(troupe_test_schemas PUBLIC troupe_static_troupe)
troupe_build_as_test_helper(troupe_test_schemas)
