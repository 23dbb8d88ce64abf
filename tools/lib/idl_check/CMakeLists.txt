# Detects breaking schema changes. Used by `troupe idl` and its tests. Not installed.
add_library(idl_check STATIC
  changes.cpp
  git_revision.cpp
  protobuf_changes.cpp
  release.cpp
  type_changes.cpp)
# Included as "idl_check/changes.hpp".
target_include_directories(idl_check PUBLIC "${PROJECT_SOURCE_DIR}/tools/lib" PRIVATE "${CMAKE_CURRENT_BINARY_DIR}")
# Debian's Cap'n Proto package has no CMake target for the schema compiler library.
find_library(TROUPE_CAPNPC_LIBRARY capnpc REQUIRED)
target_link_libraries(idl_check PUBLIC troupe_static_troupe troupe_protobuf "${TROUPE_CAPNPC_LIBRARY}")
target_compile_definitions(idl_check PRIVATE CAPNP_SCHEMAS="${CAPNP_INCLUDE_DIRECTORY}")
troupe_set_warnings(idl_check)
troupe_optimize_lightly(idl_check)

# Embed Troupe's schemas, so that the command does not depend on an installed copy.
file(GLOB schemas CONFIGURE_DEPENDS RELATIVE "${PROJECT_SOURCE_DIR}/idl" "${PROJECT_SOURCE_DIR}/idl/troupe/*.capnp")
set(entries "")
foreach(schema IN LISTS schemas)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${PROJECT_SOURCE_DIR}/idl/${schema}")
  file(READ "${PROJECT_SOURCE_DIR}/idl/${schema}" text)
  string(APPEND entries "{\"/${schema}\", R\"capnp(${text})capnp\"},\n")
endforeach()
file(CONFIGURE OUTPUT schemas.inc @ONLY CONTENT "@entries@")
