// The connection prober finds replicas that gossip reports as alive but that accept no connections, for
// example because a firewall passes only UDP. A probe is a new TCP connection with one ping. This class
// schedules the probes and evaluates their results, but does no I/O.
//
// A replica is probed only for a reason: this replica has redirected a call to it, or the shard directory
// reports it as unreachable. A caller that cannot reach an owner asks the other replicas, so a fault causes
// redirects. A cluster without redirects makes no probes.
//
// A failed probe counts only if this node can connect to some other member, the witness. A node whose own
// network has failed therefore reports no replica, and neither do nodes that are all overloaded.
#pragma once

#include <map>
#include <optional>

#include <troupe/ids.hpp>
#include <troupe/time.hpp>

#include "virtual_actors/sharding/directory.hpp"
#include "virtual_actors/sharding/membership_snapshot.hpp"

namespace troupe::sharding {

class connection_prober {
 public:
  explicit connection_prober(node_id self) : self_(self) {}

  /// Schedules one probe of `target`.
  void request_probe(identity target) { targets_[target].is_requested = true; }
  /// Adopts the verdicts of the replicas in `listed`. Call it until this replica has added itself to the
  /// directory, so that a new replica does not outvote the others before it has made its own probes.
  void adopt_verdicts(const directory& listed);
  /// Returns a witness, the replica whose probe is most overdue, or nullopt. The caller must probe that
  /// member and then call `record_result`.
  std::optional<identity> start_probe(const directory& listed, const membership_snapshot& membership,
                                      time_point now);
  void record_result(identity target, bool has_connected, time_point now);

  /// Returns this replica's verdict on `target`. A verdict changes only after all probes have contradicted it
  /// for 3 s, which takes at least two probes.
  bool is_unreachable(identity target) const;

 private:
  struct target_state {
    bool is_unreachable = false;
    bool is_requested = false;
    time_point contradicted_since = never;  // when the first probe started that contradicted the verdict
    time_point last_started{};
    time_point next_probe{};  // the earliest start of the next probe; `never` while a probe is in flight
  };

  /// Returns the next member after `last_witness_` that may serve as a witness, or nullopt.
  std::optional<identity> choose_witness(const membership_snapshot& membership) const;

  node_id self_;
  std::map<identity, target_state> targets_;
  time_point last_connected_{};  // when the latest successful probe ended
  node_id last_witness_;
  bool needs_witness_ = false;
  bool has_third_member_ = false;  // in a cluster of two, no witness exists and none is required
};

}  // namespace troupe::sharding
