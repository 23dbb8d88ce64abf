// Tracks which replicas of a service implement which methods, so that during a rolling upgrade a call goes
// only to replicas that implement its method.
//
// Replicas that implement the same methods form a group. Outside an upgrade there is only one group, and the
// check takes a single comparison per call. See framework/docs/internals/decisions/0022-schema-evolution.md.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include <troupe/detail/method_set.hpp>

#include "balancing/replica.hpp"

namespace troupe::router {

/// Records which methods each replica implements. A method is identified by its `method_set::key_of` hash. A
/// replica that has not advertised its methods is assumed to have all of them.
class method_availability {
 public:
  /// Sets or replaces the methods of a replica.
  void set_methods(balancing::replica_index replica, const method_set& methods);
  void remove(balancing::replica_index replica);

  /// Returns the replicas that have the method, in ascending order. Returns an empty span if all replicas or
  /// none have it, since there is then nothing to filter. The list keeps its address and contents until the
  /// next `set_methods` or `remove`, as `replica_set::pick` requires.
  std::span<const balancing::replica_index> replicas_with(std::uint64_t method) const {
    return groups_.size() > 1 ? collect_replicas(method) : std::span<const balancing::replica_index>();
  }
  /// Returns true if `replica` lacks the method but another replica has it.
  bool should_skip(balancing::replica_index replica, std::uint64_t method) const;
  bool is_missing_everywhere(std::uint64_t method) const;

 private:
  struct version_group {
    method_set methods;
    std::vector<balancing::replica_index> replicas;  // sorted and never empty
  };

  std::span<const balancing::replica_index> collect_replicas(std::uint64_t method) const;

  std::vector<version_group> groups_;
  /// The results of `replicas_with`. All keys between two adjacent bounds of the groups' method sets have the
  /// same result, which is stored under the lower bound.
  mutable std::map<std::uint64_t, std::vector<balancing::replica_index>> results_;
};

}  // namespace troupe::router
