// The gossip broadcast queue: a priority queue of membership updates, each with a retransmit limit. It
// corresponds to `TransmitLimitedQueue` in HashiCorp's memberlist.
//
// A packet holds only a few updates. The updates that have been sent least often go first, so that new
// information spreads before old information is repeated. Lower-priority updates start out as if they had
// already been sent a few times. A burst of suspicions and refutations therefore delays a change to a node's
// list of services, but cannot starve it. Ties go to the higher priority, then to the newer update.
//
// The queue holds one update per member; a newer update replaces the older one. An update is retired when it
// reaches its retransmit limit, by which time all members have it with high probability (SWIM, section 4.1).
// The most recently retired updates are kept for peers that turn out to have missed them.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <vector>

#include "membership/swim/message.hpp"

namespace troupe::membership {

/// Broadcast priorities, highest first. A false suspicion must be refuted before it expires, and a failure
/// matters more than a join. `incarnation` is for an update that only raises the incarnation number of an
/// alive member, such as the refutation of a suspicion that never reached this node.
enum class broadcast_priority : std::uint8_t { refutation, failure, join, registration, incarnation };

class dissemination {
 public:
  /// Creates an empty queue of updates to gossip. An update larger than `max_update_bytes` is queued without
  /// the member's service list, which receivers then fetch in a state exchange over TCP (sync). If the queue
  /// exceeds `max_entries`, the entry that would be sent last is dropped.
  dissemination(std::size_t max_update_bytes, std::size_t max_entries)
      : max_update_bytes_(max_update_bytes), max_entries_(max_entries) {}

  /// Queues `payload` to be sent `transmit_limit` times, replacing any update about the same member. The
  /// entry keeps the higher of the two priorities, because the replaced update has not finished spreading.
  void enqueue(update payload, broadcast_priority priority, int transmit_limit);

  /// Appends as many queued updates to `updates` as fit in `available_bytes` (measured by `size_bound`), and
  /// counts one transmission for each. Skips an update if `updates` already has one about the same member, or
  /// if it only reports that `receiver` is alive.
  void append_pending(std::size_t available_bytes, node_id receiver, std::vector<update>& updates);

  /// Appends updates that recently reached their retransmit limit ("retired"), newest first. Use it for a
  /// receiver whose member list hash differs from ours, because it may have missed them. Each such update can
  /// be sent up to its retransmit limit again.
  void append_retired(std::size_t available_bytes, node_id receiver, std::vector<update>& updates);

  void remove(node_id subject);
  void clear();
  bool contains(node_id subject) const { return entries_.contains(subject); }
  bool empty() const { return entries_.empty(); }
  /// Returns true if some queued update has been sent fewer than `count` times. A low-priority update counts
  /// as having been sent a few times from the start.
  bool has_count_below(int count) const { return !order_.empty() && order_.begin()->transmit_count < count; }
  /// The sum of the `size_bound` of the queued updates.
  std::size_t bytes() const { return bytes_; }
  std::size_t size() const { return entries_.size(); }
  std::uint64_t dropped() const { return dropped_; }

 private:
  struct rank {
    int transmit_count;  // times sent; starts above 0 for a low-priority update, so that it is sent later
    broadcast_priority priority;
    std::uint64_t age;  // a sequence number that counts down, so newer updates sort first
    node_id subject;
    friend auto operator<=>(const rank&, const rank&) = default;
  };
  struct entry {
    update payload;
    std::size_t bytes;
    int transmit_limit;
    int transmits_left;
    rank position;
  };

  static constexpr std::size_t max_retired = 16;

  std::size_t max_update_bytes_;
  std::size_t max_entries_;
  std::size_t bytes_ = 0;
  std::uint64_t dropped_ = 0;

  std::map<node_id, entry> entries_;
  std::set<rank> order_;
  std::deque<entry> retired_;  // updates no longer queued in `entries_`, newest first
  std::uint64_t next_age_ = ~std::uint64_t{0};
};

}  // namespace troupe::membership
