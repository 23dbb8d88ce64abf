#include <algorithm>

#include "router/router_attempts.hpp"

namespace troupe::router {

std::vector<attempt_id> router_attempts::attempts_on(node_id node) const {
  auto attempts = core_.attempts_on(node);
  streams_.list_attempts(node, attempts);
  return attempts;
}

bool router_attempts::is_in_flight(attempt_id attempt, node_id node) const {
  return core_.is_in_flight(attempt, node) || streams_.is_open(attempt, node);
}

void router_attempts::on_link_replaced(const std::set<attempt_id>& attempts, duration time_left,
                                       time_point now) {
  constexpr duration window_max = 30s;
  for (const auto attempt : attempts) streams_.migrate(attempt, std::min(time_left / 2, window_max), now);
}

void router_attempts::on_attempts_lost(node_id node, const std::set<attempt_id>& attempts,
                                       const std::string& why, time_point now) {
  for (const auto attempt : attempts) core_.lose_attempt(attempt, node, why, now, actions_);
  settle_();
  for (const auto attempt : attempts) streams_.lose(attempt, node, why, now);
}

}  // namespace troupe::router
