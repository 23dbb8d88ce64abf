#include "balancing/policies/least_request.hpp"

namespace troupe::balancing {

std::unique_ptr<policy> make_least_request() { return std::make_unique<least_request>(); }

pick_result least_request::pick(const candidates& replicas, const pick_args&, random_source& random) {
  const std::uint32_t count = replicas.size();
  if (count == 1) return {replicas[0]};
  const std::uint32_t first = random.below(count);
  const std::uint32_t second = random.below(count - 1);
  const replica_index a = replicas[first];
  const replica_index b = replicas[second + (second >= first ? 1 : 0)];
  if (replicas.needs_trial(a)) return {a};
  if (replicas.needs_trial(b)) return {b};
  const bool first_is_deprioritized = replicas.is_deprioritized(a);
  if (first_is_deprioritized != replicas.is_deprioritized(b)) return {first_is_deprioritized ? b : a};
  return {replicas.local_in_flight(a) <= replicas.local_in_flight(b) ? a : b};
}

}  // namespace troupe::balancing
