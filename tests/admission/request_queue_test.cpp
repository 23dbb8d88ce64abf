// The request queue in front of one worker, in virtual time.
#include "admission/request_queue.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/base/random.hpp>

namespace {

using namespace troupe;
using namespace troupe::admission;
using rpc::criticality;

struct call {
  duration at{0};
  duration work = 10ms;
  duration timeout = 1s;
  duration awaits{0};
  duration later_work{0};  // after the await
  rpc::criticality criticality = criticality::normal;
  flow_id flow = 1;
  duration age{0};

  // Results.
  float level = 0;
  std::optional<duration> waited{};
  std::optional<rejection> rejected{};

  std::optional<duration> latency{};

  bool succeeded() const { return latency && *latency <= timeout; }
};

class worker {
 public:
  explicit worker(const options& config = {}) : queue_(config) {}

  void add_burst(int count, const call& model) {
    calls.insert(calls.end(), static_cast<std::size_t>(count), model);
  }
  /// Evenly spaced from `model.at` on.
  void add_stream(double per_second, duration length, call model) {
    for (const auto end = model.at + length; model.at < end; model.at += from_seconds(1 / per_second))
      calls.push_back(model);
  }

  /// Until `closed_until`, a call that ends is followed at once by an equal one if it is of flow 1.
  void run(duration closed_until = 0s) {
    std::stable_sort(calls.begin(), calls.end(), [](const call& a, const call& b) { return a.at < b.at; });
    const auto planned = calls.size();
    closed_until_ = closed_until;
    for (std::uint32_t next = 0; next < planned || !queue_.empty() || !suspended_.empty();) {
      // Sleeps until there is something to do.
      auto wake = next < planned ? calls[next].at : duration::max();
      if (!queue_.empty()) wake = std::min(wake, queue_.next_start() - clock(0s));
      if (!suspended_.empty()) wake = std::min(wake, suspended_.begin()->first);
      now_ = std::max(now_, wake);
      resume_handlers();
      while (next < planned && calls[next].at <= now_) push(next++);
      const auto turn_ends = now_ + 1ms;
      do start_next();
      while (!queue_.empty() && now_ < turn_ends && clock(now_) >= queue_.next_start());
    }
  }

  std::ptrdiff_t count(const std::function<bool(const call&)>& matches) const {
    return std::count_if(calls.begin(), calls.end(), matches);
  }
  std::ptrdiff_t failures_since(duration time) const {
    return count([&](const call& each) { return each.at >= time && !each.succeeded(); });
  }
  std::ptrdiff_t successes() const { return std::ssize(calls) - failures_since(0s); }
  std::ptrdiff_t rejections(reject_reason reason) const {
    return count([&](const call& each) { return each.rejected && each.rejected->reason == reason; });
  }

  std::vector<call> calls;
  std::vector<std::uint32_t> start_order;

 private:
  static time_point clock(duration time) { return time_point(1000s + time); }

  void push(std::uint32_t id) {
    auto& arrival = calls[id];
    arrival.level = static_cast<float>(random_.uniform());
    queue_.push({.id = id,
                 .criticality = arrival.criticality,
                 .flow = arrival.flow,
                 .level = arrival.level,
                 .arrived = clock(arrival.at),
                 .age = arrival.age,
                 .deadline = clock(arrival.at + arrival.timeout)},
                clock(now_));
  }

  /// As in a service's actor, all handlers that are ready run before a new one starts.
  void resume_handlers() {
    for (const auto ready = now_; !suspended_.empty() && suspended_.begin()->first <= ready;) {
      const auto id = suspended_.extract(suspended_.begin()).mapped();
      auto& resumed = calls[id];
      now_ += resumed.later_work;
      queue_.record_resumed_work(resumed.later_work);
      resumed.latency = now_ - resumed.at;
      const auto start = clock(resumed.at + *resumed.waited);
      queue_.record_execution({.arrived = clock(resumed.at), .deadline = clock(resumed.at + resumed.timeout)},
                              start, start + resumed.work, clock(now_));
    }
  }

  void start_next() {
    std::vector<request_queue::rejected_request> rejected;
    const auto id = queue_.pop(clock(now_), rejected);
    for (const auto& each : rejected) {
      calls[each.id].rejected = each.rejection;
      follow_up(each.id);
    }
    if (!id) return;
    auto& started = calls[*id];
    if (now_ < started.at + started.timeout) {
      start_order.push_back(*id);
      started.waited = now_ - started.at;
      now_ += started.work;
      suspended_.emplace(now_ + started.awaits, *id);
    }
    follow_up(*id);
  }

  void follow_up(std::uint32_t id) {
    if (now_ >= closed_until_ || calls[id].flow != 1) return;
    calls.push_back({.at = now_, .work = calls[id].work, .timeout = calls[id].timeout});
    push(static_cast<std::uint32_t>(calls.size() - 1));
  }

  request_queue queue_;
  std::multimap<duration, std::uint32_t> suspended_;  // by the end of their await
  random_source random_{5};
  duration now_{0};
  duration closed_until_{0};
};

}  // namespace

TEST_CASE("requests with time to spare start in the order of their arrival, whatever their priority") {
  worker replica;
  replica.add_burst(2000, {.timeout = 60s, .criticality = criticality::sheddable});
  replica.add_burst(10, {.at = 1s, .timeout = 30s, .criticality = criticality::critical, .flow = 2});
  replica.run();
  CHECK(replica.failures_since(0s) == 0);
  CHECK(std::is_sorted(replica.start_order.begin(), replica.start_order.end()));
}

TEST_CASE("a nested call takes its place by the start of its chain") {
  worker replica;
  replica.calls = {{}, {.at = 1ms}, {.at = 2ms, .age = 50ms}};
  replica.run();
  CHECK(replica.start_order == std::vector<std::uint32_t>{0, 2, 1});
}

TEST_CASE("a burst that only just fits its deadline is served completely") {
  worker replica;
  replica.add_burst(2000, {.timeout = 20'100ms});
  replica.run();
  CHECK(replica.failures_since(0s) == 0);
}

TEST_CASE("of a burst that does not fit, only the excess is rejected") {
  worker replica;
  replica.add_burst(2000, {.timeout = 19s});
  replica.run();
  CHECK(replica.successes() >= 1895);
}

TEST_CASE("a burst on top of a steady load loses no more calls than with a FIFO queue") {
  const auto failures = [](const options& config) {
    worker replica(config);
    replica.add_stream(50, 10s, {});
    replica.add_burst(104, {.at = 3s});
    replica.run();
    return replica.failures_since(0s);
  };
  const auto with_fifo =
      failures({.deadline_check = false, .priority_shedding = false, .fair_queuing = false});
  CHECK(with_fifo > 0);
  CHECK(failures({}) <= with_fifo);
}

TEST_CASE("earlier slow calls do not cause rejections of a burst of fast ones") {
  worker replica;
  replica.add_stream(20, 5s, {.work = 500ms, .timeout = 2s});
  replica.add_burst(1000, {.at = 9s, .work = 1ms, .timeout = 1300ms});
  replica.run();
  CHECK(replica.failures_since(9s) == 0);
}

TEST_CASE("an idle replica starts a request however long its method usually takes") {
  worker replica;
  replica.add_stream(100, 5s, {.work = 100ms});
  replica.add_stream(1, 10s, {.at = 6200ms, .work = 1ms, .timeout = 5ms});
  replica.run();
  CHECK(replica.failures_since(6200ms) == 0);
}

TEST_CASE("under overload the worker stays busy with requests that succeed, and low levels are shed") {
  worker replica;
  duration awaits{0};
  SUBCASE("handlers only compute") {}
  SUBCASE("handlers also await something for most of the timeout") { awaits = 600ms; }
  replica.add_stream(300, 30s, {.awaits = awaits});
  replica.run();
  CHECK(replica.successes() > 2900);
  CHECK(replica.rejections(reject_reason::priority_shedding) > 5500);
  const auto out_of_order = replica.count([](const call& each) {
    return each.at > 3s && each.at < 28s && (each.succeeded() ? each.level < 0.4 : each.level > 0.9);
  });
  CHECK(out_of_order < 30);
}

TEST_CASE("goodput stays high if handlers await first and compute afterwards") {
  for (const duration awaits : {5ms, 50ms, 200ms, 500ms})
    for (const double per_second : {150.0, 300.0, 1000.0}) {
      CAPTURE(to_millis(awaits));
      CAPTURE(per_second);
      worker replica;
      replica.add_stream(per_second, 40s, {.work = 10us, .awaits = awaits, .later_work = 10ms});
      replica.run();
      CHECK(replica.count([](const call& each) { return each.at >= 20s && each.succeeded(); }) > 1800);
    }
}

TEST_CASE("one late call does not get a batch rejected whose first calls were slow") {
  worker replica;
  replica.add_burst(20, {.work = 100ms, .timeout = 30s});
  replica.add_burst(3000, {.work = 1ms, .timeout = 30s});
  replica.add_stream(2, 5s, {.work = 0ms, .timeout = 50ms, .flow = 2});
  replica.run();
  CHECK(replica.count([](const call& each) { return each.flow == 1 && !each.succeeded(); }) == 0);
}

TEST_CASE("critical calls and a modest caller lose nothing next to a greedy caller") {
  const auto losses = [](const options& config, const call& other) {
    worker replica(config);
    replica.add_stream(1000, 10s, {});
    replica.add_stream(10, 10s, other);
    replica.run();
    CHECK((replica.rejections(reject_reason::fair_queuing) > 0) == (config.fair_queuing && other.flow == 2));
    return replica.count([&](const call& each) {
      return each.flow == other.flow && each.criticality == other.criticality && !each.succeeded();
    });
  };
  CHECK(losses({}, {.criticality = criticality::critical}) == 0);
  CHECK(losses({.priority_shedding = false}, {.criticality = criticality::critical}) > 50);
  CHECK(losses({}, {.flow = 2}) == 0);
  CHECK(losses({.fair_queuing = false}, {.flow = 2}) > 50);
}

TEST_CASE("calls with short deadlines overtake a batch, and the batch loses nothing") {
  worker replica;
  replica.add_burst(2000, {.timeout = 60s});
  replica.add_stream(5, 20s, {.at = 100ms, .timeout = 200ms});
  replica.run();
  CHECK(replica.failures_since(0s) == 0);
}

TEST_CASE("calls whose deadlines nobody could meet do not cause rejections of others") {
  worker replica;
  replica.add_burst(64, {.timeout = 30s});
  replica.add_stream(20, 60s, {.timeout = 2ms, .flow = 2});
  replica.run(60s);
  CHECK(replica.count([](const call& each) { return each.flow == 1 && !each.succeeded(); }) == 0);
}

TEST_CASE("callers that wait for their responses recover from a pause of the replica") {
  for (const int callers : {16, 50, 64, 75}) {
    CAPTURE(callers);
    worker replica;
    replica.add_burst(callers, {});
    replica.add_burst(1, {.at = 5s, .work = 2s, .timeout = 10s, .flow = 2});
    replica.run(60s);
    CHECK(replica.failures_since(0s) > 0);
    CHECK(replica.failures_since(12s) == 0);
  }
}

TEST_CASE("quick calls of a method are not judged by its slow calls with longer timeouts") {
  worker replica;
  replica.add_burst(50, {});
  replica.add_stream(20, 60s, {.work = 1ms, .timeout = 30s, .awaits = 700ms, .flow = 2});
  replica.add_burst(1, {.at = 5s, .work = 2s, .timeout = 10s, .flow = 3});
  replica.run(60s);
  CHECK(replica.failures_since(12s) == 0);
}

TEST_CASE("a full queue rejects the lowest priority, not the latest arrival") {
  worker replica({.max_queue_size = 50});
  replica.add_stream(1000, 10s, {.timeout = 1h});
  replica.add_stream(10, 10s, {.timeout = 1h, .flow = 2});
  replica.run();
  CHECK(replica.count([](const call& each) { return each.flow == 2 && !each.succeeded(); }) == 0);
  CHECK(replica.rejections(reject_reason::queue_size_limit) == replica.failures_since(0s));
  CHECK(replica.successes() == doctest::Approx(1050).epsilon(.01));
}

TEST_CASE("with max_queue_delay no request waits longer, and a light load is unaffected") {
  worker replica({.max_queue_delay = 50ms});
  replica.add_stream(300, 10s, {.timeout = 1h});
  replica.add_stream(90, 10s, {.at = 11s, .timeout = 1h});
  replica.run();
  CHECK(replica.count([](const call& each) { return each.waited > 50ms; }) == 0);
  CHECK(replica.successes() > 1890);
  CHECK(replica.rejections(reject_reason::queue_delay_limit) == replica.failures_since(0s));
  CHECK(replica.failures_since(11s) == 0);
}

TEST_CASE("with all stages off, a request is rejected only once its deadline has passed") {
  worker replica({.deadline_check = false, .priority_shedding = false, .fair_queuing = false});
  replica.add_stream(300, 10s, {});
  replica.run();
  CHECK(replica.count([](const call& each) { return each.rejected && each.rejected->waited < 1s; }) == 0);
  CHECK(std::is_sorted(replica.start_order.begin(), replica.start_order.end()));
}

TEST_CASE("a rejection carries the figures that led to it") {
  worker replica({.priority_shedding = false});
  replica.add_burst(200, {});
  replica.run();
  REQUIRE(replica.calls.back().rejected);
  CHECK(
      describe(*replica.calls.back().rejected) ==
      "overloaded (deadline_check): the request cannot meet its deadline (queue length 119, waited 810 ms, "
      "expected further wait 190 ms, allowed 180 ms, expected execution time 10 ms); allow more time or add "
      "replicas");
}
