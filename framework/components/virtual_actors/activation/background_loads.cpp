#include "virtual_actors/activation/background_loads.hpp"

#include <algorithm>
#include <utility>

namespace troupe::virtual_actors {

namespace {

/// The reservations get a small part of the budget, because a turn and its commit make copies of the data.
constexpr std::size_t budget_divisor = 4;
constexpr std::size_t min_expected_bytes = 1 << 20;
constexpr duration review_interval = 5ms;
constexpr duration time_slice = 1s;

}  // namespace

activation_ptr background_loads::admit(time_point now) {
  const auto limit = runtime_.memory->limit() / budget_divisor / runtime_.group->size();
  while (!waiting_.empty() && reserved_bytes_ <= limit) {
    auto actor = waiting_.front().actor.lock();
    waiting_.pop_front();
    if (!actor || !actor->scheduling.is_listed) continue;
    actor->scheduling.reserved_at = now;
    working_.push_back({actor, now, expected_bytes_});
    reserved_bytes_ += expected_bytes_;
    return actor;
  }
  return nullptr;
}

void background_loads::review(time_point now) {
  if (now < next_review_) return;
  next_review_ = now + review_interval;
  std::vector<entry> continuing;
  reserved_bytes_ = 0;
  for (auto& reservation : working_) {
    if (!renew(reservation, now)) continue;
    reserved_bytes_ += reservation.reserved_bytes;
    continuing.push_back(std::move(reservation));
  }
  working_ = std::move(continuing);
}

bool background_loads::renew(entry& reservation, time_point now) {
  const auto actor = reservation.actor.lock();
  if (!actor || !actor->scheduling.is_listed) return false;
  auto& state = actor->scheduling;
  if (state.is_firing && actor->object() == nullptr && !reservation.is_measured) return true;
  table_.update(*actor, state.alarm);
  reservation.reserved_bytes = state.accounted_bytes + actor->pending_work().bytes;
  if (!std::exchange(reservation.is_measured, true))
    expected_bytes_ = std::max({reservation.reserved_bytes, expected_bytes_ / 2, min_expected_bytes});
  // Work that keeps coming must not block the queue. Only stored work can be resumed after `must_yield`.
  const bool is_working = state.is_firing || has_due_work(*actor, now) || actor->gate() != nullptr;
  const bool is_long_lived =
      state.turn_started - reservation.since >= time_slice && !actor->pending_work().is_resumable;
  if (is_working && !is_long_lived) return true;
  state.reserved_at = never;
  return false;
}

bool background_loads::must_yield(const activation& actor, time_point now) const {
  const auto& state = actor.scheduling;
  return std::max(state.reserved_at, waiting_since()) <= now - time_slice && !state.is_busy &&
         !state.is_firing && actor.pending_work().is_resumable &&
         (actor.messages_if_any() == nullptr || !actor.messages_if_any()->is_delivering());
}

}  // namespace troupe::virtual_actors
