// Tests overload control in graphs of services that call each other.
#include "simulation/call_graph.hpp"

#include <algorithm>
#include <cmath>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/random.hpp>

namespace troupe::call_graph {

namespace {

/// Returns the medians of the goodput and of the wasted work over three seeds.
measurements median_of_three_runs(const scenario& graph) {
  std::vector runs{run_scenario(graph, 1), run_scenario(graph, 2), run_scenario(graph, 3)};
  const auto median = [&](double measurements::*metric) {
    std::ranges::sort(runs, {}, metric);
    return runs[1].*metric;
  };
  return {.goodput = median(&measurements::goodput), .wasted_work = median(&measurements::wasted_work)};
}

std::vector<service_spec> random_services(random_source& random) {
  const std::uint32_t count = 3 + random.below(13);
  std::vector<service_spec> services;
  for (std::uint32_t i = 0; i < count; ++i)
    services.push_back({.name = "service" + std::to_string(i),
                        .replicas = 1 + random.below(5),
                        .work = from_seconds(2e-4 * std::pow(25., random.uniform())),
                        .tail_factor = random.below(3) == 0 ? 10. : 1.});
  // Fan-out multiplies along a call chain, so keep it small at each service.
  for (std::uint32_t caller = 0; caller + 1 < count; ++caller)
    for (std::uint32_t steps = random.below(3); steps > 0; --steps) {
      auto& callees = services[caller].steps.emplace_back();
      for (std::uint32_t calls = 1 + random.below(2); calls > 0; --calls)
        callees.push_back(services[caller + 1 + random.below(std::min(count - caller - 1, 4u))].name);
    }
  return services;
}

scenario random_graph_with_surge(std::uint64_t seed) {
  random_source random(seed);
  scenario graph{.services = random_services(random),
                 .entries = {{"service0"}},
                 .load = random.between(.6, .85),
                 .timeout = from_seconds(random.between(.2, 1)),
                 .measured = {2s, 12s},
                 .surge = {4s, 7s}};
  if (random.below(2) == 0) graph.entries.push_back({"service1", random.between(.2, 2)});
  auto& surging = random.below(2) == 0 ? graph.entries.front() : graph.entries.back();
  surging.surge_factor = random.between(2, 10);
  // With fewer requests per second, the success rate is too noisy. With more, the test is slow.
  const double speedup = std::clamp(graph.capacity(), 400., 1000.) / graph.capacity();
  for (auto& spec : graph.services) spec.work = from_seconds(to_seconds(spec.work) / speedup);
  return graph;
}

/// Returns a chain of three services in which each calls the next twice.
scenario doubling_chain() {
  return {.services = {{"front", {{"middle"}, {"middle"}}},
                       {.name = "middle", .steps = {{"last"}, {"last"}}, .work = 500us},
                       {"last"}},
          .entries = {{"front"}}};
}

/// Returns the topology of DeathStarBench's social network (Gan et al., ASPLOS 2019).
scenario social_network() {
  return {.services = {{.name = "compose",
                        .steps = {{"text", "media", "user"}, {"storage", "home"}},
                        .work = 2ms},
                       {"read", {{"home"}, {"storage"}}},
                       {"text", {step{"mentions", "urls"}}},
                       {"home", {{"graph"}}},
                       {.name = "media", .work = 500us},
                       {.name = "user", .work = 500us},
                       {"mentions", {{"graph"}}},
                       {.name = "urls", .work = 500us},
                       {"graph"},
                       {.name = "storage", .work = 2ms, .tail_factor = 10}},
          .entries = {{"compose", .3}, {"read", .7}}};
}

/// Returns a hand-made graph of 46 services that matches these statistics of Alibaba's microservices:
/// - 13% of services are entry points, 48% are intermediate, and 39% are leaves (Winchester et al., arXiv
///   2504.13141v2, table 1).
/// - Call graphs are mostly trees, and about 10% have more than 40 services. About 5% of services are used by
///   over 90% of entry points (Luo et al., TPDS 2022, as summarized at datawine.github.io).
/// - The call depth is 2 to 6, a service calls 1 to 10 others, and 16% of calls are repeated calls
///   (Luo et al. and Du et al., arXiv 2412.19083, as summarized at github.com/andrewh/motel).
///
/// The order of the calls, the replica counts and the service times have no published source.
std::vector<service_spec> alibaba_services() {
  std::vector<service_spec> services = {
      // Entry points, named after their call depth. The last one uses 41 services.
      {"two", {{"cache"}, {"store"}}},
      {"three", {{"cache"}, {"h1", "g1"}}},
      {"three_wide", {{"f1", "e1", "d2", "c2", "b3"}}},
      {"four", {{"d"}, {"cache"}}},
      {"five", {{"b"}, {"c"}}},
      {"six", {{"cache"}, {"a", "b", "c", "d", "e", "f", "g", "h"}, {"store"}}},
      // Intermediate services.
      {"a", {{"cache"}, {"a1"}}},
      {"a1", {{"a2"}, {"a1_data"}}},
      {"a2", {{"a3"}, {"a3"}}},
      {"a3", {{"a3_data"}, {"store"}}},
      {"b", {step{"b1", "b3"}}},
      {"b1", {{"b2"}, {"b1_data"}}},
      {"b2", {{"cache"}, {"cache"}, {"b2_data"}}},
      {"b3", {{"b3_data"}}},
      {"c", {step{"c1", "c2"}}},
      {"c1", {{"c1_data"}, {"c1_data"}}},
      {"c2", {{"cache"}, {"c2_data"}}},
      {"d", {{"d1"}, {"d2"}}},
      {"d1", {{"d1_data", "d1_data"}, {"store"}}},
      {"d2", {{"d2_data"}}},
      {"e", {{"e1"}, {"e_data"}}},
      {"e1", {{"cache"}, {"cache"}, {"e1_data"}}},
      {"f", {{"f1", "f1"}, {"f_data"}}},
      {"f1", {{"f1_data"}, {"f1_data"}}},
      {"g", {{"g1"}, {"g1"}, {"g_data"}}},
      {"g1", {{"g1_data"}, {"store"}}},
      {"h", {step{"h1", "h1"}}},
      {"h1", {{"h1_data"}, {"h1_data"}}},
      // The two leaves that many services share.
      {"cache"},
      {.name = "store", .tail_factor = 10},
  };
  for (const std::string owner :
       {"a1", "a3", "b1", "b2", "b3", "c1", "c2", "d1", "d2", "e1", "e", "f1", "f", "g1", "g", "h1"})
    services.push_back({owner + "_data"});
  return services;
}

}  // namespace

TEST_CASE("a chain at three times its capacity wastes little work") {
  const scenario chain{.services = {{"front", {{"last"}, {"last"}, {"last"}}}, {"last"}},
                       .entries = {{"front"}},
                       .load = 3,
                       .measured = {3s, 8s}};
  CHECK(chain.capacity() == doctest::Approx(4000. / 3));
  const auto results = median_of_three_runs(chain);
  CHECK(results.goodput > .9);
  CHECK(results.wasted_work < .2);
}

TEST_CASE("goodput in overloaded call graphs is at least 85%") {
  const auto mean_goodput = [](scenario graph, double load, unsigned seeds = 1) {
    graph.load = load;
    graph.measured = {2s, 6s};
    double total = 0;
    for (unsigned seed = 1; seed <= seeds; ++seed) total += run_scenario(graph, seed).goodput;
    return total / seeds;
  };
  CHECK(mean_goodput(social_network(), 1.5) >= .85);
  CHECK(mean_goodput(social_network(), 3) >= .85);
  CHECK(mean_goodput(social_network(), 10) >= .85);
  const scenario fan_out{.services = {{"front", {{"last", "last", "last", "last"}}}, {"last"}},
                         .entries = {{"front"}}};
  CHECK(mean_goodput(fan_out, 1.5) >= .85);
  CHECK(mean_goodput(fan_out, 3) >= .85);
  CHECK(mean_goodput(doubling_chain(), 1.5) >= .85);
  CHECK(mean_goodput(doubling_chain(), 3) >= .85);
  // The rest of the capacity goes to user requests whose priority is so
  // close to the cutoff that one replica admits a call and another sheds the next.
  CHECK(mean_goodput(doubling_chain(), 10, 8) >= .85);
}

TEST_CASE("random graphs recover within a second after a surge, unless a backlog remains") {
  // If a surge ends during a retest, a patient queue keeps its backlog, and may have to shed it once more.
  int slow_recoveries = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    const double seconds = run_scenario(random_graph_with_surge(seed), seed).recovery_seconds;
    CHECK(seconds < 3);
    slow_recoveries += seconds >= 1;
  }
  CHECK(slow_recoveries <= 1);
}

TEST_CASE("priority shedding does not starve the largest requests in Alibaba's call graphs") {
  const scenario graph{
      .services = alibaba_services(),
      .entries =
          {{"two", .18}, {"three", .18}, {"three_wide", .18}, {"four", .18}, {"five", .18}, {"six", .1}},
      .load = 3,
      .measured = {4s, 6s}};
  const auto results = run_scenario(graph, 1);
  CHECK(results.goodput > .95);
  CHECK(results.lowest_entry_success_rate > .1);
}

}  // namespace troupe::call_graph
