# Manages the processes of a local cluster. Used by the troupe command, the demo and the cluster tests. Not installed.
add_library(local_cluster STATIC
  cluster_file.cpp
  cluster_state.cpp
  free_ports.cpp
  gateway_node.cpp
  local_cluster.cpp
  member_report.cpp
  process.cpp
  readiness.cpp
  secrets.cpp)
# Included as "local_cluster/local_cluster.hpp".
target_include_directories(local_cluster PUBLIC "${PROJECT_SOURCE_DIR}/tools/troupe")
target_link_libraries(local_cluster
  PUBLIC certificate_authority troupe_gateway_options troupe_static_troupe
  PRIVATE nlohmann_json::nlohmann_json tomlplusplus::tomlplusplus)
troupe_set_warnings(local_cluster)
troupe_optimize_lightly(local_cluster)
