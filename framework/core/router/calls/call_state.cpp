#include "router/calls/call_state.hpp"

namespace troupe::router {

std::uint32_t call_state::counted_attempts() const {
  std::uint32_t count = 0;
  for (std::size_t i = 0; i < records.size(); ++i) count += counts_against_limit(i) ? 1 : 0;
  return count;
}

std::uint32_t call_state::lost_attempts() const {
  std::uint32_t count = 0;
  for (std::size_t i = 0; i < records.size(); ++i)
    count += !states[i].in_flight && !states[i].exempt && records[i].outcome == rpc::attempt_outcome::lost &&
             records[i].code == code::unavailable;
  return count;
}

std::size_t call_state::open_attempt(const balancing::picked_replica& picked, node_id node, time_point now) {
  // Attempt numbers have only four bits, but attempts that do not count against `max_attempts` may repeat
  // until the call's deadline. Once there are too many of those, overwrite the last one and reuse its number.
  if (!records.empty() && !counts_against_limit(records.size() - 1) &&
      records.size() - counted_attempts() >= retry::max_uncounted_attempts) {
    // The history must still show that the call may have been executed, so a lost attempt replaces an earlier
    // one instead.
    if (records.back().outcome == rpc::attempt_outcome::lost) {
      auto earlier = records.size() - 2;
      while (counts_against_limit(earlier)) --earlier;
      records[earlier] = std::move(records.back());
      states[earlier] = states.back();
    }
    records.pop_back();
    states.pop_back();
  }
  TROUPE_INVARIANT(records.size() < max_recorded_attempts);
  attempt_record& record = records.emplace_back();
  record.node = node;
  record.score = picked.score;
  record.started = record.ended = now;
  // Until an outcome is reported, assume that the attempt may have been executed.
  record.outcome = rpc::attempt_outcome::lost;
  states.push_back({.picked = picked, .in_flight = true, .terms = {}});
  ++attempts_in_flight;
  return records.size() - 1;
}

}  // namespace troupe::router
