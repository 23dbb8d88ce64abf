// Fetches the state of the keyring from every node of a cluster.
#pragma once

#include <string>
#include <vector>

#include "connection.hpp"

namespace troupe::command {

struct key_status {
  std::string id;
  std::string state;  // "held" (installed and usable), "retired" or "forgotten" (erased)
  bool primary = false;
};

/// The keyring of one node. If `reachable` is false, only `node` and `process` are set.
struct node_keys {
  std::string node;
  identity process;
  bool reachable = false;
  bool encrypted = false;
  std::vector<key_status> keys;
  std::string file;        // path of the node's keyring file; empty if the keys are only in memory
  std::string file_error;  // why the node could not update `file`; empty if `file` is up to date

  /// Returns the key with this id, or null if the node does not have it.
  const key_status* find(const std::string& id) const;
};

/// Queries all live members and returns their keyrings, sorted by node name.
std::vector<node_keys> fetch_node_keys(const connection& cluster);

}  // namespace troupe::command
