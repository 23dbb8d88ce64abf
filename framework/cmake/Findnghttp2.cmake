# Finds nghttp2, the HTTP/2 library, which Debian ships without a CMake configuration.
#
#   find_package(nghttp2)   ->   nghttp2::nghttp2
include(FindPackageHandleStandardArgs)
find_path(nghttp2_INCLUDE_DIR nghttp2/nghttp2.h)
find_library(nghttp2_LIBRARY nghttp2)
mark_as_advanced(nghttp2_INCLUDE_DIR nghttp2_LIBRARY)

if(nghttp2_INCLUDE_DIR AND nghttp2_LIBRARY AND NOT TARGET nghttp2::nghttp2)
  add_library(nghttp2::nghttp2 UNKNOWN IMPORTED)
  set_target_properties(nghttp2::nghttp2 PROPERTIES
    IMPORTED_LOCATION "${nghttp2_LIBRARY}"
    INTERFACE_INCLUDE_DIRECTORIES "${nghttp2_INCLUDE_DIR}")
endif()

find_package_handle_standard_args(nghttp2
  REQUIRED_VARS nghttp2_LIBRARY nghttp2_INCLUDE_DIR
  REASON_FAILURE_MESSAGE "On Debian: apt-get install libnghttp2-dev")
