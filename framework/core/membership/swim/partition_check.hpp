// The partition check: pings all members to distinguish a mass failure from a problem with this node's own
// network.
//
// A node whose probes mostly fail assumes that it is isolated (isolation.hpp). If most of the cluster really
// is gone, after a power failure or a partition, regular probes would be slow to reveal that and the node
// would never trust them. So a node runs this check if it receives a message while isolated, if many of the
// members are suspects, or if the helpers of its failed probes are silent too:
//
// 1. Ping a small sample. If enough of it responds, the network has recovered or the suspicions are
//    wrong, and the check stops.
// 2. Ping all members that have not responded yet.
// 3. In two more rounds, ping the unresponsive members again, along with a control group of members that did
//    respond. Also ask members that responded to ping the unresponsive ones, because only some
//    links may have failed.
//
// Packet loss is random, so under loss some unresponsive members would respond in a later round and some of
// the control group would not. If both are rare, the check is conclusive: the members that responded are the
// only reachable ones.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include <troupe/ids.hpp>
#include <troupe/time.hpp>

namespace troupe::membership {

class partition_check {
 public:
  /// The maximum number of members in the initial sample, and in each control group.
  static constexpr std::size_t sample_size = 16;

  /// The checks of all members together cost O(N^2) packets, so a large cluster needs more evidence for one.
  static bool is_cheap(std::size_t member_count) { return member_count < 100; }
  /// Returns true if there are too many suspects to be explained by independent crashes. `live_count`
  /// includes the suspects.
  static bool is_needed(std::size_t suspect_count, std::size_t live_count) {
    return suspect_count > 1 && (is_cheap(live_count) ? 8 : 4) * suspect_count > live_count;
  }

  /// Starts checking for a network partition. The check pings `targets` in the given order, in several
  /// rounds, and waits `ack_timeout` for acks at the end of each round.
  void begin(const std::vector<identity>& targets, duration ack_timeout, time_point now);
  void reset() { *this = partition_check(); }
  bool is_active() const { return stage_ != stage::idle; }

  /// Returns the time at which `next_batch` is due, or `never` if no check is active.
  time_point next_deadline() const { return next_deadline_; }
  /// Returns the members to ping now, or an empty list once the check has finished. `batch_size` limits
  /// neither the sample nor a control group.
  ///
  /// The caller must number the pings from `first_sequence`. The next batch is due after `batch_interval`, or
  /// after the ack timeout at the end of a round.
  std::vector<identity> next_batch(std::size_t batch_size, std::uint64_t first_sequence,
                                   duration batch_interval, time_point now);
  /// Records an ack. Acks for pings sent before the check started are ignored.
  void receive_ack(identity peer, std::uint64_t sequence);
  /// Records that another member has reached `peer` on behalf of this node.
  void receive_indirect_ack(identity peer, std::uint64_t sequence);
  /// Returns how many other members should ping `peer` as well. REQUIRES: `peer` is in the last batch.
  std::size_t helpers_for(identity peer) const;
  std::vector<identity> responders() const;

  /// Returns true if the check has so far pinged only its initial sample of the members. In that case, the
  /// next batch of pings starts the first round over all members.
  bool is_sampling() const { return stage_ == stage::sampling; }
  std::size_t sample_count() const { return std::min(sample_size, targets_.size()); }
  std::vector<node_id> sample_responders() const;
  /// Returns true if enough of the sample responded that pinging the remaining members is unnecessary.
  bool is_sample_healthy() const {
    return sample_count() - sample_responders().size() <=
           (is_cheap(targets_.size() + 1) ? 1 : sample_size / 4);
  }

  /// Returns true once the last round of pings is over. `is_conclusive` and `unresponsive` are meaningful
  /// only then.
  bool is_finished() const { return stage_ == stage::finished; }
  /// Returns true if packet loss cannot explain the unresponsive members. That requires all of the following:
  /// - Some members responded in the first round.
  /// - At most a tenth as many responded only in a later round.
  /// - At least 90% of the repeat pings to members that had already responded were acknowledged.
  /// - Other members have reached at most a tenth of those that this node cannot.
  bool is_conclusive() const;
  std::size_t responder_count() const { return prompt_acks_ + late_acks_; }
  std::vector<identity> unresponsive() const;

 private:
  enum class stage : std::uint8_t {
    idle,
    started,
    sampling,
    first_round,
    second_round,
    third_round,
    finished
  };
  struct target_state {
    identity id;
    bool responded = false;
    bool awaiting_control_ack = false;  // responded earlier, was pinged again, and has not acked yet
    bool responded_to_helper = false;
  };

  /// Returns null unless the ack responds to a ping of this check.
  target_state* find_acked(identity peer, std::uint64_t sequence);
  void begin_round(std::uint64_t first_sequence, std::vector<identity>& batch);

  stage stage_ = stage::idle;
  std::vector<target_state> targets_;
  std::map<node_id, std::size_t> index_;
  duration ack_timeout_{0};
  time_point next_deadline_ = never;
  std::size_t position_ = 0;          // the index of the next target to ping
  std::uint64_t check_sequence_ = 0;  // the sequence number of the check's first ping
  std::uint64_t round_sequence_ = 0;  // the sequence number of the round's first ping
  /// How many members responded in the first round, and how many only in a later round.
  std::size_t prompt_acks_ = 0, late_acks_ = 0;
  std::size_t control_pings_ = 0, control_acks_ = 0;
};

}  // namespace troupe::membership
