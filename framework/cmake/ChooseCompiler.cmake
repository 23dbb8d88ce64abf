# Chooses the C++ compiler, if you have named none. It prefers Clang 19 or later, because GCC miscompiles co_await in
# conditional expressions. Without Clang, it takes GCC 13 or later. Include this file before project().

# Rejects a compiler that is too old, or that cannot build a C++20 program, for example for lack of a standard library.
function(troupe_validate_compiler result path)
  set(program "${CMAKE_BINARY_DIR}/CMakeFiles/troupe_compiler_test")
  file(WRITE "${program}.cpp" [[
    #include <coroutine>
    #if defined(__clang__) ? __clang_major__ < 19 : __GNUC__ < 13
    #error too old
    #endif
    int main() {}
  ]])
  separate_arguments(flags UNIX_COMMAND "$ENV{CXXFLAGS} ${CMAKE_CXX_FLAGS}")
  execute_process(COMMAND "${path}" ${flags} -std=c++20 "${program}.cpp" -o "${program}"
    RESULT_VARIABLE status OUTPUT_QUIET ERROR_QUIET)
  if(NOT status EQUAL 0)
    set(${result} FALSE PARENT_SCOPE)
  endif()
endfunction()

function(troupe_choose_compiler)
  set(clang_names clang++)
  set(gcc_names c++ g++)
  foreach(version RANGE 13 50)
    list(APPEND gcc_names g++-${version})
    if(version GREATER_EQUAL 19)
      list(APPEND clang_names clang++-${version})
    endif()
  endforeach()
  find_program(troupe_compiler NAMES ${clang_names} ${gcc_names} VALIDATOR troupe_validate_compiler NO_CACHE)
  if(troupe_compiler)
    set(CMAKE_CXX_COMPILER "${troupe_compiler}" CACHE FILEPATH "The C++ compiler")
  endif()
endfunction()

if(NOT CMAKE_CXX_COMPILER AND "$ENV{CXX}$ENV{CMAKE_TOOLCHAIN_FILE}${CMAKE_TOOLCHAIN_FILE}" STREQUAL "")
  troupe_choose_compiler()
endif()
