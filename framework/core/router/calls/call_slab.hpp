// A slab allocator for the state of outgoing calls. Slots are reused, so a call normally allocates no memory.
// Looking up a call by ID is O(1), and the generation in the ID detects a call that has already ended:
//
//   call_id = generation << 24 | router index << 18 | slot
//
// The generation wraps around after 36 bits, because an attempt ID holds only 60 bits of its call ID.
#pragma once

#include <cstdint>
#include <vector>

#include "router/calls/call_state.hpp"

namespace troupe::router {

class call_slab {
 public:
  static constexpr std::size_t max_routers = 64;

  /// Creates a slab that holds up to `max_calls - 1` calls. The remaining entry, slot 0, is reserved for
  /// calls that are rejected because the slab is full.
  explicit call_slab(std::uint32_t max_calls, std::size_t router_index = 0);

  /// Allocates the state for a new call, initially `parked` (waiting for a replica). Returns null if the slab
  /// is full.
  call_state* acquire();
  /// Returns the reserved slot 0 with a new call ID, for a call that is rejected because the slab is full.
  call_state& acquire_overflow_slot();
  /// Marks the call as ended and frees its slot. REQUIRES: the call has not ended and has no attempt in
  /// flight.
  void release(call_state& call);

  /// Returns null if the call has ended.
  call_state* find(call_id id) {
    const std::uint32_t slot = slot_of(id);
    const bool is_match = slot < calls_.size() && calls_[slot].id == id;
    return is_match && calls_[slot].phase != phase::ended ? &calls_[slot] : nullptr;
  }
  /// Like `find`, but also returns a call that has ended, until its slot is reused.
  const call_state* find_including_ended(call_id id) const {
    const std::uint32_t slot = slot_of(id);
    return slot < calls_.size() && calls_[slot].id == id ? &calls_[slot] : nullptr;
  }
  call_state& at(std::uint32_t slot) { return calls_[slot]; }
  const call_state& at(std::uint32_t slot) const { return calls_[slot]; }

  /// The number of call slots allocated so far, including the reserved slot 0. A scan over all calls must
  /// cover the indices below this number.
  std::uint32_t size() const { return static_cast<std::uint32_t>(calls_.size()); }
  std::uint32_t live_count() const { return live_count_; }

  static std::uint32_t slot_of(call_id id) { return static_cast<std::uint32_t>(id.value & slot_mask); }
  static std::size_t router_of(call_id id) { return (id.value >> slot_bits) % max_routers; }

 private:
  static constexpr unsigned slot_bits = 18;
  static constexpr unsigned generation_shift = 24;
  static constexpr std::uint64_t max_generation = (std::uint64_t{1} << 36) - 1;
  static constexpr std::uint64_t slot_mask = (std::uint64_t{1} << slot_bits) - 1;

  /// Also increments the generation in the call ID, so that old IDs no longer match.
  void reset_slot(std::uint32_t slot);

  std::uint32_t max_calls_;
  std::uint64_t router_index_;
  std::uint32_t live_count_ = 0;
  std::vector<call_state> calls_;
  std::vector<std::uint32_t> free_slots_;
};

}  // namespace troupe::router
