# Stops the configuration if the C++ compiler is too old. Both Troupe's build and find_package(troupe) include this.
if((CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 13) OR
   (CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 19))
  set(options "-G \"${CMAKE_GENERATOR}\" -S \"${CMAKE_SOURCE_DIR}\" -B \"${CMAKE_BINARY_DIR}\"")
  foreach(name CMAKE_BUILD_TYPE CMAKE_PREFIX_PATH troupe_ROOT)
    if(${name})
      string(APPEND options " -D${name}=\"${${name}}\"")
    endif()
  endforeach()
  message(FATAL_ERROR
    "Troupe needs GCC 13, Clang 19 or a later version, because older compilers miscompile coroutines. "
    "${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}. "
    "On Debian 12, run these commands, and repeat any other -D options that you have passed:\n"
    "  sudo apt install clang-19\n"
    "  CXX=clang++-19 cmake --fresh ${options}\n")
endif()
