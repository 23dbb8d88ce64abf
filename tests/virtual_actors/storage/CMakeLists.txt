troupe_add_test(storage
  SOURCES store_test.cpp
  LINKS troupe_static_sqlite troupe_static_postgres SQLite::SQLite3
  SECONDS 120)
