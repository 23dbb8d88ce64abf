// Tests how open streams count in load balancing. The nodes are real, and run in virtual time.
#include <array>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "bottleneck.troupe.hpp"

namespace stream_balancing_test {

using namespace troupe;
using bottleneck::Engine;
using testing::simulation;

struct replica {
  int slowdown = 1;
  int streams = 0, pings = 0;
};

class engine_service final : public bottleneck::EngineService {
 public:
  explicit engine_service(replica* state) : state_(*state) {}

  task<> generate(context& ctx, std::uint32_t count, std::uint32_t millis,
                  sink<std::string> tokens) override {
    ++state_.streams;
    ctx.open_stream();
    for (std::uint32_t i = 0; i < count; ++i) {
      co_await sleep(millis * 1ms * state_.slowdown);
      co_await tokens.send("token");
    }
  }
  task<> ping(context&) override { co_return void(++state_.pings); }

 private:
  replica& state_;
};

struct fleet {
  explicit fleet(simulation& owner) : sim(owner), engine(start()) {}

  client<Engine> start() {
    for (auto& state : replicas)
      sim.add("engine" + std::to_string(sim.size()), 1,
              [&state](node& host) { host.host<engine_service>({}, &state); });
    return sim.client<Engine>();
  }

  static task<> read_all(client<Engine> engine, std::uint32_t count, std::uint32_t millis) {
    auto tokens = co_await engine.generate(count, millis).result();
    while (const auto token = co_await tokens.next()) continue;
  }

  /// Starts `streams` streams, five in each second, whose readers give up after 10 s. Returns the first
  /// replica's share of them.
  double run(std::size_t streams, const std::function<std::uint32_t()>& millis, std::uint32_t count = 4) {
    for (auto& state : replicas) state.streams = 0;
    sim.run(streams, [&](std::size_t index) -> task<> {
      co_await sleep(index * 200ms);
      (void)co_await with_timeout(10s, read_all(engine, count, millis())).result();
    });
    return replicas[0].streams / static_cast<double>(streams);
  }

  simulation& sim;
  std::array<replica, 3> replicas;
  client<Engine> engine;
};

void simulate(const std::function<void(fleet&)>& body) {
  const auto record =
      simulation::run_once({.seed = 1}, [&](simulation& sim) { body(sim.make_fixture<fleet>(sim)); });
  REQUIRE_MESSAGE(!record.failure, record.failure.value_or(""));
}

TEST_CASE("a replica whose streams are slow or hang gets few of them, until it has recovered" *
          doctest::test_suite("slow")) {
  for (const int slowdown : {10, 10'000})
    simulate([&](fleet& engines) {
      CAPTURE(slowdown);
      const auto millis = [&] { return 100 + engines.sim.random.below(100); };
      CHECK(engines.run(100, millis) > .2);
      engines.replicas[0].slowdown = slowdown;
      CHECK(engines.run(400, millis) < .05);
      engines.replicas[0].slowdown = 1;
      engines.run(320, millis);
      CHECK(engines.run(100, millis) > .2);
    });
}

TEST_CASE("a recovered replica gets streams again while its old ones still hang" *
          doctest::test_suite("slow")) {
  simulate([](fleet& engines) {
    const auto millis = [] { return 150; };
    engines.run(50, millis);
    std::vector<decltype(engines.engine.generate(1, 1).result().wait())> hung;
    for (int i = 0; i < 20; ++i)
      hung.push_back(
          engines.engine.generate(1, 3'600'000).to_node(engines.sim[0].self().node).result().wait());
    CHECK(engines.run(100, millis) < .05);
    engines.run(220, millis);
    CHECK(engines.run(100, millis) > .2);
  });
}

TEST_CASE("subscriptions are spread evenly, however much their topics differ" * doctest::test_suite("slow")) {
  simulate([](fleet& engines) {
    engines.run(
        300, [&] { return 200u << engines.sim.random.below(10); }, 1000);
    for (const auto& state : engines.replicas) CHECK(state.streams == doctest::Approx(100).epsilon(.15));
  });
}

TEST_CASE("idle subscriptions do not move the calls of other methods") {
  simulate([](fleet& engines) {
    const auto engine = engines.engine;
    std::vector<decltype(engine.generate(1, 1).result().wait())> idle;
    for (int i = 0; i < 50; ++i)
      REQUIRE(idle.emplace_back(
          engine.generate(1, 3'600'000).to_node(engines.sim[0].self().node).result().wait()));
    for (int i = 0; i < 300; ++i) REQUIRE(engine.ping().result().wait());
    CHECK(engines.replicas[0].pings > 60);
  });
}

}  // namespace stream_balancing_test
