#include "balancing/policies/prequal.hpp"

#include <algorithm>
#include <span>

namespace troupe::balancing {

namespace {

// A replica is "hot" (to be avoided) if its number of requests in flight exceeds this quantile of the sampled
// replicas. The value is 2^-0.25.
constexpr double hot_quantile = 0.8408964152537145;

}  // namespace

std::unique_ptr<policy> make_prequal() { return std::make_unique<prequal>(); }

pick_result prequal::pick(const candidates& replicas, const pick_args& args, random_source& random) {
  // Fill the pool using Floyd's algorithm for sampling without replacement.
  const std::uint32_t count = replicas.size();
  const std::uint32_t pool_size = std::min(count, max_pool_size);
  std::array<double, max_pool_size> in_flight{};
  std::uint32_t sampled = 0;
  const auto pool_end = [&] { return pool_.begin() + sampled; };
  for (std::uint32_t last = count - pool_size; last < count; ++last) {
    replica_index i = replicas[random.below(last + 1)];
    if (std::find(pool_.begin(), pool_end(), i) != pool_end()) i = replicas[last];
    if (replicas.needs_trial(i)) return {i};
    in_flight[sampled] = replicas.load(i);
    pool_[sampled++] = i;
  }
  std::array<double, max_pool_size> sorted = in_flight;
  const auto quantile = sorted.begin() + static_cast<std::ptrdiff_t>(hot_quantile * (sampled - 1));
  std::nth_element(sorted.begin(), quantile, sorted.begin() + sampled);
  std::uint32_t cold_count = 0;
  for (std::uint32_t k = 0; k < sampled; ++k)
    if (in_flight[k] <= *quantile) pool_[cold_count++] = pool_[k];
  return cold_policy_.pick(replicas.subset(std::span(pool_).first(cold_count)), args, random);
}

}  // namespace troupe::balancing
