// What the live replicas of each service announce about it: their access rules and their configuration.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "membership/swim/member.hpp"

namespace troupe {

/// Thread-safe.
class replica_table {
 public:
  struct replica {
    std::string node_name, access_rules, config;
  };

  /// Applies a batch of membership changes. Returns the services of those members, before and after.
  std::set<std::string> update(const std::vector<membership::member>& members);
  /// `visit` must not use this table.
  void for_each(const std::string& service, const std::function<void(const replica&)>& visit) const;

 private:
  mutable std::mutex mutex_;
  std::map<std::string, std::map<node_id, replica>> services_;
};

}  // namespace troupe
