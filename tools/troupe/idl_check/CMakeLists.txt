# Detects breaking schema changes. Used by `troupe idl` and its tests. Not installed.
add_library(idl_check STATIC
  changes.cpp
  git_revision.cpp
  protobuf_changes.cpp
  release.cpp)
# Included as "idl_check/changes.hpp".
target_include_directories(idl_check PUBLIC "${PROJECT_SOURCE_DIR}/tools/troupe")
target_link_libraries(idl_check PUBLIC idl_import troupe_static_reflection troupe_gateway_protobuf)
troupe_set_warnings(idl_check)
troupe_optimize_lightly(idl_check)
