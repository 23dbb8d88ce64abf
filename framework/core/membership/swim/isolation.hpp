// Isolation detection: stops a node that has lost its network from declaring the rest of the cluster dead.
//
// If almost all probes fail, either this node is cut off or most of the cluster has failed. The two cases
// look the same locally. The first is far more likely, and acting on the probes would then flood the router
// with false deaths. A node therefore considers itself isolated if it reaches fewer than
// `options::isolation_percent` of its recent probe targets (probe_history.hpp). An isolated node raises no
// suspicions and defers the open ones.
//
// The second case also happens, after a mass failure or on the minority side of a partition, so the node
// cannot wait forever:
// - As soon as it receives a message, it runs a partition check (partition_check.hpp). The check
//   distinguishes the two cases unless there is packet loss.
// - After the maximum suspicion timeout, it raises suspicions again. They carry its poor health score, so
//   they do not endanger healthy members.
// - It declares a member dead if another member has also reported it since the isolation began.
//
// Two survivors can therefore remove the failed members, but a single survivor waits for
// `options::reconnect_timeout`. The wait is harmless: the survivor keeps serving, the router closes
// unresponsive connections on its own, and the isolation ends when new members join and respond to probes.
//
// A node with fewer than `probe_history::min_targets` peers has too little evidence and never considers
// itself isolated.
#pragma once

#include <cstddef>
#include <vector>

#include <troupe/ids.hpp>
#include <troupe/time.hpp>

#include "membership/swim/partition_check.hpp"

namespace troupe::membership {

struct swim_context;

class isolation {
 public:
  bool is_isolated() const { return since_ != never; }
  /// Returns the time at which the isolation began, or `never` if the node is not isolated.
  time_point since() const { return since_; }
  void begin(time_point now) { since_ = now; }
  void end() { since_ = never; }

  /// Records that a message arrived, and starts a partition check if this node is isolated.
  ///
  /// Returns true if the node is isolated and had received nothing for the maximum suspicion timeout. Its
  /// network has probably just recovered, so the caller should retract this node's suspicions before they
  /// spread and force every member to refute them.
  bool on_contact(const swim_context& context);

  /// Does nothing if a check is in progress or ended recently.
  void start_partition_check(const swim_context& context);
  bool is_partition_check_due(time_point now) const { return partition_check_.next_deadline() <= now; }
  /// If this node is isolated and at least `options::isolation_percent` percent of the check's initial sample
  /// responded, its network has recovered. Then records the responses as successful probes and returns true.
  /// Call it whenever `is_partition_check_due` returns true.
  bool record_sample_acks(const swim_context& context) const;
  /// Returns the check's initial sample if it has just ended without any response, and else an empty list.
  std::vector<identity> unanswered_sample() const {
    const bool is_unanswered = partition_check_.is_sampling() && partition_check_.responder_count() == 0;
    return is_unanswered ? partition_check_.unresponsive() : std::vector<identity>();
  }
  /// Sends the next batch of pings. When the check ends conclusively, returns the members that have failed or
  /// are partitioned away; otherwise returns an empty list. Unless it is `still_needed`, the check stops
  /// after its initial sample.
  std::vector<identity> run_partition_check(bool still_needed, const swim_context& context);
  void receive_ack(identity peer, std::uint64_t sequence) { partition_check_.receive_ack(peer, sequence); }
  void receive_indirect_ack(identity peer, std::uint64_t sequence) {
    partition_check_.receive_indirect_ack(peer, sequence);
  }
  void cancel_partition_check() { partition_check_.reset(); }
  time_point next_deadline() const { return partition_check_.next_deadline(); }

 private:
  std::vector<identity> finish_partition_check(const swim_context& context);

  time_point since_ = never;
  time_point last_contact_ = time_point::min();
  partition_check partition_check_;
  time_point next_check_allowed_ = time_point::min(), last_inconclusive_ = time_point::min();
};

/// Returns how many pings to send per gossip interval when pinging many members: as many as fit in
/// `options::max_gossip_bytes`.
std::size_t ping_batch_size(const swim_context& context);

}  // namespace troupe::membership
