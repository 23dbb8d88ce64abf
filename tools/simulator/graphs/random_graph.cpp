#include "random_graph.hpp"

#include <algorithm>
#include <cmath>
#include <mutex>

#include <troupe/base/random.hpp>

#include "../parallel.hpp"
#include "world.hpp"

namespace troupe::simulator {

namespace {

constexpr double recovery_limit_s = 2;
constexpr double min_graph_capacity = 400;  // requests per second

void add_steps(graph_scenario& graph, std::uint32_t caller, random_source& random) {
  const auto count = static_cast<std::uint32_t>(graph.services.size());
  // Fan-out multiplies along a call chain, so keep it small at each service.
  for (std::uint32_t steps = random.below(3); steps > 0; --steps) {
    auto& callees = graph.services[caller].steps.emplace_back();
    for (std::uint32_t calls = 1 + random.below(2); calls > 0; --calls)
      callees.push_back(caller + 1 + random.below(std::min(count - caller - 1, 4u)));
  }
}

}  // namespace

graph_scenario random_graph(std::uint64_t seed) {
  random_source random(seed);
  graph_scenario graph;
  graph.file = "random " + std::to_string(seed);
  const auto count = 3 + random.below(13);
  for (std::uint32_t i = 0; i < count; ++i)
    graph.services.push_back({.name = std::to_string(i),
                              .replicas = 1 + random.below(5),
                              .workers = 1 + random.below(3),
                              .work = from_seconds(2e-4 * std::pow(25., random.uniform())),
                              .tail_factor = random.below(3) == 0 ? 10. : 1.});
  for (std::uint32_t i = 0; i + 1 < count; ++i) add_steps(graph, i, random);
  graph.entries.push_back({.service = 0});
  if (random.below(2) == 0) graph.entries.push_back({.service = 1, .share = random.between(.2, 2)});
  auto& surging = graph.entries[random.below(static_cast<std::uint32_t>(graph.entries.size()))];
  surging.surge = random.between(2, 10);
  surging.surge_from = 4s;
  surging.surge_until = 7s;
  // Raise the capacity of a slow graph by shortening its service times, because a success rate measured over
  // a few requests per second is too noisy.
  if (const double speedup = min_graph_capacity / graph.capacity(); speedup > 1)
    for (auto& service : graph.services) service.work = from_seconds(to_seconds(service.work) / speedup);
  graph.load = random.between(.6, .85);
  graph.deadline = from_seconds(random.between(.2, 1));
  graph.run_duration = 12s;
  graph.warm_up = 2s;
  return graph;
}

random_graphs_result run_random_graphs(std::uint64_t first_seed, std::uint64_t count, unsigned threads,
                                       const graph_policy& policy) {
  random_graphs_result summary{.runs = count};
  std::mutex mutex;
  for_each_in_parallel(count, threads, [&](std::size_t index) {
    const auto seed = first_seed + index;
    const auto graph = random_graph(seed);
    const auto recovery_s = graph_world(graph, policy, seed).run().recovery_s;
    const std::lock_guard lock(mutex);
    summary.max_recovery_s = std::max(summary.max_recovery_s, recovery_s);
    if (recovery_s <= recovery_limit_s) return;
    if (summary.failures++ == 0 || seed < summary.first_failed_seed) summary.first_failed_seed = seed;
  });
  return summary;
}

}  // namespace troupe::simulator
