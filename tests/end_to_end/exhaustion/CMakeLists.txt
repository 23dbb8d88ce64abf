# A program of its own: it replaces operator new.
troupe_add_test(exhaustion
  SOURCES allocation_test.cpp
  LINKS troupe_static_troupe
  SECONDS 120)
troupe_add_idl(troupe_test_exhaustion ../../api/lab.capnp)
