# Finds libsystemd, which Debian ships without a CMake configuration.
#
#   find_package(systemd REQUIRED)   ->   systemd::systemd
include(FindPackageHandleStandardArgs)
find_path(systemd_INCLUDE_DIR systemd/sd-daemon.h)
find_library(systemd_LIBRARY systemd)
mark_as_advanced(systemd_INCLUDE_DIR systemd_LIBRARY)

if(systemd_INCLUDE_DIR AND systemd_LIBRARY AND NOT TARGET systemd::systemd)
  add_library(systemd::systemd UNKNOWN IMPORTED)
  set_target_properties(systemd::systemd PROPERTIES
    IMPORTED_LOCATION "${systemd_LIBRARY}"
    INTERFACE_INCLUDE_DIRECTORIES "${systemd_INCLUDE_DIR}")
endif()

find_package_handle_standard_args(systemd
  REQUIRED_VARS systemd_LIBRARY systemd_INCLUDE_DIR
  REASON_FAILURE_MESSAGE "On Debian: apt-get install libsystemd-dev")
