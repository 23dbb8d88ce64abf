// Runs the adaptive concurrency limit against a simulated server with a thread pool.
#include "attach/core/adaptive_limit.hpp"

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <set>

#include <doctest/doctest.h>

#include <troupe/random.hpp>

namespace troupe::attach::test::limits {

/// Calls arrive at random, and wait for the limit for at most half of their timeout. The server runs them in
/// FIFO order, and skips those that have timed out. Times are in seconds.
struct simulation {
  static constexpr double timeout = 4;

  explicit simulation(std::size_t threads) {
    for (std::size_t i = 0; i < threads; ++i) free_at.insert(0);
  }

  /// Returns the calls per second that have succeeded.
  double run(double seconds, double rate, const std::function<double()>& service_time) {
    constexpr double step = .002;
    successes = limited_steps = 0;
    for (const double end = now + seconds; now < end; now += step) {
      if (random.uniform() < rate * step) waiting.push_back(now);
      for (; !running.empty() && running.begin()->first <= now; running.erase(running.begin())) {
        const auto& [ticket, latency] = running.begin()->second;
        limit.on_finish(ticket, latency, from_seconds(timeout));
        successes += latency.has_value();
      }
      while (!waiting.empty() && waiting.front() < now - timeout / 2) waiting.pop_front();
      for (; !waiting.empty() && (limit.limit() == 0 || running.size() < limit.limit()); waiting.pop_front())
        start(waiting.front() + timeout, service_time());
      limited_steps += !waiting.empty();
    }
    return successes / seconds;
  }

  void start(double deadline, double service_time) {
    const double begin = std::max(now, free_at.extract(free_at.begin()).value()), end = begin + service_time;
    free_at.insert(begin < deadline ? end : begin);
    const auto latency = end <= deadline ? std::optional(from_seconds(end - now)) : std::nullopt;
    running.emplace(std::min(end, deadline), std::pair(limit.on_start(), latency));
  }

  adaptive_limit limit;
  random_source random{1};
  double now = 0;
  int successes = 0, limited_steps = 0;
  std::multiset<double> free_at;
  std::deque<double> waiting;
  std::multimap<double, std::pair<adaptive_limit::ticket, std::optional<duration>>> running;
};

auto constant(double seconds) {
  return [seconds] { return seconds; };
}

TEST_CASE("an overloaded thread pool keeps its goodput, and the limit ends with the overload") {
  for (const auto& [threads, service_time] : {std::pair(4u, .4), {1u, .1}, {4u, .04}, {32u, .6}})
    for (const double overload : {1.3, 2., 4.})
      for (const bool varies : {false, true}) {
        const double mean = service_time, capacity = threads / mean;
        INFO("capacity ", capacity, ", overload ", overload, ", varies ", varies);
        simulation server(threads);
        const auto next = [&] { return varies ? 2 * mean * server.random.uniform() : mean; };
        server.run(10, overload * capacity, next);
        CHECK(server.run(120, overload * capacity, next) > .85 * capacity);
        server.run(40, capacity / 5, next);
        server.run(20, capacity / 5, next);
        CHECK(server.limited_steps == 0);
      }
}

TEST_CASE("a pool that becomes slower under the same load keeps its goodput") {
  simulation server(4);
  server.run(20, 20, constant(.05));
  server.run(20, 20, constant(.5));
  CHECK(server.run(60, 20, constant(.5)) > .9 * 8);
}

TEST_CASE("a server without a queue is not limited if it is slow, or suddenly becomes so") {
  simulation server(10'000);
  for (const double service_time : {.01, 1.5, .01, 3.}) {
    server.run(30, 200, constant(service_time));
    CHECK(server.limited_steps == 0);
  }
  server.run(60, 200, [&] { return server.random.uniform() < .5 ? 10 : .01; });
  CHECK(server.limited_steps == 0);
}

TEST_CASE("a limit that does not lower the latency ends") {
  simulation server(10'000);
  const double successes = server.run(200, 50, [&] { return .2 + server.now / 150; });
  CHECK(successes > .95 * 50);
  CHECK(server.limit.limit() == 0);
}

}  // namespace troupe::attach::test::limits
