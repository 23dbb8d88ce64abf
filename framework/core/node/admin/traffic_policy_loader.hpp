// Turns the texts of policy revisions into the policies that a node's routers and
// servers use.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include <spdlog/logger.h>

#include "base/rpc/traffic_policy.hpp"
#include "traffic_policy/policy_store.hpp"

namespace troupe {

/// Not thread-safe.
class traffic_policy_loader {
 public:
  /// Returns the policies in `current`, which has the newest revision of each service. Parses and logs only
  /// the revisions that have changed, so an unchanged policy keeps its address. An invalid revision counts as
  /// no policy.
  std::shared_ptr<const rpc::traffic_policies> update(const std::vector<policy_revision>& current,
                                                      spdlog::logger& log);

 private:
  struct loaded_revision {
    policy_revision revision;
    std::shared_ptr<const rpc::traffic_policy> policy;  // null if the revision is empty or invalid
  };

  std::map<std::string, loaded_revision> loaded_;
};

}  // namespace troupe
