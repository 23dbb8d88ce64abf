// Tests the adaptive concurrency limit behind a `request_queue`, with simulated dependencies.
#include <doctest/doctest.h>

#include "simulated_worker.hpp"

namespace troupe::admission::test {

TEST_CASE("an overloaded database keeps its goodput, and a fast method is unaffected" *
          doctest::test_suite("slow")) {
  for (const double per_second : {150., 300., 1000.}) {
    CAPTURE(per_second);
    worker replica;
    replica.add_stream(per_second, 65s, {.work = 0s, .query = 10ms});
    replica.add_stream(200, 65s, {.work = 10us, .flow = 2, .method = 1});
    replica.run();
    CHECK(replica.count([](const call& request) { return request.method == 1 && !request.succeeded(); }) ==
          0);
    CHECK(replica.successes(25s) >= 40 * (200 + 90));
  }
}

TEST_CASE("a burst that a database completes in time is not limited") {
  worker replica;
  replica.add_stream(10, 10s, {.work = 0s, .query = 10ms});
  replica.add_burst(80, {.arrival_time = 5s, .work = 0s, .query = 10ms});
  replica.run();
  CHECK(replica.count([](const call& request) { return request.queue_delay != 0s; }) == 0);
  CHECK_FALSE(replica.has_warned);
}

TEST_CASE("after an outage, a dependency without a queue gets all of its calls again" *
          doctest::test_suite("slow")) {
  const std::pair<duration, duration> recovery_times[] = {
      {10ms, 2s}, {280ms, 20s}, {500ms, 25s}, {750ms, 40s}};
  for (const auto& [latency, recovery_time] : recovery_times) {
    worker replica;
    replica.add_stream(300, 2s, {.work = 0s, .await_time = 10ms});
    replica.add_stream(300, 3s, {.arrival_time = 2s, .work = 0s, .await_time = 1h});
    replica.add_stream(300, 60s, {.arrival_time = 5s, .work = 0s, .await_time = latency});
    replica.run();
    CHECK(replica.rejections(reject_reason::queue_timeout) > 0);
    CHECK(replica.failures_since(5s + recovery_time) == 0);
  }
}

TEST_CASE("a caller whose timeouts are too short does not get other callers limited") {
  worker replica;
  replica.add_stream(100, 10s, {.work = 0s, .await_time = 100ms});
  replica.add_stream(2000, 5s,
                     {.arrival_time = 2s, .work = 0s, .timeout = 50ms, .await_time = 100ms, .flow = 2});
  replica.run();
  CHECK(replica.count([](const call& request) { return request.flow == 1 && request.queue_delay != 0s; }) ==
        0);
}

TEST_CASE("timeouts that the limit cannot stop are reported") {
  worker replica;
  replica.add_stream(200, 10s, {.work = 0s, .query = 10ms});
  replica.add_stream(200, 10s, {.work = 0s});  // cache hits
  replica.run();
  CHECK(replica.has_warned);
}

TEST_CASE("the limit begins even if the replica has no baseline for the load") {
  worker replica;
  SUBCASE("the database is already behind") { replica.add_burst(1, {.work = 0s, .query = 2s}); }
  SUBCASE("a few calls also hit a cache") {
    replica.add_stream(12, 20s, {.work = 0s});
    replica.add_burst(1, {.work = 0s, .query = 2s});
  }
  SUBCASE("the overload begins with a spike") {
    replica.add_stream(50, 3s, {.work = 0s, .query = 10ms});
    replica.add_stream(300, 800ms, {.arrival_time = 3s, .work = 0s, .query = 10ms});
  }
  replica.add_stream(120, 20s,
                     {.arrival_time = replica.calls.back().arrival_time, .work = 0s, .query = 10ms});
  replica.run();
  CHECK(replica.successes(10s) > 900);
}

TEST_CASE("one method's dead dependency does not get the bursts of another method shed") {
  worker replica;
  replica.add_stream(50, 2s, {.work = 0s, .await_time = 10ms});
  replica.add_stream(50, 10s, {.arrival_time = 2s, .work = 0s, .await_time = 1h});
  for (const auto time : {6s, 8s, 10s}) replica.add_burst(40, {.arrival_time = time, .flow = 2, .method = 1});
  replica.run();
  CHECK(replica.rejections(reject_reason::queue_timeout) > 0);
  CHECK(replica.count([](const call& request) { return request.method == 1 && !request.succeeded(); }) == 0);
}

TEST_CASE("a steady number of undeclared long polls is not limited") {
  worker replica;
  replica.add_stream(9, 300s, {.work = 0s, .timeout = 30s, .await_time = 1h});
  replica.add_stream(1, 300s, {.work = 0s, .timeout = 30s, .await_time = 10s});
  replica.run();
  CHECK(replica.count([](const call& request) { return request.queue_delay != 0s; }) == 0);
}

TEST_CASE("the limit does not hold back a dependency that has recovered") {
  worker replica;
  replica.add_stream(100, 2s, {.work = 0s, .await_time = 10ms});
  replica.add_stream(100, 3s, {.arrival_time = 2s, .work = 0s, .await_time = 1h});
  replica.add_stream(50, 25s, {.arrival_time = 5s, .work = 0s, .await_time = 10ms});
  SUBCASE("some handlers hang forever") {
    replica.add_burst(6, {.arrival_time = 2s, .work = 0s, .await_time = 1h, .ignores_deadline = true});
    replica.run();
    CHECK(replica.failures_since(8s) == 0);
  }
  SUBCASE("half of the calls still time out") {
    replica.add_stream(50, 25s, {.arrival_time = 5s, .work = 0s, .await_time = 1h});
    replica.run();
    CHECK(replica.successes(20s) == 500);
  }
}

}  // namespace troupe::admission::test
