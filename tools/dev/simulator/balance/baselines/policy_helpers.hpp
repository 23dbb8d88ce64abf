// Building blocks shared by the baseline policies: in-flight counting, random sampling and minimum selection.
//
// Ties are broken with the router's own random generator, never by server order. Otherwise all routers would
// start by sending to the same server.
#pragma once

#include <cstdint>
#include <limits>
#include <span>
#include <vector>

#include "../policy.hpp"

namespace troupe::simulator {

/// Base class for policies that track how many requests this router has in flight at each server.
class counting_policy : public policy {
 public:
  counting_policy(const policy_context& context, std::uint64_t seed)
      : random_(seed), in_flight_(context.servers, 0) {}

  server_index choose(const pick_request& request, time_point now) final {
    const auto chosen = pick(request, now);
    ++in_flight_[chosen];
    return chosen;
  }
  void on_attempt_finished(const attempt_result& result, time_point now) final {
    --in_flight_[result.server];
    record_result(result, now);
  }

 protected:
  /// Picks a server on behalf of `choose`. `in_flight` does not count the new request yet.
  virtual server_index pick(const pick_request& request, time_point now) = 0;
  /// Lets the subclass learn from a finished attempt. `in_flight` no longer counts that attempt.
  virtual void record_result(const attempt_result& result, time_point now) { (void)result, (void)now; }

  std::uint32_t in_flight(server_index server) const { return in_flight_[server]; }

  random_source random_;

 private:
  std::vector<std::uint32_t> in_flight_;
};

/// Returns the server with the lowest `cost(server)`, breaking ties uniformly at random. REQUIRES:
/// `candidates` is not empty.
template <class Cost>
server_index pick_min(std::span<const server_index> candidates, random_source& random, Cost&& cost) {
  auto chosen = candidates.front();
  double lowest = std::numeric_limits<double>::infinity();
  std::uint32_t ties = 0;
  for (const auto server : candidates) {
    const double server_cost = cost(server);
    if (server_cost < lowest) {
      lowest = server_cost;
      chosen = server;
      ties = 1;
    } else if (server_cost == lowest && random.below(++ties) == 0) {
      chosen = server;
    }
  }
  return chosen;
}

inline server_index pick_random(std::span<const server_index> candidates, random_source& random) {
  return candidates[random.below(static_cast<std::uint32_t>(candidates.size()))];
}

struct two_choices {
  server_index first = 0, second = 0;  // equal only if there is a single candidate
};

inline two_choices pick_two(std::span<const server_index> candidates, random_source& random) {
  const auto size = static_cast<std::uint32_t>(candidates.size());
  if (size == 1) return {candidates[0], candidates[0]};
  const auto first = random.below(size);
  auto second = random.below(size - 1);
  if (second >= first) ++second;
  return {candidates[first], candidates[second]};
}

/// Appends `count` distinct random candidates to `out`, or all candidates if there are no more than `count`.
/// Uses rejection sampling, which is slow if `count` is just below the number of candidates.
inline void sample_servers(std::span<const server_index> candidates, std::size_t count, random_source& random,
                           std::vector<server_index>& out) {
  if (count >= candidates.size()) {
    out.insert(out.end(), candidates.begin(), candidates.end());
    return;
  }
  const auto start = out.size();
  while (out.size() - start < count) {
    const auto drawn = pick_random(candidates, random);
    bool is_new = true;
    for (auto i = start; i < out.size(); ++i) is_new = is_new && out[i] != drawn;
    if (is_new) out.push_back(drawn);
  }
}

}  // namespace troupe::simulator
