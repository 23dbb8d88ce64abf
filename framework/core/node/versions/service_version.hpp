// Groups the replicas of a service into versions, and orders the versions from the oldest to the newest.
//
// Everything that depends on other replicas' versions starts from this order: access rules, policy files,
// the schema check of a new replica, and the schemas of gateways and tools. Only versions that take calls
// have a say, and a newer version never overrides an older one. See
// framework/docs/internals/decisions/0011-service-versions.md.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <vector>

#include <troupe/ids.hpp>

#include "base/rpc/traffic_policy.hpp"
#include "membership/swim/member.hpp"

namespace troupe::versions {

/// What the replicas of one version have in common. See `Service` in gossip.capnp.
struct version_id {
  std::uint64_t schema_digest = 0;
  std::string access_rules{}, policy_file{}, label{};

  friend auto operator<=>(const version_id&, const version_id&) = default;
};

/// What a live member announces about one service.
struct replica {
  node_id node;
  std::string name;
  version_id version;
  method_set methods{};
  std::uint64_t serving_since = 0;
  ready_state readiness = ready_state::ready;
  bool is_draining = false, is_suspected = false, is_stuck = false;

  friend bool operator==(const replica&, const replica&) = default;
};
replica replica_of(const membership::member& host, const membership::service_entry& service);

/// How close a replica is to taking calls. Lower is closer.
enum class standing : std::uint8_t {
  serving,
  standby,  // ready, but the traffic policy gives all calls to other replicas
  unready,
  draining,
};

struct service_version {
  version_id id;
  versions::standing standing = versions::standing::draining;  // the best among its replicas
  std::uint64_t serving_since = 0;  // the earliest among the replicas with that standing, or 0
  bool is_canary = false;
  bool is_stuck = false;  // all replicas with that standing are stuck
  /// Not empty. The replicas that are most likely to respond come first.
  std::vector<replica> replicas{};

  bool is_serving() const { return standing == versions::standing::serving; }
  bool has_replica(std::string_view name) const;
  /// Returns a name for messages, such as "cart-1 and 2 more".
  std::string describe() const;
};

/// Returns the versions of `replicas`, oldest first. A canary counts as newer than all other versions, and a
/// version that has never served as newer than those that have. All nodes get the same order from the same
/// input.
std::vector<service_version> order_versions(std::vector<replica> replicas, const rpc::traffic_shares& shares);

/// Returns the versions with the best standing. Those are the serving ones, unless there are none.
std::vector<service_version> best_versions(std::vector<service_version> ordered);

/// Returns the serving versions whose access rules a replica of the version `own` must also enforce.
std::vector<service_version> older_versions(std::vector<service_version> ordered, const version_id& own);

/// Returns the `serving_since` that the replica `name` should announce, given that it has announced
/// `current`. A replica inherits the value from serving ones of its version. The first one to serve takes
/// `wall_micros`, or a later value if necessary, so that a slow clock cannot make its version older than a
/// running one.
std::uint64_t next_serving_since(const std::vector<service_version>& ordered, std::string_view name,
                                 const version_id& own, std::uint64_t current, std::uint64_t wall_micros);

}  // namespace troupe::versions
