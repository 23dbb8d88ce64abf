// Turns the policy revisions that membership replicates as text into the policies that a node's routers and
// servers use.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include <spdlog/logger.h>

#include <troupe/result.hpp>

#include "base/rpc/traffic_policy.hpp"
#include "membership/swim/policy_store.hpp"

namespace troupe {

/// Not thread-safe.
class traffic_policy_loader {
 public:
  /// Reads the file that the option `traffic_policy` names, and returns a revision for each of its services.
  /// Nodes that read the same file get equal revisions. An empty `path` means no file.
  result<std::vector<membership::policy_revision>> read_file(const std::string& path);

  /// Returns the policies in `current`, which has the newest revision of each service. Parses and logs only
  /// the revisions that have changed, so an unchanged policy keeps its address. An invalid revision counts as
  /// no policy.
  std::shared_ptr<const rpc::traffic_policies> update(const std::vector<membership::policy_revision>& current,
                                                      spdlog::logger& log);

 private:
  struct loaded_revision {
    membership::policy_revision revision;
    std::shared_ptr<const rpc::traffic_policy> policy;  // null if the revision is empty or invalid
  };

  void warn_if_file_is_superseded(const membership::policy_revision& revision, spdlog::logger& log);

  std::string path_;
  std::map<std::string, std::string> file_texts_;  // by service, until the cluster supersedes them
  std::map<std::string, loaded_revision> loaded_;
};

}  // namespace troupe
