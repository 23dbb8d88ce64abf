# The functions that add tests. Every test has one of these labels, which .github/CONTRIBUTING.md describes. A test in
# tests/core or tests/components also has the label `core` or the name of its component. The target <label>_tests builds
# the test programs of a label.
foreach(label unit slow loops cluster extended docs style budget simulation long package reported)
  add_custom_target(${label}_tests)
endforeach()

# The functions below pass on optional arguments even if they are empty.
if(POLICY CMP0174)
  cmake_policy(SET CMP0174 NEW)
endif()

# The options for all code that includes doctest. Its fast assertions do not catch exceptions, so an exception fails
# the test case instead of the single assertion.
add_library(troupe_doctest INTERFACE)
target_link_libraries(troupe_doctest INTERFACE doctest::doctest)
target_compile_definitions(troupe_doctest INTERFACE DOCTEST_CONFIG_SUPER_FAST_ASSERTS)
# With Clang 22 and later, doctest would name its functions by their line, which is not unique in a unity build.
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 22)
  target_compile_definitions(troupe_doctest INTERFACE DOCTEST_COUNTER=__COUNTER__)
  target_compile_options(troupe_doctest INTERFACE -Wno-c2y-extensions)
endif()
target_include_directories(troupe_doctest INTERFACE "${PROJECT_SOURCE_DIR}/tests")

# doctest's implementation and main(), compiled once for all test programs.
add_library(troupe_test_main OBJECT support/main.cpp)
target_link_libraries(troupe_test_main PRIVATE troupe_doctest)
troupe_optimize_lightly(troupe_test_main)

# One precompiled header is for tests of single modules, and one for tests that link a whole component.
set(common_headers <doctest/doctest.h> <algorithm> <chrono> <cmath> <filesystem> <fstream> <functional> <future> <map>
  <memory> <optional> <random> <set> <span> <string> <thread> <variant> <vector> <capnp/capability.h> <spdlog/logger.h>)
troupe_add_precompiled(troupe_module_test_headers
  HEADERS ${common_headers} LINKS troupe_doctest CapnProto::capnp spdlog::spdlog)
troupe_add_precompiled(troupe_component_test_headers
  HEADERS ${common_headers} <troupe/admin.troupe.hpp> <troupe/testing/simulation.hpp> <troupe/troupe.hpp>
    <node/admin/managed_node.hpp>
  LINKS troupe_doctest troupe_static_troupe)
# A third is for the tests' libraries and servers, which cannot include doctest without linking its implementation.
troupe_add_precompiled(troupe_test_helper_headers
  HEADERS <capnp/capability.h> <capnp/dynamic.h> <troupe/troupe.hpp> <troupe/detail/api/generated.hpp>
  LINKS troupe_static_troupe)
troupe_skip_optimization(troupe_module_test_headers troupe_component_test_headers troupe_test_helper_headers)

# troupe_build_as_test_helper(<target>...)
#
# Compiles libraries and programs that link the static core without optimization, and with a precompiled header.
function(troupe_build_as_test_helper)
  troupe_skip_optimization(${ARGN})
  troupe_use_precompiled(troupe_test_helper_headers ${ARGN})
endfunction()

# troupe_add_test(<name> SOURCES <file>... [LINKS <target>...] [LABEL <label>] [SECONDS <limit>] [SERIAL] [OPTIMIZED]
#                 [LOOPS] [SUITES <suite>...])
#
# Adds the doctest program troupe_test_<name>, and registers it with ctest as <name>. SERIAL runs it alone, for tests
# that start many processes. Test code is built without optimization, which compiles several times faster; use OPTIMIZED
# for CPU-heavy tests. Include shared fixtures by their path relative to tests/.
#
# Each of the doctest SUITES becomes the test <name>_<suite>. Use one for the cases that need another program, so that
# only they are reported as skipped (see support/skip.hpp). The suites `slow` and `extended` get those labels, and 10
# minutes.
#
# LOOPS runs the cases a second time, as <name>_4_loops, with four event loops in each node. To run any test in
# that way, set the environment variable TROUPE_EVENT_LOOPS.
function(troupe_add_test name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "SERIAL;OPTIMIZED;LOOPS" "LABEL;SECONDS" "SOURCES;LINKS;SUITES")
  set(target troupe_test_${name})
  troupe_add_tool(${target} SOURCES ${arg_SOURCES} LINKS ${arg_LINKS} troupe_test_main troupe_doctest)
  # Unlike GCC, clang enables this warning with -Wconversion. It fires on loops over lists of literals.
  target_compile_options(${target} PRIVATE -Wno-sign-conversion)
  # Some tests replace operator new, which the static runtime of Clang's ThreadSanitizer defines as a strong symbol.
  if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_FLAGS MATCHES "-fsanitize=thread")
    execute_process(COMMAND "${CMAKE_CXX_COMPILER}" -print-resource-dir
      OUTPUT_VARIABLE resources OUTPUT_STRIP_TRAILING_WHITESPACE)
    target_link_options(${target} PRIVATE -shared-libsan "LINKER:-rpath,${resources}/lib/linux")
  endif()
  if(NOT arg_OPTIMIZED)
    troupe_skip_optimization(${target})
  endif()
  if(arg_LINKS MATCHES "troupe_static_")
    # The shared fixtures support/service_metrics.hpp and core/node/test_pki.hpp need these.
    target_link_libraries(${target} PRIVATE troupe_cluster_view certificate_authority)
    troupe_use_precompiled(troupe_component_test_headers ${target})
  else()
    troupe_use_precompiled(troupe_module_test_headers ${target})
  endif()
  list(JOIN arg_SUITES "," suites)
  foreach(suite "" ${arg_SUITES})
    set(test ${name})
    set(filter)
    set(label ${arg_LABEL})
    if(suite)
      set(test ${name}_${suite})
      set(filter --test-suite=${suite})
    elseif(suites)
      set(filter --test-suite-exclude=${suites})
    endif()
    set(seconds ${arg_SECONDS})
    if(suite MATCHES "^(slow|extended)$")
      set(label ${suite})
      set(seconds 600)
    endif()
    add_test(NAME ${test} COMMAND ${target} ${filter})
    troupe_configure_test(${test} LABEL ${label} SECONDS ${seconds} NEEDS ${target})
    set_tests_properties(${test} PROPERTIES RUN_SERIAL ${arg_SERIAL})
    # tools/test runs two tests for each core. A CPU-heavy test counts as two.
    if(arg_OPTIMIZED OR label STREQUAL "long")
      set_tests_properties(${test} PROPERTIES PROCESSORS 2)
    endif()
  endforeach()
  if(arg_LOOPS)
    # The random schedules of virtual actors take long, and use no event loop.
    add_test(NAME ${name}_4_loops COMMAND ${target} "--source-file-exclude=*/virtual_actors/schedule_test.cpp")
    troupe_configure_test(${name}_4_loops LABEL loops SECONDS 600 NEEDS ${target} ENVIRONMENT TROUPE_EVENT_LOOPS=4)
  endif()
endfunction()

# troupe_configure_test(<name> [LABEL <label>] [SECONDS <limit>] [NEEDS <target>...] [ENVIRONMENT <name=value>...])
#
# Sets a test's label (default: unit), its timeout (default: 60 seconds), and the programs under tests/ that it runs.
# Every test runs with TROUPE_BIN_DIR (the directory of the built programs) and TROUPE_SOURCE_DIR set. It exits with
# status 77 if it cannot run on this machine.
function(troupe_configure_test name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "LABEL;SECONDS" "NEEDS;ENVIRONMENT")
  if(NOT arg_LABEL)
    set(arg_LABEL unit)
  endif()
  if(NOT arg_SECONDS)
    set(arg_SECONDS 60)
  endif()
  if(TROUPE_TEST_TIMEOUT_FACTOR)  # Slow builds, such as those with sanitizers, scale all timeouts.
    math(EXPR arg_SECONDS "${arg_SECONDS} * ${TROUPE_TEST_TIMEOUT_FACTOR}")
  endif()
  set(labels ${arg_LABEL})
  file(RELATIVE_PATH directory "${PROJECT_SOURCE_DIR}/tests" "${CMAKE_CURRENT_SOURCE_DIR}")
  if(directory MATCHES "^(core|components/[^/]+)")
    cmake_path(GET CMAKE_MATCH_1 FILENAME part)
    list(APPEND labels ${part})
  endif()
  foreach(label IN LISTS labels)
    if(NOT TARGET ${label}_tests)
      add_custom_target(${label}_tests)
    endif()
    if(arg_NEEDS)
      add_dependencies(${label}_tests ${arg_NEEDS})
    endif()
  endforeach()
  list(APPEND arg_ENVIRONMENT "TROUPE_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}" "TROUPE_SOURCE_DIR=${PROJECT_SOURCE_DIR}")
  # ctest starts the tests with the highest COST first, so that no long test is left to run alone at the end.
  set_tests_properties("${name}" PROPERTIES
    LABELS "${labels}" TIMEOUT ${arg_SECONDS} COST ${arg_SECONDS} SKIP_RETURN_CODE 77 ENVIRONMENT "${arg_ENVIRONMENT}")
endfunction()

# troupe_skip_test(<name> <label> <reason>)
#
# Stands in for a test that cannot run on this machine, so that ctest lists it as skipped.
function(troupe_skip_test name label reason)
  add_test(NAME ${name} COMMAND "${CMAKE_COMMAND}" -E echo "skipped: ${reason}")
  troupe_configure_test(${name} LABEL ${label})
  set_tests_properties(${name} PROPERTIES SKIP_REGULAR_EXPRESSION skipped)
endfunction()
