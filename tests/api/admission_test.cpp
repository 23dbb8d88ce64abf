// More requests than a service admits: what becomes of each, and who is told.
#include <future>
#include <string>

#include <doctest/doctest.h>

#include "api/duo.hpp"

using namespace troupe;
using lab::at_once;
using lab::counts_of;
using lab::duo;
using lab::eventually;
using lab::text;

TEST_CASE("what a service does not admit is executed elsewhere, and only there") {
  const auto told = std::make_shared<lab::notes>();
  node small(lab::options_of("small"));
  node large(lab::options_of("large", {lab::address_of(small)}));
  node caller(lab::options_of("caller", {lab::address_of(small)}));
  lab::host_bench(small, told, {.max_in_flight = 1});
  lab::host_bench(large, told);
  REQUIRE(eventually([&] { return lab::servers_known(caller, "lab.Bench") == 2; }));
  const auto bench = caller.client<lab::Bench>();
  // Both links are up before it begins.
  REQUIRE(eventually([&] {
    (void)bench.echo("x").wait();
    return counts_of(small).requests > 0 && counts_of(large).requests > 0;
  }));
  REQUIRE(caller.set_policy("lab.Bench", balancing::policy_kind::round_robin));
  told->executed = 0;
  std::thread releaser([&] {
    CHECK(eventually([&] { return told->executed == 20; }));
    told->release = true;
  });
  CHECK(at_once(20, [&](int) { return bench.hold(); }) == 20);
  releaser.join();
  CHECK(told->executed == 20);
  CHECK(counts_of(small).refused > 0);
  CHECK(told->attempts.size() == 20);
  const std::lock_guard lock(told->mutex);
  for (const auto& [id, times] : told->executions) CHECK(times == 1);
}

TEST_CASE("an overloaded service says so when there is nobody else, without having executed anything") {
  const duo both({.max_in_flight = 1});
  std::promise<bool> first;
  both.bench.hold().then([&](auto reply) { first.set_value(static_cast<bool>(reply)); });
  REQUIRE(eventually([&] { return both.told->executed == 1; }));
  const auto second = both.bench.hold().timeout(1s).wait();
  REQUIRE_FALSE(second);
  CHECK(second.error().explain().find("overloaded") != std::string::npos);
  CHECK(both.told->executed == 1);
  both.told->release = true;
  CHECK(first.get_future().get());
}

TEST_CASE("a request that runs out of time in the queue is not executed") {
  const duo both({.runs_on = placement::thread});
  std::promise<void> unblocked;
  both.bench.block(800).then([&](auto) { unblocked.set_value(); });
  REQUIRE(eventually([&] { return both.told->inside == 1; }));
  const auto late = both.bench.about("").timeout(50ms).wait();
  REQUIRE_FALSE(late);
  CHECK(late.error().code == code::deadline_exceeded);
  unblocked.get_future().wait();
  REQUIRE(both.bench.put([](auto) {}).wait());  // behind it in the queue
  CHECK(both.told->executed == 0);
  CHECK(counts_of(both.server).expired == 1);
}

TEST_CASE("a call made in a handler is as critical as the one that it serves, unless its method says more") {
  const duo both;
  const auto seen = [](const auto& reply) {
    REQUIRE(reply);
    return text(reply->getFacts().getCriticality());
  };
  CHECK(seen(both.bench.minor("ask").wait()) == "sheddable");
  CHECK(seen(both.bench.major("ask").wait()) == "critical");
  CHECK(seen(both.bench.minor("insist").wait()) == "critical");
  CHECK(seen(both.server.client<lab::Aide>().about(0).wait()) == "normal");
  CHECK(seen(both.server.client<lab::Aide>().about(0).criticality(criticality::sheddable).wait()) ==
        "sheddable");
}

TEST_CASE("a service that fills up turns away the sheddable first, the critical last") {
  const duo both({.max_in_flight = 10});
  std::atomic<int> back{0};
  const auto ended = [&](const auto&) { ++back; };
  const auto refused = [](const auto& reply) {
    return !reply && reply.error().code == code::resource_exhausted;
  };
  int held = 0;
  const auto filled_to = [&](int count, auto make) {
    for (; held < count; ++held) make().then(ended);
    return eventually([&] { return counts_of(both.server).in_flight == static_cast<unsigned>(count); });
  };
  REQUIRE(filled_to(7, [&] { return both.bench.minor("hold"); }));
  CHECK(refused(both.bench.minor("hold").timeout(2s).wait()));
  REQUIRE(filled_to(9, [&] { return both.bench.hold(); }));
  CHECK(refused(both.bench.hold().timeout(2s).wait()));
  REQUIRE(filled_to(10, [&] { return both.bench.major("hold"); }));
  CHECK(refused(both.bench.major("hold").timeout(2s).wait()));
  CHECK(both.told->executed == 10);
  both.told->release = true;
  CHECK(eventually([&] { return back == 10; }));
}

TEST_CASE("a full queue rejects sheddable requests in favour of critical ones that arrived later") {
  const duo both({.runs_on = placement::thread, .max_queue_size = 4});
  std::atomic<int> ended{0};
  const auto count_end = [&](const auto&) { ++ended; };
  both.bench.block(lab::bench::until_released).then(count_end);
  REQUIRE(eventually([&] { return both.told->inside == 1; }));
  for (int i = 0; i < 6; ++i) both.bench.minor("").then(count_end);
  for (int i = 0; i < 3; ++i) both.bench.major("").then(count_end);
  REQUIRE(eventually([&] { return counts_of(both.server).in_flight == 10; }));
  both.told->release = true;
  REQUIRE(eventually([&] { return ended == 10; }));
  int sheddable = 0;
  int critical = 0;
  for (const auto& [criticality, attempt] : both.told->attempts) {
    if (attempt > 1) continue;
    sheddable += criticality == "sheddable";
    critical += criticality == "critical";
  }
  CHECK(critical == 3);
  CHECK(sheddable == 2);  // one request starts, and four may wait
  CHECK(counts_of(both.server).refused >= 4);
  CHECK(counts_of(both.server).in_flight == 0);
}

TEST_CASE("a cancelled request that still waits is not executed") {
  const duo both({.runs_on = placement::thread});
  std::atomic<int> back{0};
  both.bench.block(lab::bench::until_released).then([&](const auto&) { ++back; });
  REQUIRE(eventually([&] { return both.told->inside == 1; }));
  for (int i = 0; i < 5; ++i) both.bench.echo("x").timeout(20ms).then([&](const auto&) { ++back; });
  REQUIRE(eventually([&] { return back == 5; }));
  both.told->release = true;
  REQUIRE(eventually([&] { return back == 6; }));
  REQUIRE(both.bench.put([](auto) {}).wait());
  CHECK(both.told->executed == 0);
}
