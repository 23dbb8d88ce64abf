#include "router/core/call_state.hpp"

namespace troupe::router {

std::uint32_t call_state::reached() const {
  std::uint32_t sum = 0;
  for (std::size_t i = 0; i < records.size(); ++i) sum += counts(i) ? 1 : 0;
  return sum;
}

std::uint32_t call_state::lost() const {
  std::uint32_t sum = 0;
  for (std::size_t i = 0; i < records.size(); ++i)
    sum += !states[i].under_way && records[i].outcome == retry::attempt_outcome::lost &&
           records[i].code == code::unavailable;
  return sum;
}

std::size_t call_state::open(const balancing::picked_replica& picked, node_id node, time_point now) {
  // So a call may go on trying until its deadline with four bits of attempt number.
  if (!records.empty() && !counts(records.size() - 1) &&
      records.size() - reached() >= uncounted_recorded_max) {
    records.pop_back();
    states.pop_back();
  }
  TROUPE_INVARIANT(records.size() < attempts_recorded_max);
  attempt_record& record = records.emplace_back();
  record.node = node;
  record.score = picked.score;
  record.started = record.ended = now;
  // Until something better is known, it may have been executed.
  record.outcome = retry::attempt_outcome::lost;
  states.push_back({picked, true, {}});
  marks |= mark_of(node);
  ++outstanding;
  return records.size() - 1;
}

}  // namespace troupe::router
