#include "wire/streaming/rebalancer.hpp"

#include <chrono>

namespace troupe::streaming {

void rebalancer::on_replica_added(attempt_id stream, identity replica, std::uint32_t replica_count,
                                  time_point now) {
  const auto earlier = moves_.find(stream.value);
  const bool is_leaving_replaced_connection = earlier != moves_.end() && !earlier->second.target;
  if (is_leaving_replaced_connection) return;
  if (window_ <= duration{0} || random_.below(replica_count) != 0) return;
  const auto delay = std::chrono::duration_cast<duration>(window_ * random_.uniform());
  moves_.insert_or_assign(stream.value, move{stream, replica, now + delay});
}

void rebalancer::on_connection_replaced(attempt_id stream, duration window, time_point now) {
  const auto delay = from_seconds(random_.uniform() * to_seconds(window));
  moves_.insert_or_assign(stream.value, move{stream, std::nullopt, now + delay});
}

std::vector<rebalancer::move> rebalancer::take_due(time_point now) {
  std::vector<move> due;
  for (const auto& [attempt, scheduled] : moves_)
    if (scheduled.due <= now) due.push_back(scheduled);
  for (const auto& scheduled : due) moves_.erase(scheduled.stream.value);
  return due;
}

}  // namespace troupe::streaming
