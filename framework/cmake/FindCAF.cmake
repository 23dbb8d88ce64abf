# Finds the core library of the C++ Actor Framework, and provides the target CAF::core.
#
#   find_package(CAF 0.17.6...<1.3 REQUIRED)
#
# It uses CAF's own CMake package if there is one. CAF 0.17, which Debian ships, has none. Set CAF_ROOT or
# CMAKE_PREFIX_PATH to choose an installation.
include(FindPackageHandleStandardArgs)

# CAF's package accepts only requests for its own major version, so the version is checked below instead.
# A nested find_package would otherwise inherit the requested version.
set(caf_requested_version "${CAF_FIND_VERSION_COMPLETE}")
unset(CAF_FIND_VERSION_COMPLETE)
find_package(CAF CONFIG QUIET)
set(CAF_FIND_VERSION_COMPLETE "${caf_requested_version}")
if(CAF_FOUND)
  get_target_property(CAF_INCLUDE_DIR CAF::core INTERFACE_INCLUDE_DIRECTORIES)
  get_target_property(CAF_LIBRARY CAF::core LOCATION)
else()
  find_path(CAF_INCLUDE_DIR caf/actor_system.hpp)
  find_library(CAF_LIBRARY caf_core)
  mark_as_advanced(CAF_INCLUDE_DIR CAF_LIBRARY)
  unset(CAF_VERSION)
  if(CAF_INCLUDE_DIR AND EXISTS "${CAF_INCLUDE_DIR}/caf/config.hpp")
    # CAF_VERSION is encoded as major * 10000 + minor * 100 + patch.
    file(STRINGS "${CAF_INCLUDE_DIR}/caf/config.hpp" caf_version_line REGEX "^#define CAF_VERSION [0-9]+")
    if(caf_version_line MATCHES "([0-9]+)$")
      math(EXPR caf_major "${CMAKE_MATCH_1} / 10000")
      math(EXPR caf_minor "${CMAKE_MATCH_1} / 100 % 100")
      math(EXPR caf_patch "${CMAKE_MATCH_1} % 100")
      set(CAF_VERSION "${caf_major}.${caf_minor}.${caf_patch}")
    endif()
  endif()
endif()

find_package_handle_standard_args(CAF
  REQUIRED_VARS CAF_LIBRARY CAF_INCLUDE_DIR CAF_VERSION VERSION_VAR CAF_VERSION HANDLE_VERSION_RANGE
  REASON_FAILURE_MESSAGE "Set CAF_ROOT to an installation of a suitable version. On Debian: apt-get install libcaf-dev")

if(CAF_FOUND AND NOT TARGET CAF::core)
  find_package(Threads QUIET)
  add_library(CAF::core UNKNOWN IMPORTED)
  set_target_properties(CAF::core PROPERTIES
    IMPORTED_LOCATION "${CAF_LIBRARY}"
    INTERFACE_INCLUDE_DIRECTORIES "${CAF_INCLUDE_DIR}"
    INTERFACE_LINK_LIBRARIES Threads::Threads)
endif()
