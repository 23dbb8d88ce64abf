# These tests need their own program, because they replace the global operator new.
troupe_add_test(exhaustion
  SOURCES allocation_test.cpp
  LINKS troupe_static_troupe
  SECONDS 120)
troupe_add_idl(troupe_test_exhaustion ../../api/lab.capnp)
