// The member list: a dense array of compact records, which also defines the probe order.
//
// A simulation holds N nodes with N members each, so a record is limited to one cache line. A member's
// attributes and its list of services (registration) are immutable, and shared with the updates and the other
// simulated nodes that refer to them.
//
// The array has three sections: live members already probed in this round, live members not yet probed, and
// departed (dead or left) members. `next_probe_target` swaps a random unprobed member to the front of its
// section, which is an incremental Fisher-Yates shuffle. Choosing a probe target, picking a random live or
// departed member, and handling a join or a death are therefore all O(1).
//
// Probing in shuffled rounds bounds the worst-case time to detect a failure, whereas independent random
// choices only bound the average (SWIM, section 4.3).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include <troupe/ids.hpp>
#include <troupe/random.hpp>
#include <troupe/time.hpp>

#include "membership/swim/message.hpp"
#include "membership/swim/precedence.hpp"

namespace troupe::membership {

/// The compact state of one member. The reporter of a suspicion and the round-trip time are stored
/// separately in `member_table`; `swim::find` returns the combined state.
struct member_record {
  identity id;
  std::shared_ptr<const membership::attributes> attributes;  // never null
  /// The member's services and zone; null until this node has received them.
  std::shared_ptr<const membership::registration> registration;
  time_point state_since{};  // when this node last changed `state` or started a new suspicion
  std::uint32_t incarnation = 0;
  membership::state state = membership::state::alive;
  membership::mode mode = membership::mode::joining;

  std::uint64_t registration_version() const { return registration ? registration->version : 0; }
};
static_assert(sizeof(member_record) == 64);

inline claim claim_of(const member_record& record) {
  return {record.id.epoch, record.incarnation, record.state};
}

class member_array {
 public:
  /// Returns null if `node` is unknown. Any non-const call invalidates the pointer.
  const member_record* find(node_id node) const {
    const auto index = position_of(node);
    return index == no_position ? nullptr : &records_[index];
  }
  member_record* find(node_id node) { return const_cast<member_record*>(std::as_const(*this).find(node)); }
  bool contains(node_id node) const { return position_of(node) != no_position; }
  std::size_t size() const { return records_.size(); }
  std::size_t live_count() const { return live_count_; }

  /// Iterates over live members first. The order is otherwise arbitrary, but deterministic.
  auto begin() const { return records_.begin(); }
  auto end() const { return records_.end(); }

  /// Adds a member. A live member gets a random position in the current probe round. REQUIRES: the member is
  /// not in the array.
  member_record& insert(member_record record, random_source& random);
  void erase(node_id node);
  /// Sets the member's state, and moves its record to the array's section for live or for departed members,
  /// as needed. REQUIRES: `node` is in the array.
  member_record& set_state(node_id node, state new_state, random_source& random);

  /// Returns the next member to probe, or null if no member other than `local_node` is live. Each live member
  /// is returned once per round, and each round has a new random order.
  const member_record* next_probe_target(node_id local_node, random_source& random);

  /// Returns up to `count` distinct, random live members whose record passes `filter`.
  std::vector<node_id> pick_live(std::size_t count, random_source& random, auto&& filter) const {
    std::vector<node_id> picked;
    if (live_count_ == 0 || count == 0) return picked;
    const auto size = static_cast<std::uint32_t>(live_count_);
    const auto consider = [&](const member_record& record) {
      if (filter(record) && std::find(picked.begin(), picked.end(), record.id.node) == picked.end())
        picked.push_back(record.id.node);
    };
    // Draw members at random. In a large cluster, the same member is rarely drawn twice. In a small one, fall
    // back to a scan if the draws find too few members.
    for (std::size_t draw = 0; draw < 3 * count && picked.size() < count; ++draw)
      consider(records_[random.below(size)]);
    if (picked.size() == count || live_count_ > max_scan_size) return picked;
    const auto first_index = random.below(size);
    for (std::uint32_t step = 0; step < size && picked.size() < count; ++step)
      consider(records_[(first_index + step) % size]);
    return picked;
  }

  /// Returns the members that are dead or have left.
  std::span<const member_record> departed() const { return std::span(records_).subspan(live_count_); }

 private:
  static constexpr std::uint32_t no_position = ~std::uint32_t{0};
  static constexpr std::size_t max_scan_size = 64;

  struct hash_slot {
    std::uint32_t position = no_position;
    std::uint32_t tag = 0;  // the low bits of the node's hash; avoids loading the record on a mismatch
  };

  std::uint32_t position_of(node_id node) const;
  std::size_t slot_of(node_id node) const;
  void swap(std::uint32_t first, std::uint32_t second);
  std::uint32_t move_to_live(std::uint32_t index, random_source& random);
  std::uint32_t move_to_departed(std::uint32_t index);
  void grow_index_if_needed();

  std::vector<member_record> records_;
  std::uint32_t live_count_ = 0;    // `records_[0, live_count_)` are live
  std::uint32_t probed_count_ = 0;  // `records_[0, probed_count_)` were probed in this round
  // A hash index from node id to position in `records_`. It uses open addressing with linear probing and
  // backward-shift deletion, and is at most three quarters full.
  std::vector<hash_slot> slots_;
};

}  // namespace troupe::membership
