// Tests which calls a router reports as finished, for one actor and for all of them.
#include "router/open_actor_calls.hpp"

#include <set>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/random.hpp>

namespace open_actor_calls_test {

using namespace troupe;
using router::attempt_record;
using enum rpc::attempt_outcome;

std::vector<attempt_record> attempts(std::initializer_list<rpc::attempt_outcome> outcomes) {
  std::vector<attempt_record> records;
  for (const auto outcome : outcomes) records.emplace_back().outcome = outcome;
  return records;
}

constexpr time_point start{1h};

TEST_CASE("a call to one actor acknowledges the finished calls to all actors") {
  router::open_actor_calls calls;
  calls.end(1, calls.begin(1), attempts({responded}), start);
  calls.end(2, calls.begin(2), attempts({redirected, never_sent, responded}), start);
  calls.begin(3);
  calls.end(4, calls.begin(4), attempts({responded}), start);
  calls.begin(5);
  const auto report = calls.acknowledge(5, start);
  CHECK(report.oldest_open == 5);
  CHECK(report.settled.first == 1);
  CHECK(report.settled.end == 3);
  CHECK_FALSE(report.follows_loss);
}

TEST_CASE("a lost attempt affects only later calls to its own actor, and only while it may arrive") {
  router::open_actor_calls calls;
  calls.end(1, calls.begin(1), attempts({lost, responded}), start);
  calls.end(2, calls.begin(2), attempts({responded}), start);
  calls.begin(1), calls.begin(2);
  CHECK(calls.acknowledge(2, start).settled.first == 2);
  CHECK(calls.acknowledge(2, start).settled.end == 3);
  CHECK_FALSE(calls.acknowledge(2, start).follows_loss);
  CHECK(calls.acknowledge(1, start + rpc::max_lateness - 1s).follows_loss);
  CHECK_FALSE(calls.acknowledge(1, start + rpc::max_lateness).follows_loss);
}

TEST_CASE("a lost attempt may arrive until after the latest deadline, however early its call has ended") {
  router::open_actor_calls calls;
  calls.end(1, calls.begin(1), attempts({lost, responded}), start + 1h);
  calls.end(1, calls.begin(1), attempts({lost, responded}), start + 1s);
  calls.begin(1);
  CHECK(calls.acknowledge(1, start + 1h + rpc::max_lateness - 1s).follows_loss);
  CHECK_FALSE(calls.acknowledge(1, start + 1h + rpc::max_lateness).follows_loss);
}

TEST_CASE("a call that hangs does not keep later calls from being acknowledged") {
  router::open_actor_calls calls;
  calls.begin(1);
  for (int i = 0; i < 1000; ++i) calls.end(2, calls.begin(2), attempts({responded}), start);
  const auto sequence = calls.begin(2);
  CHECK(calls.acknowledge(2, start).settled.first == 2);
  CHECK(calls.acknowledge(2, start).settled.end == sequence);
  CHECK(calls.acknowledge(1, start).oldest_open == 1);
}

TEST_CASE("no open or lost call is ever reported as settled") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    router::open_actor_calls calls;
    std::vector<std::uint64_t> open;
    std::set<std::uint64_t> unsettled;
    for (int step = 0; step < 5000; ++step) {
      unsettled.insert(open.emplace_back(calls.begin(0)));
      const auto range = calls.acknowledge(0, start).settled;
      REQUIRE((unsettled.lower_bound(range.first) == unsettled.lower_bound(range.end)));
      while (random.below(static_cast<std::uint32_t>(open.size() + 3)) > 2) {
        const auto ended = random.below(50) == 0 ? open.begin() : open.end() - 1;
        const bool loses = random.below(400) == 0;
        calls.end(0, *ended, attempts({loses ? lost : responded}), start);
        if (!loses) unsettled.erase(*ended);
        open.erase(ended);
      }
    }
  }
}

}  // namespace open_actor_calls_test
