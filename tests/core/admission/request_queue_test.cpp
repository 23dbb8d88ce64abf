// Tests for queueing and load shedding in `request_queue`, using one simulated worker in virtual time.
#include <doctest/doctest.h>

#include "simulated_worker.hpp"

namespace troupe::admission::test {

TEST_CASE("a caller's requests with ample time start in arrival order, whatever their shedding priority") {
  worker replica;
  replica.add_burst(500, {.timeout = 60s});
  replica.run();
  CHECK(replica.failures_since(0s) == 0);
  CHECK(std::is_sorted(replica.start_order.begin(), replica.start_order.end()));
}

TEST_CASE("a nested call is queued by the start time of its call chain") {
  worker replica;
  replica.calls = {{.work = 30ms}, {.arrival_time = 1ms}, {.arrival_time = 2ms, .chain_age = 50ms}};
  replica.run();
  CHECK(replica.start_order == std::vector<std::uint32_t>{0, 2, 1});
}

TEST_CASE("a burst loses only the requests that cannot start within 95% of their timeout") {
  for (const int size : {190, 200, 400}) {
    worker replica;
    replica.add_burst(size, {.timeout = 2s});
    replica.run();
    CHECK(replica.successes() == 190);
  }
}

TEST_CASE("earlier slow calls do not cause a burst of fast calls to be rejected") {
  worker replica;
  replica.add_stream(20, 5s, {.work = 500ms, .timeout = 2s});
  replica.add_burst(1000, {.arrival_time = 9s, .work = 1ms, .timeout = 1300ms});
  replica.run();
  CHECK(replica.failures_since(9s) == 0);
}

TEST_CASE("an idle replica starts a request regardless of the method's estimated duration") {
  worker replica;
  replica.add_stream(100, 5s, {.work = 100ms});
  replica.add_stream(1, 10s, {.arrival_time = 6200ms, .work = 1ms, .timeout = 5ms});
  replica.run();
  CHECK(replica.failures_since(6200ms) == 0);
}

TEST_CASE("under overload goodput stays high and requests with a low shedding priority are shed") {
  worker replica;
  duration await_time{0};
  SUBCASE("handlers only compute") {}
  SUBCASE("handlers are also suspended for most of the timeout") { await_time = 600ms; }
  replica.add_stream(300, 30s, {.await_time = await_time});
  replica.run();
  CHECK(replica.successes() > 2900);
  CHECK(replica.rejections(reject_reason::queue_timeout) > 5500);
  const auto out_of_order = replica.count([](const call& request) {
    return request.arrival_time > 3s && request.arrival_time < 28s &&
           (request.succeeded() ? request.shedding_priority < 0.4 : request.shedding_priority > 0.9);
  });
  CHECK(out_of_order < 150);  // of 7,500; a retest ignores the priorities
}

TEST_CASE("goodput stays high if handlers await first and compute afterward" * doctest::test_suite("slow")) {
  for (const duration await_time : {5ms, 50ms, 200ms, 500ms})
    for (const double per_second : {150.0, 300.0, 1000.0}) {
      CAPTURE(to_millis(await_time));
      CAPTURE(per_second);
      worker replica;
      replica.add_stream(per_second, 40s, {.work = 10us, .await_time = await_time, .work_after_await = 10ms});
      replica.run();
      CHECK(replica.count([](const call& request) {
        return request.arrival_time >= 20s && request.succeeded();
      }) > 1800);
    }
}

TEST_CASE("calls that miss their deadline do not cause rejections in a batch whose first calls were slow" *
          doctest::test_suite("slow")) {
  worker replica;
  replica.add_burst(20, {.work = 100ms, .timeout = 30s});
  replica.add_burst(3000, {.work = 1ms, .timeout = 30s});
  replica.add_stream(2, 5s, {.work = 0ms, .timeout = 50ms, .flow = 2});
  replica.run();
  CHECK(replica.count([](const call& request) { return request.flow == 1 && !request.succeeded(); }) == 0);
}

TEST_CASE("a greedy caller causes no failures for critical calls or for a low-volume caller") {
  for (const call& victim : {call{.criticality = criticality::critical}, call{.flow = 2}}) {
    worker replica;
    replica.add_stream(1000, 10s, {});
    replica.add_stream(10, 10s, victim);
    replica.run();
    CHECK(replica.count([&](const call& request) {
      return request.flow == victim.flow && request.criticality == victim.criticality && !request.succeeded();
    }) == 0);
  }
}

TEST_CASE("calls with short deadlines overtake a batch without causing failures in the batch" *
          doctest::test_suite("slow")) {
  worker replica;
  replica.add_burst(2000, {.timeout = 60s});
  replica.add_stream(5, 20s, {.arrival_time = 100ms, .timeout = 200ms});
  replica.run();
  CHECK(replica.failures_since(0s) == 0);
}

TEST_CASE("calls with impossible deadlines do not cause other calls to be rejected") {
  worker replica;
  replica.add_burst(64, {.timeout = 30s});
  replica.add_stream(20, 60s, {.timeout = 2ms, .flow = 2});
  replica.run(60s);
  CHECK(replica.count([](const call& request) { return request.flow == 1 && !request.succeeded(); }) == 0);
}

TEST_CASE("closed-loop callers recover after the replica pauses") {
  for (const int callers : {16, 50, 64, 75}) {
    CAPTURE(callers);
    worker replica;
    replica.add_burst(callers, {});
    replica.add_burst(1, {.arrival_time = 5s, .work = 2s, .timeout = 10s, .flow = 2});
    replica.run(60s);
    CHECK(replica.failures_since(0s) > 0);
    CHECK(replica.failures_since(12s) == 0);
  }
}

TEST_CASE(
    "the time estimate for fast calls ignores slow calls of the same method that have longer timeouts") {
  worker replica;
  replica.add_burst(50, {});
  replica.add_stream(20, 60s, {.work = 1ms, .timeout = 30s, .await_time = 700ms, .flow = 2});
  replica.add_burst(1, {.arrival_time = 5s, .work = 2s, .timeout = 10s, .flow = 3});
  replica.run(60s);
  CHECK(replica.failures_since(12s) == 0);
}

TEST_CASE("a full queue rejects the request with the lowest priority rather than the newest") {
  worker replica({.max_queue_size = 50});
  replica.add_stream(1000, 10s, {.timeout = 1h});
  replica.add_stream(10, 10s, {.timeout = 1h, .flow = 2});
  replica.run();
  CHECK(replica.count([](const call& request) { return request.flow == 2 && !request.succeeded(); }) == 0);
  CHECK(replica.rejections(reject_reason::queue_size_limit) == replica.failures_since(0s));
  CHECK(replica.successes() == doctest::Approx(1050).epsilon(.01));
}

TEST_CASE("max_queue_delay bounds the time in the queue and does not affect a light load") {
  worker replica({.max_queue_delay = 50ms});
  replica.add_stream(300, 10s, {.timeout = 1h});
  replica.add_stream(90, 10s, {.arrival_time = 11s, .timeout = 1h});
  replica.run();
  CHECK(replica.count([](const call& request) { return request.queue_delay > 50ms; }) == 0);
  CHECK(replica.successes() > 1890);
  CHECK(replica.rejections(reject_reason::queue_delay_limit) == replica.failures_since(0s));
  CHECK(replica.failures_since(11s) == 0);
}

TEST_CASE("a rejection message includes the measurements that caused it") {
  worker replica;
  replica.add_burst(200, {});
  replica.run();
  REQUIRE(replica.calls.back().rejected);
  CHECK(describe(*replica.calls.back().rejected)
            .starts_with("overloaded (queue_timeout): this normal request waited for 9"));
}

TEST_CASE("under a lasting overload, successful calls take a small part of their timeout") {
  for (const double per_second : {150., 300., 1000.}) {
    CAPTURE(per_second);
    worker replica;
    replica.add_stream(per_second, 20s, {});
    replica.run();
    const auto slower_than = [&](duration limit) {
      return replica.count(
          [&](const call& request) { return request.arrival_time > 5s && request.latency > limit; });
    };
    CHECK(replica.successes(5s) > 1450);
    CHECK(slower_than(200ms) < 150);
    CHECK(slower_than(500ms) < 15);
  }
}

TEST_CASE("a few handlers that hang do not get a caller's other calls shed") {
  worker replica;
  replica.add_burst(35, {});
  replica.add_stream(1, 10s, {.arrival_time = 1s, .await_time = 1h});
  replica.run(10s);
  CHECK(replica.rejections(reject_reason::queue_timeout) == 0);
}

TEST_CASE("a modest flow does not wait behind one that surges" * doctest::test_suite("slow")) {
  for (const double modest_rate : {5.0, 20.0, 40.0}) {
    CAPTURE(modest_rate);
    worker replica;
    replica.add_stream(110, 60s, {.timeout = 10s});
    replica.add_stream(modest_rate, 60s, {.timeout = 10s, .flow = 2});
    replica.run();
    CHECK(replica.count([](const call& request) { return request.flow == 2 && !request.succeeded(); }) == 0);
    CHECK(replica.count(
              [](const call& request) { return request.flow == 2 && request.queue_delay > 200ms; }) == 0);
  }
}

TEST_CASE("a modest flow does not wait behind retries that have little time left") {
  worker replica;
  replica.add_burst(150, {.timeout = 2s, .chain_age = 8s});
  replica.add_stream(10, 1s, {.arrival_time = 100ms, .timeout = 10s, .flow = 2});
  replica.run();
  CHECK(replica.count([](const call& request) { return request.flow == 2 && request.queue_delay > 200ms; }) ==
        0);
}

TEST_CASE("a modest flow does not wait behind a caller that keeps many calls in flight") {
  worker replica;
  replica.add_burst(100, {.timeout = 10s});
  replica.add_stream(10, 20s, {.arrival_time = 2s, .timeout = 10s, .flow = 2});
  replica.run(30s);
  CHECK(replica.failures_since(0s) == 0);
  CHECK(replica.count([](const call& request) { return request.flow == 2 && request.queue_delay > 100ms; }) ==
        0);
}

TEST_CASE("flows that each want over half of the capacity get equal shares") {
  worker replica;
  replica.add_stream(80, 30s, {});
  replica.add_stream(240, 30s, {.flow = 2});
  replica.run();
  const auto smaller =
      replica.count([](const call& request) { return request.flow == 1 && request.succeeded(); });
  CHECK(std::abs(100 * smaller / replica.successes() - 50) <= 3);
}

TEST_CASE("fair queuing causes no failure in a burst that FIFO order starts within half of its timeout") {
  worker replica;
  replica.add_burst(30, {.timeout = 10s});
  replica.add_burst(450, {.arrival_time = 200ms, .timeout = 10s});
  replica.add_stream(45, 8s, {.arrival_time = 201ms, .timeout = 60s, .flow = 2});
  replica.run();
  CHECK(replica.failures_since(0s) == 0);
}

TEST_CASE("only a request that is nested more deeply than all running ones starts at the concurrency limit") {
  request_queue queue({.max_concurrency = 1});
  std::vector<request_queue::rejected_request> rejected;
  const time_point now{1000s};
  for (std::uint32_t id = 0; id < 6; ++id)
    queue.push({.id = id, .depth = static_cast<std::uint8_t>(id / 2), .arrived = now}, now);
  for (const std::uint32_t id : {0, 2}) CHECK(queue.pop(now, rejected)->id == id);
  const auto deepest = queue.pop(now, rejected);
  CHECK(deepest->id == 4);
  CHECK_FALSE(queue.pop(now, rejected));
  queue.finish(*deepest, request_queue::ending::completed, 0s, now);
  CHECK(queue.pop(now, rejected)->id == 5);
}

TEST_CASE("fair queuing divides the worker's time, and not the number of requests") {
  worker server;
  server.add_stream(200, 20s, {.work = 2ms, .flow = 1});  // 40% of the capacity
  server.add_stream(20, 20s, {.work = 80ms, .flow = 2});  // 160%
  server.run();
  const auto failures = [&](flow_id flow) {
    return server.count([&](const call& request) {
      return request.flow == flow && request.arrival_time > 5s && !request.succeeded();
    });
  };
  CHECK(failures(1) < 90);  // of 3,000; two long requests in a row take more than a tenth of the timeout
  CHECK(failures(2) < 220);
}

}  // namespace troupe::admission::test
