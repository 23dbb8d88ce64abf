// Counts the costs that could grow with callers, subscribers and replicas, in a simulation. Prints one line
// with a name and a figure for each.
#include <cstddef>
#include <cstdint>
#include <iostream>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

#include <troupe/testing/virtual_actors.hpp>
#include <troupe/topic.hpp>
#include <troupe/troupe.hpp>

#include "shapes.troupe.hpp"

namespace {

using namespace std::chrono_literals;
using troupe::testing::simulation;

class counter final : public budget::CounterService {
 public:
  troupe::task<std::uint64_t> add(troupe::context&) override { co_return ++state_.edit()->sum; }
};

class catalog final : public budget::CatalogService {
 public:
  troupe::task<budget::Page> exchange(troupe::context&, budget::Page page) override { co_return page; }
};

std::string run_traced(const simulation::test& scenario) {
  auto record = simulation::run_once({.is_traced = true}, scenario);
  if (record.failure) throw std::runtime_error(*record.failure);
  return std::move(record.trace);
}

/// Returns the writes of `node` to its connections for one more round of `scenario`.
double count_writes(const std::string& node, void (*scenario)(simulation&, int rounds)) {
  constexpr int rounds = 10;
  const auto count = [&](int length) {
    std::istringstream trace(run_traced([&](simulation& sim) { scenario(sim, length); }));
    int writes = 0;
    for (std::string step, time, source, action, rest;
         trace >> step >> time >> source >> action && std::getline(trace, rest);)
      writes += source == node && action == "writes" ? 1 : 0;
    return writes;
  };
  return static_cast<double>(count(2 * rounds) - count(rounds)) / rounds;
}

/// Each round is one message.
void publish_to_1000(simulation& sim, int rounds) {
  sim.add("host", 1, [store = store_of(sim)](troupe::node& host) { troupe::host_topics(host, store); });
  const troupe::topic<std::string> news(sim, "news");
  std::vector<troupe::subscription<std::string>> subscriptions;
  while (subscriptions.size() < 1000) subscriptions.push_back(news.subscribe().wait());
  for (int round = 0; round < rounds; ++round) {
    news.publish(std::string(100, 'x')).wait();
    for (auto& subscription : subscriptions) sim.check(subscription.next().wait(), "the message arrives");
  }
}

/// Each round is one second.
void idle_with_48_replicas(simulation& sim, int rounds) {
  sim.options.routing.aperture = 0;
  sim.host<catalog>(48);
  const auto caller = sim.add("caller", 1, [](troupe::node&) {}).front();
  (void)sim[caller].client<budget::Catalog>().exchange({}).wait();
  sim.wait(rounds * 1s);
}

/// Returns the mean size of an actor's row after calls from 32 nodes.
double measure_row_bytes() {
  constexpr std::uint32_t actors = 50;
  std::size_t bytes = 0;
  run_traced([&](simulation& sim) {
    const auto store = store_of(sim) = troupe::open_store("memory");
    sim.host<counter>();
    const auto callers = sim.add("caller", 32, [](troupe::node&) {});
    sim.run(callers.size(), [&](std::size_t user) -> troupe::task<> {
      for (int i = 0; i < 100; ++i)
        (void)co_await sim[callers[user]].client<budget::Counter>().add(sim.random.below(actors));
    });
    store->scan({.service = "budget.Counter"}, [&](const auto& rows) {
      for (const auto& row : rows.value()) bytes += row.bytes.size();
    });
  });
  return static_cast<double>(bytes) / actors;
}

}  // namespace

int main() {
  std::cout << "row_bytes_with_32_callers " << measure_row_bytes() << '\n'
            << "writes_for_1000_deliveries " << count_writes("host-1", publish_to_1000) << '\n'
            << "idle_writes_a_second_with_48_replicas " << count_writes("caller-1", idle_with_48_replicas)
            << '\n';
}
