# The code that the guides in framework/docs show, with tests of what the guides claim about it.
# `tools/dev/check snippets` compares each page with these files.
file(GLOB sources CONFIGURE_DEPENDS *_test.cpp)
file(GLOB schemas CONFIGURE_DEPENDS *.capnp)

find_path(TROUPE_ASIO_INCLUDE_DIR asio.hpp)
if(NOT TROUPE_ASIO_INCLUDE_DIR)
  troupe_skip_test(guides_asio unit "it needs libasio-dev")
  list(FILTER sources EXCLUDE REGEX "/asio_test.cpp$")
endif()

troupe_add_test(guides
  SOURCES ${sources}
  LINKS troupe_static_testing troupe_static_sqlite
  SECONDS 120
  SUITES slow)
troupe_add_idl(troupe_test_guides ${schemas})
if(TROUPE_ASIO_INCLUDE_DIR)
  target_include_directories(troupe_test_guides SYSTEM PRIVATE "${TROUPE_ASIO_INCLUDE_DIR}")
endif()

add_subdirectory(databases)
