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

# Embed the annotations, so that the command does not depend on an installed copy.
set(annotations_file "${PROJECT_SOURCE_DIR}/idl/troupe/annotations.capnp")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${annotations_file}")
file(READ "${annotations_file}" annotations)
file(CONFIGURE OUTPUT annotations.inc @ONLY CONTENT [[R"capnp(@annotations@)capnp"]])
