# If TROUPE_SANITIZERS is set, builds the targets that follow find_package(troupe) with AddressSanitizer, UBSan, the
# assertions of libstdc++, and line numbers. It never applies to an optimized build type such as Release.
unset(TROUPE_MISSING_SANITIZER_PACKAGE CACHE)
if(NOT TROUPE_SANITIZERS OR NOT "${CMAKE_BUILD_TYPE}" MATCHES "^(Debug)?$" OR CMAKE_CONFIGURATION_TYPES)
  return()
endif()

# A CAF header forms a null reference, and the check of vtables needs symbols that the libraries hide.
set(_troupe_flags -fsanitize=address,undefined -fno-sanitize=null,vptr -fno-sanitize-recover=undefined)
if(NOT CMAKE_BUILD_TYPE)
  add_compile_options(-g1)
endif()
add_compile_definitions(_GLIBCXX_ASSERTIONS)

include(CheckSourceCompiles)
block(PROPAGATE TROUPE_HAS_SANITIZERS)
  set(CMAKE_REQUIRED_LINK_OPTIONS ${_troupe_flags})
  set(CMAKE_REQUIRED_QUIET ON)
  check_source_compiles(CXX "int main() {}" TROUPE_HAS_SANITIZERS)
endblock()
if(NOT TROUPE_HAS_SANITIZERS)
  unset(TROUPE_HAS_SANITIZERS CACHE)  # so that the next configuration tries again
  string(REGEX MATCH "^[0-9]+" _troupe_major "${CMAKE_CXX_COMPILER_VERSION}")
  set(_troupe_package "libgcc-${_troupe_major}-dev")
  if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    set(_troupe_package "libclang-rt-${_troupe_major}-dev")
  endif()
  set(TROUPE_MISSING_SANITIZER_PACKAGE "${_troupe_package}" CACHE INTERNAL "for troupe dev")
  message(WARNING "Building without AddressSanitizer and UBSan, so memory errors will go unnoticed. To get them, "
    "install the package ${_troupe_package}. To silence this warning, set TROUPE_SANITIZERS=OFF.")
  return()
endif()

add_compile_options(${_troupe_flags} -fno-omit-frame-pointer)
add_link_options(${_troupe_flags})
set_property(TARGET troupe::troupe APPEND PROPERTY INTERFACE_SOURCES
  "$<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:${CMAKE_CURRENT_LIST_DIR}/sanitizer_options.cpp>")
