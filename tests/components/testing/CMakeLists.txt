add_library(troupe_tested_shop STATIC)
troupe_add_idl(troupe_tested_shop "${PROJECT_SOURCE_DIR}/examples/shop/shop.capnp")
target_include_directories(troupe_tested_shop PUBLIC "${PROJECT_SOURCE_DIR}/examples")
target_link_libraries(troupe_tested_shop PUBLIC troupe_test_schemas troupe_static_testing)
troupe_build_as_test_helper(troupe_tested_shop)

troupe_add_test(testing
  SOURCES
    bottleneck_test.cpp
    cluster_test.cpp
    lifecycle_test.cpp
    membership_test.cpp
    planted_bugs_test.cpp
    simulation_test.cpp
    stream_balancing_test.cpp
  LINKS troupe_tested_shop troupe_static_testing
  SECONDS 300 LOOPS
  SUITES slow)
troupe_add_idl(troupe_test_testing bottleneck.capnp lifecycle.capnp)

# Tests the integration with a third-party test framework if it is installed. `tools/test --all` installs them.
function(troupe_try_test_library name target)
  if(TARGET ${target})
    troupe_add_tool(troupe_test_${name} SOURCES ${name}_test.cpp LINKS troupe_tested_shop ${target})
    troupe_skip_optimization(troupe_test_${name})
    add_test(NAME testing_by_${name} COMMAND troupe_test_${name})
    troupe_configure_test(testing_by_${name} LABEL package NEEDS troupe_test_${name})
  else()
    troupe_skip_test(testing_by_${name} package "it needs ${target}")
  endif()
endfunction()
find_package(GTest QUIET)
find_package(Catch2 2 QUIET)
troupe_try_test_library(gtest GTest::gtest_main)
troupe_try_test_library(catch2 Catch2::Catch2WithMain)
