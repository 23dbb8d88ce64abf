// Tests overload control for handlers that await a scarce resource, and how streams and oversized messages
// end. The nodes are real, and run in virtual time.
#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>
#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "bottleneck.troupe.hpp"
#include "support/service_metrics.hpp"

namespace {

using namespace troupe;
using bottleneck::Work;
using testing::simulation;

enum class style : std::uint8_t {
  semaphore,
  uninterruptible,
  then_slow_call,   // releases its permit, and then waits for a second
  poll_or_work,     // waits until the deadline if it has no work to do
  hot_key,          // needs a permit only if it has work to do
  nested_call,      // calls a service whose handlers use a semaphore
  external_server,  // waits in a FIFO queue that Troupe can neither see nor cancel
};

constexpr std::uint32_t slots = 2;

/// The state that all instances of one replica share.
struct backend {
  style waits = style::semaphore;
  bool is_broken = false;
  int background_loops = 0;
  duration time_per_part{0};
  async_semaphore permits{slots};
  std::vector<time_point> free_at = std::vector<time_point>(slots);
  int started = 0, running = 0, max_running = 0;
};

class work_service final : public bottleneck::WorkService {
 public:
  explicit work_service(backend* shared, node* host) : backend_(*shared), host_(*host) {}

  task<> run(context& ctx, std::uint32_t micros) override {
    const std::chrono::microseconds work(micros);
    backend_.max_running = std::max(backend_.max_running, ++backend_.running);
    ++backend_.started;
    KJ_DEFER(--backend_.running);
    if (backend_.waits == style::semaphore) {
      co_await use_permit(work);
    } else if (backend_.waits == style::then_slow_call) {
      co_await use_permit(work);
      co_await sleep(1s);
    } else if (backend_.waits == style::poll_or_work && work == 0s) {
      co_await async_event().wait();
    } else if (backend_.waits == style::hot_key || backend_.waits == style::poll_or_work) {
      if (work > 0s) co_await use_permit(work);
    } else if (backend_.waits == style::uninterruptible) {
      co_await sleep(1ms);  // so that a whole burst starts
      co_await uninterruptible(use_permit(work));
    } else if (backend_.waits == style::nested_call) {
      const auto reply = co_await host_.client<Work>("inner").run(ctx, micros).result();
      if (!reply) ctx.fail(reply.error());
    } else {
      auto& first_free = *std::ranges::min_element(backend_.free_at);
      first_free = std::max(first_free, steady_now()) + work;
      co_await uninterruptible(sleep(first_free - steady_now()));
    }
  }
  task<> read(context& ctx, std::uint32_t micros) override { return run(ctx, micros); }
  task<> relay(context& ctx, std::string path) override {
    co_await sleep(5ms);
    if (path.empty()) co_return;
    const auto reply = co_await host_.client<Work>(path.substr(0, 1)).relay(ctx, path.substr(1)).result();
    if (!reply) ctx.fail(reply.error());
  }
  task<> poll(context&) override { co_await sleep(1min); }
  task<> upload(context& ctx, source<byte_vector> parts) override {
    while (const auto part = co_await parts.next()) {
      if (backend_.is_broken) co_return ctx.fail(code::internal, "the disk is full");
      if (backend_.time_per_part > 0s) co_await use_permit(backend_.time_per_part);
    }
  }
  task<> on_start(context& ctx) override {
    for (int i = 0; i < backend_.background_loops; ++i)
      ctx.spawn([this](context&) { return use_permits_forever(); });
    co_return;
  }
  task<> download(context&, std::uint32_t bytes, sink<byte_vector> parts) override {
    co_await parts.send(byte_vector(bytes));
    co_await sleep(1min);
  }
  task<byte_vector> fetch(context&, std::uint32_t bytes) override { co_return byte_vector(bytes); }

 private:
  task<> use_permit(duration work) {
    const auto permit = co_await backend_.permits.acquire();
    co_await uninterruptible(sleep(work));
  }

  task<> use_permits_forever() {
    for (;;) {
      co_await use_permit(100ms);
    }
  }

  backend& backend_;
  node& host_;
};

void simulate_once(std::uint64_t seed, const simulation::test& body) {
  const auto record = simulation::run_once({.seed = seed}, body);
  REQUIRE_MESSAGE(!record.failure, record.failure.value_or(""));
}

backend& add_replica(simulation& sim, style waits, const service_config& config = {}) {
  auto& shared = sim.make_fixture<backend>();
  shared.waits = waits;
  sim.add("replica" + std::to_string(sim.size()), 1,
          [&shared, config](node& host) { host.host<work_service>(config, &shared, &host); });
  return shared;
}

struct call_counts {
  int succeeded = 0, shed = 0, failed = 0;

  auto callback() {
    return [this](auto reply) {
      ++(reply ? succeeded : reply.error().code == code::resource_exhausted ? shed : failed);
    };
  }
};

cluster_view::hosted_service fetch_stats(simulation& sim, std::size_t index) {
  return troupe::test::service_metrics_of(sim[index], "bottleneck.Work");
}

}  // namespace

TEST_CASE("goodput under overload is at least 85% wherever the handlers wait" * doctest::test_suite("slow")) {
  for (const auto waits :
       {style::semaphore, style::then_slow_call, style::nested_call, style::external_server})
    for (const double load : {1.5, 3.})
      simulate_once(1, [&](simulation& sim) {
        CAPTURE(static_cast<int>(waits));
        CAPTURE(load);
        if (waits == style::nested_call) add_replica(sim, style::semaphore, {.name = "inner"});
        add_replica(sim, waits);
        const auto work = sim.client<Work>();
        constexpr double capacity = slots / .08;
        auto &warm_up = sim.make_fixture<call_counts>(), &measured = sim.make_fixture<call_counts>();
        for (const auto start = sim.now(); sim.now() - start < 32s;) {
          auto& counts = sim.now() - start < 20s ? warm_up : measured;
          work.run(40'000 + sim.random.below(80'000)).timeout(2s).then(counts.callback());
          sim.wait(from_seconds(sim.random.exponential(1 / (load * capacity))));
        }
        sim.wait(2s);
        CHECK(measured.succeeded >= .85 * capacity * 12);
        CHECK(measured.failed < measured.shed / 5);
      });
}

TEST_CASE("a shared database at 85% load recovers from a pause" * doctest::test_suite("slow")) {
  simulate_once(1, [](simulation& sim) {
    auto& database = sim.make_fixture<backend>();
    database.waits = style::external_server;
    sim.add("replica", 3, [&database](node& host) { host.host<work_service>({}, &database, &host); });
    const auto work = sim.client<Work>();
    auto &before = sim.make_fixture<call_counts>(), &after = sim.make_fixture<call_counts>();
    const auto call_for = [&](duration length, call_counts& counts) {
      for (const auto end = sim.now() + length; sim.now() < end; sim.wait(from_seconds(.03 / slots / .85)))
        work.read(30'000).timeout(3s).then(counts.callback());
    };
    call_for(4s, before);
    std::ranges::fill(database.free_at, std::ranges::max(database.free_at) + 8s);
    call_for(8s + 15s, before);
    call_for(10s, after);
    sim.wait(3s);
    CHECK(before.failed > 0);
    CHECK(after.failed + after.shed == 0);
  });
}

TEST_CASE("the status names a method whose handlers keep timing out, until they stop") {
  simulate_once(1, [](simulation& sim) {
    add_replica(sim, style::poll_or_work);
    for (int i = 0; i < 200; ++i) {
      sim.client<Work>().run(i % 2).timeout(500ms).then([](auto) {});
      sim.wait(25ms);
    }
    const auto warning = fetch_stats(sim, 0).timeout_warning;
    CHECK(warning.starts_with("over 10% of the handlers of bottleneck.Work.run keep timing out"));
    CHECK(warning.ends_with("raise the timeout"));
    sim.wait(62s);
    CHECK(fetch_stats(sim, 0).timeout_warning.empty());
  });
}

TEST_CASE("equal replicas get similar shares although a few calls are slow" * doctest::test_suite("slow")) {
  simulate_once(1, [](simulation& sim) {
    std::vector<backend*> replicas(10);
    for (auto& replica : replicas) replica = &add_replica(sim, style::semaphore);
    const auto work = sim.client<Work>();
    std::vector<int> top_shares(15);
    for (int& top_share : top_shares) {
      for (int i = 0; i < 200; ++i) {
        work.run(sim.random.below(20) == 0 ? 60'000 : 3'000).then([](auto) {});
        sim.wait(from_seconds(sim.random.exponential(.005)));
      }
      for (auto* replica : replicas) top_share = std::max(top_share, std::exchange(replica->started, 0) / 2);
    }
    std::ranges::sort(top_shares);
    CHECK(top_shares[7] <= 18);  // in percent, in the median second
  });
}

TEST_CASE("no call fails that a FIFO semaphore would complete within 80% of its timeout") {
  for (std::uint64_t seed = 1; seed <= 30; ++seed)
    simulate_once(seed, [&](simulation& sim) {
      CAPTURE(seed);
      const auto waits = seed % 3 == 0 ? style::external_server : style::semaphore;
      add_replica(sim, waits, {.max_concurrency = waits == style::external_server ? slots : 0});
      const auto work = sim.client<Work>();
      REQUIRE(work.run(0).result().wait());
      // Bursts of random size at up to 95% load. Computing their FIFO latencies gives the timeout.
      const double mean_work = sim.random.between(.002, .2), load = sim.random.between(.3, .95);
      const std::uint32_t burst_size = 1 + sim.random.below(seed % 2 == 0 ? 3 : 60);
      std::vector<std::pair<duration, std::uint32_t>> calls;
      std::vector<duration> free_at(slots);
      duration time{0}, max_latency{0};
      while (calls.size() < 120) {
        const auto gap = calls.size() % burst_size == 0
                             ? from_seconds(sim.random.exponential(burst_size * mean_work / slots / load))
                             : 0s;
        calls.emplace_back(gap, static_cast<std::uint32_t>(1e6 * sim.random.exponential(mean_work)));
        auto& first_free = *std::ranges::min_element(free_at);
        first_free = std::max(first_free, time += gap) + std::chrono::microseconds(calls.back().second);
        max_latency = std::max(max_latency, first_free - time);
      }
      const auto timeout = (max_latency + 5ms) * 5 / 4;
      auto& counts = sim.make_fixture<call_counts>();
      for (const auto& [gap, micros] : calls) {
        if (gap > 0s) sim.wait(gap);
        work.run(micros).timeout(timeout).then(counts.callback());
      }
      sim.wait(timeout);
      CHECK(counts.succeeded == std::ssize(calls));
    });
}

TEST_CASE("a wait for a semaphore is queue time, and a request that is shed there counts as rejected") {
  simulate_once(1, [](simulation& sim) {
    add_replica(sim, style::semaphore);
    const auto work = sim.client<Work>();
    auto& counts = sim.make_fixture<call_counts>();
    for (int i = 0; i < 200; ++i) work.read(100'000).timeout(2s).then(counts.callback());
    sim.wait(550ms);
    const auto during = fetch_stats(sim, 0);
    CHECK(during.count("server_requests_queued") == during.count("server_requests_in_flight") - slots);
    sim.wait(2s);
    const auto after = fetch_stats(sim, 0);
    CHECK(counts.shed > 150);
    CHECK(after.count("server_rejected_requests") == counts.shed);
    CHECK(after.count("server_requests_queued") == 0);
    CHECK(after.value("server_queue_delay_seconds") > .5);
    CHECK(after.value("server_service_time_seconds") < .11);
  });
}

TEST_CASE("a contended lock causes no failures for calls that do not need it") {
  simulate_once(1, [](simulation& sim) {
    add_replica(sim, style::hot_key);
    const auto work = sim.client<Work>();
    auto &hot = sim.make_fixture<call_counts>(), &others = sim.make_fixture<call_counts>();
    for (int i = 0; i < 1000; ++i) {
      work.run(i % 10 == 0 ? 0 : 100'000).timeout(1s).then((i % 10 == 0 ? others : hot).callback());
      sim.wait(8ms);
    }
    CHECK(fetch_stats(sim, 0).count("server_congested") == 1);
    CHECK(hot.shed > 500);
    CHECK(others.succeeded == 100);
  });
}

TEST_CASE("waits that cannot be shed do not starve requests at a congested semaphore") {
  simulate_once(1, [](simulation& sim) {
    auto& shared = sim.make_fixture<backend>();
    shared.background_loops = 3;
    sim.add("replica", 1, [&shared](node& host) { host.host<work_service>({}, &shared, &host); });
    const auto work = sim.client<Work>();
    auto &patient = sim.make_fixture<call_counts>(), &hurried = sim.make_fixture<call_counts>();
    for (int i = 0; i < 100; ++i) {
      work.run(10'000).timeout(2s).then(patient.callback());
      if (i % 3 == 0) work.run(10'000).timeout(30ms).then(hurried.callback());
      sim.wait(100ms);
    }
    sim.wait(2s);
    CHECK(patient.succeeded == 100);
  });
}

TEST_CASE("an uninterruptible wait is never shed") {
  simulate_once(1, [](simulation& sim) {
    const auto& replica = add_replica(sim, style::uninterruptible);
    auto& counts = sim.make_fixture<call_counts>();
    for (int i = 0; i < 50; ++i) sim.client<Work>().run(100'000).timeout(1s).then(counts.callback());
    sim.wait(2s);
    CHECK(replica.running > 0);
    CHECK(counts.shed == 0);
    CHECK(sim.eventually([&] { return replica.running == 0; }));
    CHECK(fetch_stats(sim, 0).count("server_handler_failures") >= 30);  // They finished after their deadline.
  });
}

TEST_CASE("max_concurrency bounds the handlers of all instances, but not streams and long polls") {
  simulate_once(1, [](simulation& sim) {
    const auto& replica = add_replica(sim, style::external_server, {.max_concurrency = 3, .instances = 2});
    const auto work = sim.client<Work>();
    std::vector<decltype(work.download(1).result().wait())> streams;
    for (int i = 0; i < 5; ++i) {
      work.poll().timeout(2min).then([](auto) {});
      REQUIRE(streams.emplace_back(work.download(1).result().wait()));
    }
    auto& counts = sim.make_fixture<call_counts>();
    for (int i = 0; i < 40; ++i) work.run(10'000).then(counts.callback());
    CHECK(sim.eventually([&] { return counts.succeeded == 40; }, 1s));
    CHECK(replica.max_running == 3);
  });
}

TEST_CASE("services that call each other do not deadlock on max_concurrency") {
  simulate_once(1, [](simulation& sim) {
    for (const auto* name : {"a", "b"})
      add_replica(sim, style::semaphore, {.max_concurrency = 1, .name = name});
    auto& counts = sim.make_fixture<call_counts>();
    for (int i = 0; i < 20; ++i) {
      sim[0].client<Work>("a").relay("b").then(counts.callback());
      sim[1].client<Work>("b").relay("a").then(counts.callback());
    }
    CHECK(sim.eventually([&] { return counts.succeeded == 40; }, 2s));
  });
}

TEST_CASE("a stream counts with its final status, and a replica that fails all uploads loses them") {
  simulate_once(1, [](simulation& sim) {
    add_replica(sim, style::semaphore).is_broken = true;
    for (int i = 0; i < 2; ++i) add_replica(sim, style::semaphore);
    const auto work = sim.client<Work>();
    const byte_vector part(10);
    std::uint64_t failed = 0;
    for (int i = 0; i < 300; ++i) {
      sim.wait(20ms);
      auto upload = work.upload().result().wait();
      failed += !upload || !upload.send(part).result().wait() || !upload.finish().result().wait();
    }
    CHECK(failed > 0);
    CHECK(failed <= 10);
    CHECK(fetch_stats(sim, 0).count("server_handler_failures") == failed);
    CHECK(fetch_stats(sim, 1).count("server_handler_failures") == 0);
  });
}

TEST_CASE("streams that wait for a semaphore are load, so a slow replica gets fewer uploads") {
  simulate_once(1, [](simulation& sim) {
    add_replica(sim, style::semaphore).time_per_part = 1s;
    add_replica(sim, style::semaphore).time_per_part = 10ms;
    const auto work = sim.client<Work>();
    const byte_vector part(10);
    std::vector<decltype(work.upload().result().wait())> uploads;
    for (int i = 0; i < 300; ++i) {
      sim.wait(60ms);
      REQUIRE(uploads.emplace_back(work.upload().result().wait()).send(part).wait());
    }
    CHECK(fetch_stats(sim, 0).count("server_requests_queued") <= 15);  // An equal share would leave over 100.
  });
}

TEST_CASE("undeclared long polls that time out cause no failures of other calls to their method") {
  simulate_once(1, [](simulation& sim) {
    for (int i = 0; i < 2; ++i) add_replica(sim, style::poll_or_work);
    const auto work = sim.client<Work>();
    auto& counts = sim.make_fixture<call_counts>();
    for (int i = 0; i < 1000; ++i) {
      work.run(80'000).timeout(1s).then(counts.callback());
      if (sim.random.below(2) == 0) work.run(0).timeout(3s).then([](auto) {});
      sim.wait(from_seconds(sim.random.exponential(1. / 32)));
    }
    sim.wait(1s);
    CHECK(counts.succeeded == 1000);
  });
}

TEST_CASE("a message above its receiver's size limit fails only its own call") {
  simulate_once(1, [](simulation& sim) {
    const byte_vector large(200'000);
    add_replica(sim, style::semaphore, {.name = "generous"});
    sim.options.connections.max_message_size = 100'000;
    add_replica(sim, style::semaphore, {.name = "strict"});
    const auto to_generous = sim[1].client<Work>("generous"), to_strict = sim[0].client<Work>("strict");
    auto& others = sim.make_fixture<call_counts>();
    for (const auto& work : {to_generous, to_strict})
      work.run(2'000'000).timeout(10s).then(others.callback());
    sim.wait(1s);

    const auto fetched = to_generous.fetch(200'000).result().wait();
    CHECK(fetched.error().code == code::resource_exhausted);
    CHECK(fetched.error().message.ends_with("(connections.max_message_size) of the caller"));
    auto download = to_generous.download(200'000).result().wait();
    auto& status = sim.make_fixture<code>(code::ok);
    std::move(download).for_each([](auto) {},
                                 [&status](const call_error* failure) { status = failure->code; });
    CHECK(sim.eventually([&] { return status == code::resource_exhausted; }));
    auto upload = to_strict.upload().result().wait();
    (void)upload.send(large).wait();
    CHECK(upload.finish().result().wait().error().code == code::resource_exhausted);
    CHECK(sim.eventually([&] { return others.succeeded == 2; }));
  });
}
