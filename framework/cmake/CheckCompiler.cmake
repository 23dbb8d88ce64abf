# Stops the configuration if the C++ compiler is too old, or if it miscompiles co_await in a conditional expression.
# TROUPE_ALLOW_MISCOMPILED_CO_AWAIT accepts the latter. Both Troupe's build and find_package(troupe) include this.

# Sets <result> to the instructions for switching this build directory to Clang.
function(_troupe_explain_switch_to_clang result)
  if(CMAKE_CROSSCOMPILING)
    set(${result} "Name Clang 19 or later in your toolchain file, and run cmake with --fresh.\n" PARENT_SCOPE)
    return()
  endif()
  set(options "-G \"${CMAKE_GENERATOR}\" -S \"${CMAKE_SOURCE_DIR}\" -B \"${CMAKE_BINARY_DIR}\"")
  foreach(name CMAKE_BUILD_TYPE CMAKE_EXPORT_COMPILE_COMMANDS CMAKE_PREFIX_PATH troupe_ROOT)
    if(${name})
      string(APPEND options " -D${name}=\"${${name}}\"")
    endif()
  endforeach()
  string(CONCAT text
    "Use Clang 19 or later. On Debian, run these commands, and repeat any other -D options that you have passed:\n"
    "  sudo apt install clang-19\n"
    "  CXX=clang++-19 cmake --fresh ${options}\n")
  set(${result} "${text}" PARENT_SCOPE)
endfunction()

# Sets the cache entry TROUPE_MISCOMPILES_CONDITIONAL_CO_AWAIT.
function(_troupe_test_conditional_co_await)
  set(exit_status "not run")
  if(NOT CMAKE_CROSSCOMPILING OR CMAKE_CROSSCOMPILING_EMULATOR)
    try_run(exit_status has_compiled SOURCES "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/conditional_co_await.cpp"
      NO_CACHE CXX_STANDARD 20 COMPILE_OUTPUT_VARIABLE output)
    if(NOT has_compiled)
      message(FATAL_ERROR "${CMAKE_CXX_COMPILER} cannot build a program with C++20 coroutines:\n${output}")
    endif()
  endif()
  if(exit_status MATCHES "^(0|42)$")
    string(COMPARE EQUAL "${exit_status}" 42 has_fault)
  else()
    # The test cannot run here, but every known version of GCC has the fault.
    string(COMPARE EQUAL "${CMAKE_CXX_COMPILER_ID}" GNU has_fault)
  endif()
  set(TROUPE_MISCOMPILES_CONDITIONAL_CO_AWAIT ${has_fault} CACHE INTERNAL "")
endfunction()

function(_troupe_check_compiler)
  set(compiler "${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}")
  _troupe_explain_switch_to_clang(use_clang)
  if((CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 13) OR
     (CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 19))
    message(FATAL_ERROR "Troupe needs GCC 13, Clang 19 or a later version, because older compilers miscompile "
      "coroutines. ${compiler}. ${use_clang}")
  endif()

  # The environment variable is for commands that run CMake for you, such as `troupe dev`.
  set(flag TROUPE_ALLOW_MISCOMPILED_CO_AWAIT)
  if(NOT DEFINED ${flag} AND "$ENV{${flag}}")
    set(${flag} ON CACHE BOOL "Accept a compiler that miscompiles co_await in conditional expressions")
  endif()
  if(NOT DEFINED TROUPE_MISCOMPILES_CONDITIONAL_CO_AWAIT)
    _troupe_test_conditional_co_await()
  endif()
  if(NOT ${flag} AND TROUPE_MISCOMPILES_CONDITIONAL_CO_AWAIT)
    unset(TROUPE_MISCOMPILES_CONDITIONAL_CO_AWAIT CACHE)  # so that the next run tests an upgraded compiler
    message(FATAL_ERROR "${compiler}, which miscompiles co_await: it evaluates the branch of a conditional expression "
      "that is not taken. For example, `co_return is_paid ? 0 : co_await charge();` charges a paid order. ${use_clang}"
      "To keep this compiler, put no co_await into a statement with `?:`, `&&` or `||`, and pass this flag to cmake:\n"
      "  -D${flag}=ON\n"
      "For `troupe dev`, set ${flag}=ON in the environment.\n")
  endif()
endfunction()

_troupe_check_compiler()
