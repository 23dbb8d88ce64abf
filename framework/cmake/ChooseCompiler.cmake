# Chooses a C++ compiler that Troupe supports, if you have named none and the system's default is too old. Debian 12's
# default is GCC 12, which miscompiles coroutines. Include this file before project().
function(troupe_validate_compiler result path)
  execute_process(COMMAND "${path}" -dumpversion OUTPUT_VARIABLE version ERROR_QUIET)
  if(NOT version VERSION_GREATER_EQUAL 13)
    set(${result} FALSE PARENT_SCOPE)
  endif()
endfunction()

if(NOT CMAKE_CXX_COMPILER AND "$ENV{CXX}$ENV{CMAKE_TOOLCHAIN_FILE}${CMAKE_TOOLCHAIN_FILE}" STREQUAL "")
  find_program(troupe_compiler NAMES c++ clang++-19 g++-14 g++-13 VALIDATOR troupe_validate_compiler NO_CACHE)
  if(troupe_compiler)
    set(CMAKE_CXX_COMPILER "${troupe_compiler}" CACHE FILEPATH "The C++ compiler")
  endif()
endif()
