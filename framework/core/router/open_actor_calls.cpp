#include "router/open_actor_calls.hpp"

#include <algorithm>

#include "base/rpc/attempt_outcome.hpp"

namespace troupe::router {

namespace {

bool is_settled(std::span<const attempt_record> attempts) {
  return std::ranges::count(attempts, rpc::attempt_outcome::lost, &attempt_record::outcome) == 0 &&
         std::ranges::count(attempts, rpc::attempt_outcome::responded, &attempt_record::outcome) <= 1;
}

}  // namespace

std::uint64_t open_actor_calls::begin(std::uint64_t key) {
  // A call that takes far longer than the others must not keep their results from being acknowledged.
  constexpr std::size_t min_lag = 256, lag_per_open_call = 8;
  const auto max_lag = min_lag + lag_per_open_call * open_.size();
  while (!open_in_range_.empty() && last_sequence_ - *open_in_range_.begin() > max_lag)
    skip(*open_in_range_.begin());
  open_.emplace(key, ++last_sequence_);
  open_in_range_.insert(open_in_range_.end(), last_sequence_);
  return last_sequence_;
}

void open_actor_calls::end(std::uint64_t key, std::uint64_t sequence,
                           std::span<const attempt_record> attempts, time_point deadline) {
  open_.erase({key, sequence});
  open_in_range_.erase(sequence);
  if (is_settled(attempts)) return;
  skip(sequence);
  late_attempts_until_.resize(loss_slots);
  auto& until = late_attempts_until_[key % loss_slots];
  until = std::max(until, deadline + rpc::max_lateness);
}

rpc::acknowledgment open_actor_calls::acknowledge(std::uint64_t key, time_point now) const {
  return {.oldest_open = open_.lower_bound({key, 0})->second,
          .settled = {first_in_range_, open_in_range_.empty() ? last_sequence_ + 1 : *open_in_range_.begin()},
          .follows_loss = !late_attempts_until_.empty() && now < late_attempts_until_[key % loss_slots]};
}

void open_actor_calls::skip(std::uint64_t sequence) {
  first_in_range_ = std::max(first_in_range_, sequence + 1);
  open_in_range_.erase(open_in_range_.begin(), open_in_range_.lower_bound(first_in_range_));
}

}  // namespace troupe::router
