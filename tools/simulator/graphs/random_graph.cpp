#include "random_graph.hpp"

#include <algorithm>
#include <cmath>
#include <mutex>

#include <troupe/base/random.hpp>

#include "../parallel.hpp"
#include "world.hpp"

namespace troupe::simulator {

namespace {

constexpr double normal_within_s = 2;
constexpr double requests_min = 400;  // a second

void add_steps(graph_scenario& to, std::uint32_t from, random_source& random) {
  const auto count = static_cast<std::uint32_t>(to.services.size());
  // Calls of calls multiply: a few each are many at the end.
  for (std::uint32_t steps = random.below(3); steps > 0; --steps) {
    auto& asked = to.services[from].steps.emplace_back();
    for (std::uint32_t calls = 1 + random.below(2); calls > 0; --calls)
      asked.push_back(from + 1 + random.below(std::min(count - from - 1, 4u)));
  }
}

}  // namespace

graph_scenario random_graph(std::uint64_t seed) {
  random_source random(seed);
  graph_scenario made;
  made.file = "random " + std::to_string(seed);
  const auto count = 3 + random.below(13);
  for (std::uint32_t i = 0; i < count; ++i)
    made.services.push_back({.name = std::to_string(i),
                             .replicas = 1 + random.below(5),
                             .workers = 1 + random.below(3),
                             .work = from_seconds(2e-4 * std::pow(25., random.uniform())),
                             .longer = random.below(3) == 0 ? 10. : 1.});
  for (std::uint32_t i = 0; i + 1 < count; ++i) add_steps(made, i, random);
  made.entries.push_back({.service = 0});
  if (random.below(2) == 0) made.entries.push_back({.service = 1, .share = random.between(.2, 2)});
  auto& surging = made.entries[random.below(static_cast<std::uint32_t>(made.entries.size()))];
  surging.surge = random.between(2, 10);
  surging.surge_from = 4s;
  surging.surge_until = 7s;
  // Of few requests a second says nothing.
  if (const double slow = requests_min / made.capacity(); slow > 1)
    for (auto& each : made.services) each.work = from_seconds(to_seconds(each.work) / slow);
  made.load = random.between(.6, .85);
  made.deadline = from_seconds(random.between(.2, 1));
  made.lasts = 12s;
  made.warm_up = 2s;
  return made;
}

graphs_that_stayed run_random_graphs(std::uint64_t first_seed, std::uint64_t count, unsigned threads,
                                     const graph_policy& who) {
  graphs_that_stayed told{.runs = count};
  std::mutex mutex;
  for_each_in_parallel(count, threads, [&](std::size_t at) {
    const auto seed = first_seed + at;
    const auto graph = random_graph(seed);
    const auto took = graph_world(graph, who, seed).run().recovery_s;
    const std::lock_guard lock(mutex);
    told.longest_s = std::max(told.longest_s, took);
    if (took <= normal_within_s) return;
    if (told.stayed++ == 0 || seed < told.first_seed) told.first_seed = seed;
  });
  return told;
}

}  // namespace troupe::simulator
