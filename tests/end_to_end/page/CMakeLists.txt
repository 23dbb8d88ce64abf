# Tests the gateway's dashboard in Chromium, against a local cluster.
find_program(chromium chromium)
find_program(npm npm)
if(chromium AND npm)
  troupe_add_tool(page_test_library SOURCES library.cpp LINKS troupe_static_sqlite)
  troupe_add_idl(page_test_library library.capnp)
  troupe_skip_optimization(page_test_library)
  add_test(NAME page
    COMMAND "${CMAKE_CURRENT_SOURCE_DIR}/run.sh" "$<TARGET_FILE:troupe_command>" "${CMAKE_CURRENT_BINARY_DIR}")
  troupe_configure_test(page LABEL extended SECONDS 420 NEEDS page_test_library)
  set_tests_properties(page PROPERTIES RUN_SERIAL ON)
else()
  troupe_skip_test(page extended "chromium or npm is not installed (tools/test --all installs them)")
endif()
