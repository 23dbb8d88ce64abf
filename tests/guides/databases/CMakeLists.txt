# The code of framework/docs/guides/databases.md, against real servers. `tools/test --all` installs them.
find_package(CURL QUIET)
find_library(TROUPE_HIREDIS_LIBRARY hiredis)
if(NOT CURL_FOUND OR NOT TROUPE_HIREDIS_LIBRARY)
  troupe_skip_test(guides_databases slow "it needs libcurl4-openssl-dev and libhiredis-dev")
  return()
endif()

troupe_add_test(guides_databases
  SOURCES databases_test.cpp
  LINKS troupe_static_testing local_cluster PostgreSQL::PostgreSQL CURL::libcurl "${TROUPE_HIREDIS_LIBRARY}"
  LABEL slow
  SECONDS 120)
troupe_add_idl(troupe_test_guides_databases databases.capnp)
