# These tests need their own program, because they replace the global operator new.
troupe_add_test(exhaustion
  SOURCES allocation_test.cpp
  LINKS troupe_test_schemas troupe_static_troupe
  SECONDS 120)
