# How this project's own targets are made: language level, warnings, compiler cache, linker; and
# troupe_add_tool, troupe_add_test. Not installed.

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)

find_program(TROUPE_CCACHE ccache)
if(TROUPE_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  # The depend mode saves a run of the preprocessor on each miss. Without the sloppiness, ccache does not cache
  # translation units that use a precompiled header.
  set(CMAKE_CXX_COMPILER_LAUNCHER "${CMAKE_COMMAND}" -E env CCACHE_DEPEND=1
    CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime "${TROUPE_CCACHE}")
  add_compile_options($<$<CXX_COMPILER_ID:GNU>:-fpch-preprocess>)
endif()

# GCC compiles large translation units faster if it collects its garbage only above 512 MiB.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=524288>)

find_program(TROUPE_MOLD mold)
find_program(TROUPE_LLD ld.lld)
if(TROUPE_MOLD)
  add_link_options(-fuse-ld=mold)
elseif(TROUPE_LLD)
  add_link_options(-fuse-ld=lld)
endif()

# Compiler errors and warnings in colour when a person looks, as ninja runs the compiler through a pipe.
set(CMAKE_COLOR_DIAGNOSTICS ON)

# install(...), unless this is a part of another project, which installs what it likes.
function(troupe_install)
  if(TROUPE_INSTALL)
    install(${ARGN})
  endif()
endfunction()

function(troupe_set_warnings target)
  target_compile_options(${target} PRIVATE -Wall -Wextra -Wpedantic -Wshadow -Wconversion
    # Designated initializers leave out on purpose what has a default.
    -Wno-missing-field-initializers
    # KJ's macros use it.
    $<$<CXX_COMPILER_ID:Clang>:-Wno-gnu-statement-expression>
    # GCC 13 and later report any function that takes a temporary and returns a reference.
    $<$<AND:$<CXX_COMPILER_ID:GNU>,$<VERSION_GREATER_EQUAL:$<CXX_COMPILER_VERSION>,13>>:-Wno-dangling-reference>
    # g++ 12 reports members of std::variant's other alternatives.
    $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>
    # Of sources that are compiled together it believes that they are headers.
    $<$<AND:$<CXX_COMPILER_ID:GNU>,$<BOOL:${CMAKE_UNITY_BUILD}>>:-Wno-subobject-linkage>)
  if(TROUPE_WERROR)
    target_compile_options(${target} PRIVATE -Werror)
  endif()
endfunction()

# troupe_add_precompiled(<target> HEADERS <header>... [LINKS <target>...])
#
# A precompiled header for others to reuse (PRECOMPILED below). The compiler takes it only where the compile
# definitions and the warnings are the same, so link what the reusing targets link that has definitions.
function(troupe_add_precompiled target)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "HEADERS;LINKS")
  file(CONFIGURE OUTPUT "${CMAKE_CURRENT_BINARY_DIR}/${target}.cpp" CONTENT "")
  add_library(${target} OBJECT "${CMAKE_CURRENT_BINARY_DIR}/${target}.cpp")
  target_link_libraries(${target} PRIVATE ${arg_LINKS})
  target_precompile_headers(${target} PRIVATE ${arg_HEADERS})
  troupe_set_warnings(${target})
endfunction()

# troupe_optimize_lightly(<target>...): -O1 instead of -O2, for code whose speed does not matter. It compiles faster.
function(troupe_optimize_lightly)
  foreach(target IN LISTS ARGN)
    if(NOT CMAKE_CXX_FLAGS_RELWITHDEBINFO MATCHES "-O0")
      target_compile_options(${target} PRIVATE $<$<CONFIG:RelWithDebInfo>:-O1>)
    endif()
  endforeach()
endfunction()

# troupe_add_tool(<executable> SOURCES <file>... [LINKS <target>...]): a program, in <build>/bin.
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
# Adds the doctest program troupe_test_<name>, and registers it as the ctest <name>. SECONDS is its timeout (default 60).
# SERIAL runs it alone, for tests that start many processes. Test code is compiled without optimization, which is several
# times faster; OPTIMIZED is for tests that compute a lot themselves. Shared fixtures are included by their path below
# tests/. The environment has TROUPE_BIN_DIR (the programs' folder) and TROUPE_SOURCE_DIR.
function(troupe_add_test name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "SERIAL;OPTIMIZED" "LABEL;SECONDS" "SOURCES;LINKS")
  set(target troupe_test_${name})
  add_executable(${target} ${arg_SOURCES} $<TARGET_OBJECTS:troupe_test_main>)
  target_link_libraries(${target} PRIVATE ${arg_LINKS} doctest::doctest)
  target_include_directories(${target} PRIVATE "${PROJECT_SOURCE_DIR}/tests")
  troupe_set_warnings(${target})
  # Clang's -Wconversion includes this warning, unlike GCC's. It objects to loops over lists of literals.
  target_compile_options(${target} PRIVATE -Wno-sign-conversion)
  if(NOT arg_OPTIMIZED)
    target_compile_options(${target} PRIVATE ${troupe_test_optimization})
    target_precompile_headers(${target} REUSE_FROM troupe_test_precompiled)
  endif()
  add_test(NAME ${name} COMMAND ${target})
  if(NOT arg_LABEL)
    set(arg_LABEL unit)
  endif()
  # The target unit_tests builds what `ctest -L unit` runs, and so on for each label.
  if(NOT TARGET ${arg_LABEL}_tests)
    add_custom_target(${arg_LABEL}_tests)
  endif()
  add_dependencies(${arg_LABEL}_tests ${target})
  troupe_limit_test(${name} LABEL "${arg_LABEL}" SECONDS "${arg_SECONDS}")
  set_tests_properties(${name} PROPERTIES RUN_SERIAL ${arg_SERIAL}
    ENVIRONMENT "TROUPE_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};TROUPE_SOURCE_DIR=${PROJECT_SOURCE_DIR}")
endfunction()

# troupe_limit_test(<name> LABEL <label> SECONDS <limit>): the two that every ctest has; unit and 60.
function(troupe_limit_test name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "LABEL;SECONDS" "")
  if(NOT arg_LABEL)
    set(arg_LABEL unit)
  endif()
  if(NOT arg_SECONDS)
    set(arg_SECONDS 60)
  endif()
  set(seconds ${arg_SECONDS})
  if(TROUPE_TEST_TIMEOUT_FACTOR)  # how many times as long, where it is built to be slow
    math(EXPR seconds "${arg_SECONDS} * ${TROUPE_TEST_TIMEOUT_FACTOR}")
  endif()
  set_tests_properties(${name} PROPERTIES LABELS "${arg_LABEL}" TIMEOUT ${seconds})
endfunction()
