# Troupe's top-level build. framework/docs/internals/architecture.md describes the source tree.
cmake_minimum_required(VERSION 3.25)
if(CMAKE_CURRENT_SOURCE_DIR MATCHES "\\[")
  message(FATAL_ERROR "cannot build in ${CMAKE_CURRENT_SOURCE_DIR}, because CMake reads the bracket as a pattern and "
    "finds no source files; move the directory to a path without brackets")
endif()
include(framework/cmake/ChooseCompiler.cmake)
project(troupe VERSION 0.1.0 LANGUAGES CXX
  DESCRIPTION "Actor-based distributed RPC with built-in balancing")

option(TROUPE_TESTS "Build the tests" ${PROJECT_IS_TOP_LEVEL})
option(TROUPE_EXAMPLES "Build the examples and the demo" ${PROJECT_IS_TOP_LEVEL})
option(TROUPE_BENCHMARKS "Add the target `benchmarks`; see tools/dev/bench" OFF)
option(TROUPE_FUZZ "Add the target `fuzzers` (requires clang); see tools/dev/checks/fuzz" OFF)
option(TROUPE_TOOLS "Build the troupe command" ${PROJECT_IS_TOP_LEVEL})
option(TROUPE_INSTALL "Generate install rules and Debian packaging rules" ${PROJECT_IS_TOP_LEVEL})
option(TROUPE_HIDE_SYMBOLS "Export only the public symbols; each library then waits for all modules" OFF)
option(TROUPE_WERROR "Treat warnings as errors" OFF)

list(PREPEND CMAKE_MODULE_PATH
  "${PROJECT_SOURCE_DIR}/framework/cmake" "${PROJECT_SOURCE_DIR}/framework/cmake/once")
# Troupe's own code avoids the expressions that GCC miscompiles. A project that embeds Troupe must decide for itself.
if(PROJECT_IS_TOP_LEVEL)
  set(TROUPE_ALLOW_MISCOMPILED_CO_AWAIT ON)
endif()
include(CheckCompiler)
include(GNUInstallDirs)
include(TroupeTargets)
include(TroupeDependencies)

# CAF 0.17 dereferences a null pointer when it spawns a function without arguments. That is harmless, but the assertions
# that newer versions of libstdc++ enable in unoptimized builds would abort.
if(CAF_VERSION VERSION_LESS 1)
  add_compile_definitions(_GLIBCXX_NO_ASSERTIONS)
endif()
if(CapnProto_VERSION VERSION_LESS 0.10)
  set(TROUPE_KJ_OPERATORS troupe/detail/kj_operators.hpp)
  add_compile_options("-include${PROJECT_SOURCE_DIR}/framework/include/${TROUPE_KJ_OPERATORS}")
endif()

if(TROUPE_TESTS OR TROUPE_BENCHMARKS)
  include(TroupeGrpc)
endif()

set(CMAKE_RUNTIME_OUTPUT_DIRECTORY "${PROJECT_BINARY_DIR}/bin")
# Installed files go into libtroupe-dev unless their rule names another COMPONENT. See tools/dev/packaging/debian.cmake.
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME development)

# Defines troupe_add_idl, which is also installed for downstream projects.
include("${PROJECT_SOURCE_DIR}/tools/codegen/capnpc-troupe/TroupeAddIdl.cmake")

# In a unity build, each target is one translation unit, so that it parses headers and instantiates templates only once.
set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)

add_subdirectory(idl)
add_subdirectory(framework)
add_subdirectory(tools)
if(TROUPE_EXAMPLES)
  add_subdirectory(examples)
endif()
if(TROUPE_TESTS)
  # For the environment of tests that configure an application with this build's compiler.
  set(TROUPE_ACCEPT_COMPILER TROUPE_ALLOW_MISCOMPILED_CO_AWAIT=${TROUPE_MISCOMPILES_CONDITIONAL_CO_AWAIT})
  enable_testing()
  add_subdirectory(tests)
endif()
if(TROUPE_FUZZ)
  if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    message(FATAL_ERROR "TROUPE_FUZZ requires clang for libFuzzer. Use `cmake --preset fuzz`.")
  endif()
  # The fuzzers are not part of `all`, and do not depend on TROUPE_TESTS.
  add_subdirectory(tests/fuzz EXCLUDE_FROM_ALL)
endif()

if(TROUPE_INSTALL)
  include("${PROJECT_SOURCE_DIR}/framework/cmake/install.cmake")
  include("${PROJECT_SOURCE_DIR}/tools/dev/packaging/debian.cmake")
endif()
