#include "router/calls/call_slab.hpp"

namespace troupe::router {

call_slab::call_slab(std::uint32_t max_calls, std::size_t router_index)
    : max_calls_(max_calls), router_index_(router_index) {
  calls_.emplace_back();
}

void call_slab::reset_slot(std::uint32_t slot) {
  call_state& call = calls_[slot];
  const std::uint64_t previous = call.id.value >> generation_shift;
  const std::uint64_t generation = previous < max_generation ? previous + 1 : 1;
  call.id = {generation << generation_shift | router_index_ << slot_bits | slot};
  call.wake_at = never;
  call.attempts_in_flight = 0;
  call.retries = {};
  call.redirected = false;
  call.has_stalled = false;
  call.hedge = call_state::hedge::none;
  call.advice = rpc::retry_advice::may_retry;
  call.unknown_outcomes = 0;
  call.records.clear();
  call.states.clear();
}

call_state* call_slab::acquire() {
  std::uint32_t slot = 0;
  if (!free_slots_.empty()) {
    slot = free_slots_.back();
    free_slots_.pop_back();
  } else if (calls_.size() < max_calls_) {
    slot = size();
    calls_.emplace_back();
    free_slots_.reserve(calls_.capacity());
  } else {
    return nullptr;
  }
  reset_slot(slot);
  ++live_count_;
  calls_[slot].phase = phase::parked;
  return &calls_[slot];
}

call_state& call_slab::acquire_overflow_slot() {
  reset_slot(0);
  return calls_[0];
}

void call_slab::release(call_state& call) {
  TROUPE_INVARIANT(call.phase != phase::ended && call.attempts_in_flight == 0);
  call.phase = phase::ended;
  --live_count_;
  free_slots_.push_back(slot_of(call.id));
}

}  // namespace troupe::router
