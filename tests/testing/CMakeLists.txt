add_library(troupe_tested_shop STATIC)
troupe_add_idl(troupe_tested_shop "${PROJECT_SOURCE_DIR}/examples/shop/shop.capnp")
troupe_add_idl(troupe_tested_shop "${PROJECT_SOURCE_DIR}/tests/virtual_actors/cell.capnp")
target_include_directories(troupe_tested_shop PUBLIC "${PROJECT_SOURCE_DIR}/examples")
target_link_libraries(troupe_tested_shop PUBLIC troupe_static_testing)

troupe_add_test(testing
  SOURCES
    actor_turns_test.cpp
    cluster_test.cpp
    lifecycle_test.cpp
    planted_bugs_test.cpp
    simulation_test.cpp
    store_health_test.cpp
  LINKS troupe_tested_shop
  SECONDS 180)
troupe_add_idl(troupe_test_testing lifecycle.capnp)

# Tests the integration with a third-party test framework if it is installed. `tools/test --all` installs them.
function(troupe_try_test_library name target)
  if(TARGET ${target})
    troupe_add_tool(troupe_test_${name} SOURCES ${name}_test.cpp LINKS troupe_tested_shop ${target})
    target_compile_options(troupe_test_${name} PRIVATE -O0)
    add_test(NAME testing_by_${name} COMMAND troupe_test_${name})
    troupe_limit_test(testing_by_${name} LABEL package)
  endif()
endfunction()
find_package(GTest QUIET)
find_package(Catch2 2 QUIET)
troupe_try_test_library(gtest GTest::gtest_main)
troupe_try_test_library(catch2 Catch2::Catch2WithMain)
