# Build settings for Troupe's own targets (language standard, warnings, compiler cache, linker), and helper functions
# such as troupe_add_tool and troupe_add_test. Not installed.

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)

find_program(TROUPE_CCACHE ccache)
if(TROUPE_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  # Depend mode saves a preprocessor run on each cache miss. The sloppiness settings let ccache cache translation units
  # that use a precompiled header.
  set(CMAKE_CXX_COMPILER_LAUNCHER "${CMAKE_COMMAND}" -E env CCACHE_DEPEND=1
    CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime "${TROUPE_CCACHE}")
  add_compile_options($<$<CXX_COMPILER_ID:GNU>:-fpch-preprocess>)
endif()

# GCC compiles large translation units faster if its garbage collector starts only at a heap size of 512 MiB.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=524288>)

find_program(TROUPE_MOLD mold)
find_program(TROUPE_LLD ld.lld)
if(TROUPE_MOLD)
  add_link_options(-fuse-ld=mold)
elseif(TROUPE_LLD)
  add_link_options(-fuse-ld=lld)
endif()

# Ninja runs the compiler through a pipe, so colored diagnostics must be requested explicitly.
set(CMAKE_COLOR_DIAGNOSTICS ON)

# Forwards to install() if TROUPE_INSTALL is on. By default it is off when Troupe is built as a subproject.
function(troupe_install)
  if(TROUPE_INSTALL)
    install(${ARGN})
  endif()
endfunction()

function(troupe_set_warnings target)
  target_compile_options(${target} PRIVATE -Wall -Wextra -Wpedantic -Wshadow -Wconversion
    # Designated initializers deliberately omit members that have a default.
    -Wno-missing-field-initializers
    # KJ's macros use statement expressions.
    $<$<CXX_COMPILER_ID:Clang>:-Wno-gnu-statement-expression>
    # GCC 13 and later warn about any function that takes a temporary and returns a reference.
    $<$<AND:$<CXX_COMPILER_ID:GNU>,$<VERSION_GREATER_EQUAL:$<CXX_COMPILER_VERSION>,13>>:-Wno-dangling-reference>
    # GCC 12 reports false positives for the inactive alternatives of a std::variant.
    $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>
    # In a unity build, GCC treats the included source files as headers.
    $<$<AND:$<CXX_COMPILER_ID:GNU>,$<BOOL:${CMAKE_UNITY_BUILD}>>:-Wno-subobject-linkage>)
  if(TROUPE_WERROR)
    target_compile_options(${target} PRIVATE -Werror)
  endif()
endfunction()

# troupe_add_precompiled(<target> HEADERS <header>... [LINKS <target>...])
#
# Adds a precompiled header that other targets reuse through REUSE_FROM. The compiler accepts it only if the compile
# definitions and warning flags match, so LINKS must list every library that adds definitions to those targets.
function(troupe_add_precompiled target)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "HEADERS;LINKS")
  file(CONFIGURE OUTPUT "${CMAKE_CURRENT_BINARY_DIR}/${target}.cpp" CONTENT "")
  add_library(${target} OBJECT "${CMAKE_CURRENT_BINARY_DIR}/${target}.cpp")
  target_link_libraries(${target} PRIVATE ${arg_LINKS})
  target_precompile_headers(${target} PRIVATE ${arg_HEADERS})
  troupe_set_warnings(${target})
endfunction()

# troupe_optimize_lightly(<target>...)
#
# Uses -O1 instead of -O2, to reduce the compile time of code that is not performance-critical. Does nothing if the
# build already uses a lower level.
function(troupe_optimize_lightly)
  foreach(target IN LISTS ARGN)
    if(CMAKE_CXX_FLAGS_RELWITHDEBINFO MATCHES "-O[23]")
      target_compile_options(${target} PRIVATE $<$<CONFIG:RelWithDebInfo>:-O1>)
    endif()
  endforeach()
endfunction()

# troupe_add_tool(<executable> SOURCES <file>... [LINKS <target>...])
#
# Adds an executable in <build>/bin, compiled with the project's warnings.
function(troupe_add_tool name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "SOURCES;LINKS")
  add_executable(${name} ${arg_SOURCES})
  target_link_libraries(${name} PRIVATE ${arg_LINKS})
  troupe_set_warnings(${name})
endfunction()

# With sanitizers, unoptimized tests would run too slowly.
if(NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
  set(troupe_test_optimization -O0)
endif()

# troupe_add_test(<name> [SOURCES <file>...] [LINKS <target>...] [LABEL <unit|cluster|...>] [SECONDS <limit>]
#                 [SERIAL] [OPTIMIZED])
#
# Adds the doctest program troupe_test_<name>, and registers it with ctest as <name>. SECONDS is its timeout (default:
# 60). SERIAL runs it alone, for tests that start many processes. Test code is built without optimization, which
# compiles several times faster; use OPTIMIZED for CPU-heavy tests. Include shared fixtures by their path relative to
# tests/. The test runs with TROUPE_BIN_DIR (the directory of the built programs) and TROUPE_SOURCE_DIR set.
function(troupe_add_test name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "SERIAL;OPTIMIZED" "LABEL;SECONDS" "SOURCES;LINKS")
  set(target troupe_test_${name})
  add_executable(${target} ${arg_SOURCES} $<TARGET_OBJECTS:troupe_test_main>)
  target_link_libraries(${target} PRIVATE ${arg_LINKS} doctest::doctest)
  target_include_directories(${target} PRIVATE "${PROJECT_SOURCE_DIR}/tests")
  troupe_set_warnings(${target})
  # Unlike GCC, clang enables this warning with -Wconversion. It fires on loops over lists of literals.
  target_compile_options(${target} PRIVATE -Wno-sign-conversion)
  if(NOT arg_OPTIMIZED)
    target_compile_options(${target} PRIVATE ${troupe_test_optimization})
    target_precompile_headers(${target} REUSE_FROM troupe_test_precompiled)
  endif()
  add_test(NAME ${name} COMMAND ${target})
  if(NOT arg_LABEL)
    set(arg_LABEL unit)
  endif()
  # Each label has a target that builds its tests. For example, unit_tests builds the tests of `ctest -L unit`.
  if(NOT TARGET ${arg_LABEL}_tests)
    add_custom_target(${arg_LABEL}_tests)
  endif()
  add_dependencies(${arg_LABEL}_tests ${target})
  troupe_limit_test(${name} LABEL "${arg_LABEL}" SECONDS "${arg_SECONDS}")
  set_tests_properties(${name} PROPERTIES RUN_SERIAL ${arg_SERIAL}
    ENVIRONMENT "TROUPE_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};TROUPE_SOURCE_DIR=${PROJECT_SOURCE_DIR}")
endfunction()

# troupe_limit_test(<name> [LABEL <label>] [SECONDS <limit>])
#
# Sets a test's label (default: unit) and timeout (default: 60 seconds).
function(troupe_limit_test name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "LABEL;SECONDS" "")
  if(NOT arg_LABEL)
    set(arg_LABEL unit)
  endif()
  if(NOT arg_SECONDS)
    set(arg_SECONDS 60)
  endif()
  set(seconds ${arg_SECONDS})
  if(TROUPE_TEST_TIMEOUT_FACTOR)  # Slow builds, such as those with sanitizers, scale all timeouts.
    math(EXPR seconds "${arg_SECONDS} * ${TROUPE_TEST_TIMEOUT_FACTOR}")
  endif()
  set_tests_properties(${name} PROPERTIES LABELS "${arg_LABEL}" TIMEOUT ${seconds})
endfunction()
