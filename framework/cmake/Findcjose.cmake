# Finds cjose, the JOSE library that verifies JWT signatures, which Debian ships without a CMake configuration.
#
#   find_package(cjose)   ->   cjose::cjose
include(FindPackageHandleStandardArgs)
find_path(cjose_INCLUDE_DIR cjose/cjose.h)
find_library(cjose_LIBRARY cjose)
mark_as_advanced(cjose_INCLUDE_DIR cjose_LIBRARY)

if(cjose_INCLUDE_DIR AND cjose_LIBRARY AND NOT TARGET cjose::cjose)
  add_library(cjose::cjose UNKNOWN IMPORTED)
  set_target_properties(cjose::cjose PROPERTIES
    IMPORTED_LOCATION "${cjose_LIBRARY}"
    INTERFACE_INCLUDE_DIRECTORIES "${cjose_INCLUDE_DIR}")
endif()

find_package_handle_standard_args(cjose
  REQUIRED_VARS cjose_LIBRARY cjose_INCLUDE_DIR
  REASON_FAILURE_MESSAGE "On Debian: apt-get install libcjose-dev")
