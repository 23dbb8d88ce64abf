// Checks the promise of framework/docs/guides/retries.md with real nodes in virtual time and default options:
// no call that may be repeated fails because other replicas are lost, however many they are.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "failover.troupe.hpp"

namespace {

using namespace troupe;
using failover::Work;
using testing::simulation;

struct ledger {
  std::set<std::uint32_t> added;
  std::set<std::string> hung_nodes;
  int started = 0, added_twice = 0, succeeded = 0, failed = 0;
  std::string first_failure;
  time_point last_failed_add{};  // when it started

  auto count_reply() {
    return [this](const auto& reply) {
      if (reply) return void(++succeeded);
      if (failed++ == 0) first_failure = reply.error().explain();
    };
  }
};

class work_service final : public failover::WorkService {
 public:
  work_service(ledger* shared, std::uint32_t slots) : ledger_(*shared), slots_(slots) {}

  task<> read(context& /*ctx*/, std::uint32_t micros) override {
    ++ledger_.started;
    const auto permit = co_await slots_.acquire();
    co_await sleep(std::chrono::microseconds(micros));
  }
  task<> put(context& ctx, std::uint32_t micros) override { return read(ctx, micros); }
  task<> add(context& ctx, std::uint32_t micros, std::uint32_t id) override {
    ledger_.added_twice += ledger_.added.insert(id).second ? 0 : 1;
    return read(ctx, micros);
  }
  task<> hang(context& ctx) override {
    ledger_.hung_nodes.insert(ctx.node_name());
    co_await sleep(1h);
  }

 private:
  ledger& ledger_;
  async_semaphore slots_;
};

enum class loss : std::uint8_t { kill, freeze, cut, cut_requests, cut_responses };

/// The first `lost` of the replicas fail. The caller is the last node.
struct fleet {
  fleet(simulation& cluster, std::size_t replicas, std::size_t lost_replicas, std::uint32_t slots = 100'000)
      : sim(cluster),
        lost(lost_replicas),
        books(cluster.make_fixture<ledger>()),
        work(start(replicas, slots)) {}

  void lose(loss kind) const {
    for (std::size_t victim = 0; victim < lost; ++victim) {
      if (kind == loss::kill) sim.kill(victim);
      if (kind == loss::freeze) sim.freeze(victim);
      // The caller comes first, so that it loses all replicas at the same moment.
      for (auto other = sim.size() - 1; other >= lost; --other) {
        if (kind == loss::cut || kind == loss::cut_requests) sim.cut(other, victim);
        if (kind == loss::cut || kind == loss::cut_responses) sim.cut(victim, other);
      }
    }
  }
  void call_for(duration length, double rate, const auto& call) const {
    const auto end = sim.now() + length;
    for (auto next = sim.now(); (next += from_seconds(sim.random.exponential(1 / rate))) < end; call())
      sim.wait(next - sim.now());
    sim.wait(end - sim.now());
  }

  simulation& sim;
  std::size_t lost;
  ledger& books;
  client<Work> work;

 private:
  client<Work> start(std::size_t replicas, std::uint32_t slots) {
    sim.options.profile = membership_profile::lan;
    sim.host<work_service>(replicas, &books, slots);
    return sim[sim.add("caller", 1, [](node&) {}).front()].client<Work>();
  }
};

double log_uniform(simulation& sim, double low, double high) {
  return std::exp(sim.random.between(std::log(low), std::log(high)));
}

void run_random_incident(simulation& sim) {
  const auto replicas = static_cast<std::uint32_t>(log_uniform(sim, 3, 91));
  const fleet nodes(sim, replicas, 1 + sim.random.below(2 * replicas / 3));
  const auto kind = static_cast<loss>(sim.random.below(5));
  const double rate = log_uniform(sim, 2, 600);
  const auto latency = from_seconds(log_uniform(sim, .001, 3));
  const auto micros = static_cast<std::uint32_t>(to_micros(latency));
  const double slack = sim.random.below(2) == 0 ? 1 : log_uniform(sim, 1, 5);
  const auto read_timeout = from_seconds(slack * to_seconds(3 * latency + 100ms));
  const auto write_timeout = from_seconds(slack * to_seconds(2 * latency + 800ms));
  auto& books = nodes.books;
  std::uint32_t calls = 0;
  const auto call = [&] {
    const auto method = sim.random.below(4);
    if (method < 2) nodes.work.read(micros).timeout(read_timeout).then(books.count_reply());
    if (method == 2) nodes.work.put(micros).timeout(write_timeout).then(books.count_reply());
    if (method == 3) nodes.work.add(micros, ++calls).timeout(write_timeout).then([](const auto&) {});
  };
  nodes.call_for(2s + latency, rate, call);
  nodes.lose(kind);
  nodes.call_for(2s, rate, call);
  sim.wait(std::max(read_timeout, write_timeout));
  const auto incident = std::to_string(nodes.lost) + " of " + std::to_string(replicas) +
                        " replicas had fault " + std::to_string(static_cast<int>(kind)) + " at " +
                        std::to_string(rate) + " calls/s of " + format_duration(latency) + ": ";
  sim.check(books.failed == 0,
            incident + std::to_string(books.failed) + " calls failed; " + books.first_failure);
  sim.check(books.added_twice == 0, incident + "a call that is not idempotent ran twice");
}

}  // namespace

TEST_CASE("no read or idempotent write fails when any share of the replicas is lost") {
  CHECK(testing::simulate(60, run_random_incident));
}

TEST_CASE("long calls fail over without the retry budget") {
  for (const auto kind : {loss::kill, loss::freeze})
    CHECK(testing::simulate(1, [kind](simulation& sim) {
      const fleet nodes(sim, 3, 2);
      const auto call = [&] { nodes.work.read(3'000'000).timeout(10s).then(nodes.books.count_reply()); };
      nodes.call_for(20s, 200, call);
      nodes.lose(kind);
      sim.wait(10s);
      sim.check(nodes.books.failed == 0, nodes.books.first_failure);
    }));
}

TEST_CASE("a crash under overload starts no retry storm") {
  CHECK(testing::simulate(2, [](simulation& sim) {
    const fleet nodes(sim, 6, 3, 2);  // Each replica completes 40 calls a second.
    auto& books = nodes.books;
    int calls = 0;
    const auto call = [&] { ++calls, nodes.work.read(50'000).then(books.count_reply()); };
    nodes.call_for(5s, 360, call);
    nodes.lose(loss::kill);
    calls = books.started = books.succeeded = 0;
    nodes.call_for(5s, 360, call);
    sim.check(books.started <= calls * 5 / 4, std::to_string(books.started) + " attempts were started");
    sim.check(books.succeeded >= 5 * 120 * 9 / 10, std::to_string(books.succeeded) + " calls succeeded");
  }));
}

TEST_CASE("other calls stop going to lost replicas soon after the fault") {
  for (const auto latency : {5ms, 3000ms})
    CHECK(testing::simulate(2, [latency](simulation& sim) {
      const fleet nodes(sim, 30, 10);
      std::uint32_t calls = 0;
      const auto call = [&] {
        nodes.work.add(static_cast<std::uint32_t>(to_micros(latency)), ++calls)
            .timeout(latency + 1s)
            .then([&books = nodes.books, started = sim.now()](const auto& reply) {
              if (!reply) books.last_failed_add = std::max(books.last_failed_add, started);
            });
      };
      nodes.call_for(1s + latency, 200, call);
      nodes.lose(loss::freeze);
      const auto fault = sim.now();
      nodes.call_for(2s, 200, call);
      sim.wait(latency + 1s);
      sim.check(nodes.books.last_failed_add <= fault + 400ms,
                format_duration(nodes.books.last_failed_add - fault));
    }));
}

TEST_CASE("a request that hangs its replica reaches at most four") {
  CHECK(testing::simulate(2, [](simulation& sim) {
    const fleet nodes(sim, 12, 0);
    nodes.work.hang().timeout(5s).then([](const auto&) {});
    std::set<std::string> frozen;
    for (const auto end = sim.now() + 5s; sim.now() < end; sim.wait(1ms))
      for (std::size_t i = 0; i < 12; ++i)
        if (nodes.books.hung_nodes.contains(sim.name(i)) && frozen.insert(sim.name(i)).second) sim.freeze(i);
    sim.check(frozen.size() == 4, std::to_string(frozen.size()) + " replicas hung");
  }));
}

TEST_CASE("a cut is silent although the other side keeps sending") {
  CHECK(testing::simulate(2, [](simulation& sim) {
    const fleet nodes(sim, 1, 1);
    const auto call = [&] { nodes.work.read(1000).then([](const auto&) {}); };
    nodes.call_for(1s, 100, call);
    nodes.lose(loss::cut_responses);
    nodes.call_for(800ms, 100, call);
    sim.check(sim.log("caller*").find("is unresponsive") != std::string::npos, "the keepalive times out");
  }));
}

TEST_CASE("a broken link between two survivors gets neither of them declared dead") {
  CHECK(testing::simulate(2, [](simulation& sim) {
    const fleet nodes(sim, 45, 22);
    for (std::size_t survivor = 30; survivor < 44; survivor += 2) sim.partition({survivor}, {survivor + 1});
    nodes.lose(loss::freeze);
    sim.wait(15s);
    for (auto i = nodes.lost; i < sim.size(); ++i)
      sim.check(sim.log().find("node " + sim.name(i) + " at " + to_string(sim[i].address()) + " is dead") ==
                    std::string::npos,
                sim.name(i) + " stays alive");
    sim.check(std::ranges::count(sim[30].members(), member_state::dead, &member_info::state) == 22,
              "the frozen nodes are dead");
  }));
}

TEST_CASE("both sides of a partition know within 12 s") {
  for (const auto& [replicas, lost] : {std::pair(3U, 3U), {11U, 6U}, {29U, 10U}})
    CHECK(testing::simulate(2, [total = replicas, cut_off = lost](simulation& sim) {
      const fleet nodes(sim, total, cut_off);
      sim.wait(10s);
      nodes.lose(loss::cut);
      sim.wait(12s);
      for (std::size_t i = 0; i < sim.size(); ++i) {
        const auto dead = std::ranges::count(sim[i].members(), member_state::dead, &member_info::state);
        sim.check(static_cast<std::size_t>(dead) == (i < cut_off ? sim.size() - cut_off : cut_off),
                  sim.name(i) + " lists " + std::to_string(dead) + " nodes as dead");
      }
    }));
}
