// Tests for queueing and load shedding in `request_queue`, using one simulated worker in virtual time.
#include "admission/request_queue.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/random.hpp>

namespace {

using namespace troupe;
using namespace troupe::admission;
using rpc::criticality;

// A simulated call: its parameters, followed by its results.
struct call {
  duration arrival_time{0};
  duration work = 10ms;
  duration timeout = 1s;
  duration await_time{0};
  duration work_after_await{0};
  rpc::criticality criticality = criticality::normal;
  flow_id flow = 1;
  duration chain_age{0};
  float cost = rpc::no_cost;

  // The remaining fields are set by `worker::run`.
  float shedding_priority = 0;
  std::optional<duration> queue_delay{};
  std::optional<rejection> rejected{};

  std::optional<duration> latency{};

  bool succeeded() const { return latency && *latency <= timeout; }
};

// A replica with one worker, which executes `calls` in the order that its `request_queue` chooses.
class worker {
 public:
  explicit worker(const options& config = {}) : queue_(config), max_queue_delay_(config.max_queue_delay) {}

  void add_burst(int count, const call& prototype) {
    calls.insert(calls.end(), static_cast<std::size_t>(count), prototype);
  }
  /// Adds evenly spaced calls for `length`, starting at the arrival time of `prototype`.
  void add_stream(double per_second, duration length, call prototype) {
    for (const auto end = prototype.arrival_time + length; prototype.arrival_time < end;
         prototype.arrival_time += from_seconds(1 / per_second))
      calls.push_back(prototype);
  }

  /// Runs the simulation until all calls have ended. Until `closed_loop_until`, the caller whose calls have
  /// `flow` set to 1 keeps a constant number of calls in flight: it sends a new call whenever one of its
  /// calls is rejected or has finished its `work`.
  void run(duration closed_loop_until = 0s) {
    std::stable_sort(calls.begin(), calls.end(),
                     [](const call& a, const call& b) { return a.arrival_time < b.arrival_time; });
    const auto planned_count = calls.size();
    closed_loop_until_ = closed_loop_until;
    for (std::uint32_t next = 0; next < planned_count || !queue_.empty() || !suspended_.empty();) {
      // Advance the clock to the next event.
      auto wake_time = next < planned_count ? calls[next].arrival_time : duration::max();
      if (!queue_.empty()) wake_time = std::min(wake_time, queue_.next_start() - to_time_point(0s));
      if (!suspended_.empty()) wake_time = std::min(wake_time, suspended_.begin()->first);
      now_ = std::max(now_, wake_time);
      resume_handlers();
      while (next < planned_count && calls[next].arrival_time <= now_) push(next++);
      const auto turn_end = now_ + 1ms;
      do start_next();
      while (!queue_.empty() && now_ < turn_end && to_time_point(now_) >= queue_.next_start());
    }
  }

  std::ptrdiff_t count(const std::function<bool(const call&)>& predicate) const {
    return std::count_if(calls.begin(), calls.end(), predicate);
  }
  std::ptrdiff_t failures_since(duration time) const {
    return count([&](const call& request) { return request.arrival_time >= time && !request.succeeded(); });
  }
  std::ptrdiff_t successes() const { return std::ssize(calls) - failures_since(0s); }
  std::ptrdiff_t rejections(reject_reason reason) const {
    return count([&](const call& request) { return request.rejected && request.rejected->reason == reason; });
  }

  std::vector<call> calls;
  std::vector<std::uint32_t> start_order;

 private:
  static time_point to_time_point(duration time) { return time_point(1000s + time); }

  void push(std::uint32_t id) {
    auto& arrival = calls[id];
    arrival.shedding_priority = static_cast<float>(random_.uniform());
    queue_.push({.id = id,
                 .cost = arrival.cost,
                 .criticality = arrival.criticality,
                 .flow = arrival.flow,
                 .shedding_priority = arrival.shedding_priority,
                 .arrived = to_time_point(arrival.arrival_time),
                 .chain_age = arrival.chain_age,
                 .deadline = to_time_point(arrival.arrival_time + arrival.timeout),
                 .max_queue_delay = max_queue_delay_},
                to_time_point(now_));
  }

  /// Resumes every suspended handler whose `await_time` has elapsed. As in a real service, resumed handlers
  /// run before any new request starts.
  void resume_handlers() {
    for (const auto cutoff = now_; !suspended_.empty() && suspended_.begin()->first <= cutoff;) {
      const auto id = suspended_.extract(suspended_.begin()).mapped();
      auto& resumed = calls[id];
      now_ += resumed.work_after_await;
      queue_.record_resumed_work(resumed.work_after_await);
      resumed.latency = now_ - resumed.arrival_time;
      const auto start = to_time_point(resumed.arrival_time + *resumed.queue_delay);
      queue_.record_execution({.cost = resumed.cost,
                               .arrived = to_time_point(resumed.arrival_time),
                               .deadline = to_time_point(resumed.arrival_time + resumed.timeout)},
                              start, start + resumed.work, to_time_point(now_));
    }
  }

  void start_next() {
    std::vector<request_queue::rejected_request> rejected;
    if (to_time_point(now_) >= queue_.next_start() || queue_.empty())
      queue_.record_work(std::exchange(last_start_, {}), to_time_point(now_));
    const auto next = queue_.pop(to_time_point(now_), rejected);
    for (const auto& entry : rejected) {
      calls[entry.id].rejected = entry.rejection;
      replace_closed_loop_call(entry.id);
    }
    if (!next) return;
    last_start_ = *next;
    auto& started = calls[next->id];
    if (now_ < started.arrival_time + started.timeout) {
      start_order.push_back(next->id);
      started.queue_delay = now_ - started.arrival_time;
      now_ += started.work;
      suspended_.emplace(now_ + started.await_time, next->id);
    }
    replace_closed_loop_call(next->id);
    if (queue_.empty()) queue_.record_work(std::exchange(last_start_, {}), to_time_point(now_));
  }

  void replace_closed_loop_call(std::uint32_t id) {
    if (now_ >= closed_loop_until_ || calls[id].flow != 1) return;
    calls.push_back({.arrival_time = now_, .work = calls[id].work, .timeout = calls[id].timeout});
    push(static_cast<std::uint32_t>(calls.size() - 1));
  }

  request_queue queue_;
  duration max_queue_delay_;
  request_queue::start last_start_;
  std::multimap<duration, std::uint32_t> suspended_;  // call IDs, keyed by resume time
  random_source random_{5};
  duration now_{0};
  duration closed_loop_until_{0};
};

}  // namespace

TEST_CASE("requests with ample time start in arrival order regardless of priority" *
          doctest::test_suite("slow")) {
  worker replica;
  replica.add_burst(2000, {.timeout = 60s, .criticality = criticality::sheddable});
  replica.add_burst(10,
                    {.arrival_time = 1s, .timeout = 30s, .criticality = criticality::critical, .flow = 2});
  replica.run();
  CHECK(replica.failures_since(0s) == 0);
  CHECK(std::is_sorted(replica.start_order.begin(), replica.start_order.end()));
}

TEST_CASE("a nested call is queued by the start time of its call chain") {
  worker replica;
  replica.calls = {{}, {.arrival_time = 1ms}, {.arrival_time = 2ms, .chain_age = 50ms}};
  replica.run();
  CHECK(replica.start_order == std::vector<std::uint32_t>{0, 2, 1});
}

TEST_CASE("a burst that barely fits within its deadline is served completely") {
  worker replica;
  replica.add_burst(2000, {.timeout = 20'100ms});
  replica.run();
  CHECK(replica.failures_since(0s) == 0);
}

TEST_CASE("only the excess is rejected if a burst does not fit within its deadline") {
  worker replica;
  replica.add_burst(2000, {.timeout = 19s});
  replica.run();
  CHECK(replica.successes() >= 1895);
}

TEST_CASE("a burst on top of a steady load causes no more failures than with a FIFO queue") {
  const auto count_failures = [](const options& config) {
    worker replica(config);
    replica.add_stream(50, 10s, {});
    replica.add_burst(104, {.arrival_time = 3s});
    replica.run();
    return replica.failures_since(0s);
  };
  const auto fifo_failures =
      count_failures({.deadline_check = false, .priority_shedding = false, .fair_queuing = false});
  CHECK(fifo_failures > 0);
  CHECK(count_failures({}) <= fifo_failures);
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
  CHECK(replica.rejections(reject_reason::priority_shedding) > 5500);
  const auto out_of_order = replica.count([](const call& request) {
    return request.arrival_time > 3s && request.arrival_time < 28s &&
           (request.succeeded() ? request.shedding_priority < 0.4 : request.shedding_priority > 0.9);
  });
  CHECK(out_of_order < 30);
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
  const auto count_failures = [](const options& config, const call& victim) {
    worker replica(config);
    replica.add_stream(1000, 10s, {});
    replica.add_stream(10, 10s, victim);
    replica.run();
    CHECK((replica.rejections(reject_reason::fair_queuing) > 0) == (config.fair_queuing && victim.flow == 2));
    return replica.count([&](const call& request) {
      return request.flow == victim.flow && request.criticality == victim.criticality && !request.succeeded();
    });
  };
  CHECK(count_failures({}, {.criticality = criticality::critical}) == 0);
  CHECK(count_failures({.priority_shedding = false}, {.criticality = criticality::critical}) > 50);
  CHECK(count_failures({}, {.flow = 2}) == 0);
  CHECK(count_failures({.fair_queuing = false}, {.flow = 2}) > 50);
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

TEST_CASE("with all shedding stages disabled a request is rejected only after its deadline") {
  worker replica({.deadline_check = false, .priority_shedding = false, .fair_queuing = false});
  replica.add_stream(300, 10s, {});
  replica.run();
  CHECK(replica.count(
            [](const call& request) { return request.rejected && request.rejected->waited < 1s; }) == 0);
  CHECK(std::is_sorted(replica.start_order.begin(), replica.start_order.end()));
}

TEST_CASE("a rejection message includes the measurements that caused it") {
  worker replica({.priority_shedding = false});
  replica.add_burst(200, {});
  replica.run();
  REQUIRE(replica.calls.back().rejected);
  CHECK(describe(*replica.calls.back().rejected) ==
        "overloaded (deadline_check): the request cannot meet its deadline (queue length 119, waited 810 ms, "
        "expected further wait 190 ms, allowed wait 180 ms, expected execution time 10 ms); increase the "
        "timeout "
        "or add replicas");
}

TEST_CASE("a modest flow does not wait behind one that surges" * doctest::test_suite("slow")) {
  for (const double modest_rate : {5.0, 20.0, 40.0}) {
    CAPTURE(modest_rate);
    worker replica;
    replica.add_stream(110, 60s, {.timeout = 10s});
    replica.add_stream(modest_rate, 60s, {.timeout = 10s, .flow = 2});
    replica.run();
    CHECK(replica.count([](const call& request) { return request.flow == 2 && !request.succeeded(); }) == 0);
    // For one timeout, a flow that needs over 20% of the capacity can overtake only in part.
    const duration since = modest_rate <= 20 ? 0s : 11s;
    CHECK(replica.count([&](const call& request) {
      return request.flow == 2 && request.arrival_time >= since && request.queue_delay > 200ms;
    }) == 0);
  }
}

TEST_CASE("a modest flow does not wait behind a caller that keeps many calls in flight") {
  worker replica;
  replica.add_burst(100, {.timeout = 10s});
  replica.add_stream(10, 20s, {.arrival_time = 2s, .timeout = 10s, .flow = 2});
  replica.run(30s);
  CHECK(replica.failures_since(0s) == 0);
  CHECK(replica.count([](const call& request) { return request.flow == 2 && request.queue_delay > 20ms; }) ==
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

TEST_CASE("fair queuing causes no failure in a burst that FIFO order starts within 80% of its timeout") {
  worker replica;
  replica.add_burst(30, {.timeout = 10s});
  replica.add_burst(770, {.arrival_time = 200ms, .timeout = 10s});
  replica.add_stream(45, 8s, {.arrival_time = 201ms, .timeout = 60s, .flow = 2});
  replica.run();
  CHECK(replica.failures_since(0s) == 0);
}

TEST_CASE("only a request that is nested deeply enough starts at the concurrency limit") {
  request_queue queue({});
  std::vector<request_queue::rejected_request> rejected;
  const time_point now{1000s};
  for (std::uint32_t id = 0; id < 6; ++id)
    queue.push({.id = id, .depth = static_cast<std::uint8_t>(id % 3), .arrived = now}, now);
  CHECK_FALSE(queue.pop(now, rejected, 3));
  for (const std::uint32_t id : {2, 5}) CHECK(queue.pop(now, rejected, 2)->id == id);
  CHECK_FALSE(queue.pop(now, rejected, 2));
  for (const std::uint32_t id : {0, 1, 3, 4}) CHECK(queue.pop(now, rejected)->id == id);
}

TEST_CASE("fair queuing divides the work by the requests' costs, and not by their number") {
  worker server;
  server.add_stream(200, 20s, {.work = 2ms, .flow = 1, .cost = .25});  // 40% of the capacity
  server.add_stream(20, 20s, {.work = 80ms, .flow = 2, .cost = 10});   // 160%
  server.run();
  const auto failures = [&](flow_id flow) {
    return server.count([&](const call& request) {
      return request.flow == flow && request.arrival_time > 5s && !request.succeeded();
    });
  };
  CHECK(failures(1) < 30);
  CHECK(failures(2) < 220);
}
