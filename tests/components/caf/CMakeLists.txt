troupe_add_test(caf SOURCES caf_test.cpp LINKS troupe_static_testing troupe_static_caf)
troupe_add_idl(troupe_test_caf caf.capnp)
