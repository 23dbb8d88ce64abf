// Tests for client-side adaptive throttling (Beyer et al., "Site Reliability Engineering", chapter 21).
#include "router/retry/throttle.hpp"

#include <algorithm>
#include <cstddef>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/method_traits.hpp>
#include <troupe/random.hpp>

namespace {

using namespace troupe;
using namespace troupe::retry;
using namespace troupe::rpc;

constexpr time_point first_call{1000s};

struct throttle_fixture {
  void record_rejection(criticality level, time_point now) {
    client_throttle.on_sent(level, now);
    client_throttle.on_rejected(level, now, now);
  }
  double reject_probability(criticality level = criticality::normal, duration elapsed = 0s) const {
    return client_throttle.probability(level, first_call + elapsed);
  }

  throttle client_throttle{first_call};
};

/// Simulates callers that each have a throttle, and a service that accepts `capacity` requests per second and
/// rejects the rest.
class overload_simulation {
 public:
  overload_simulation(std::size_t callers, double capacity)
      : callers_(callers, throttle(first_call)), capacity_(capacity) {}

  /// Sends calls at `load` times the service's capacity for the duration `length`. Returns the fraction of
  /// calls that were throttled or rejected.
  double run(double load, duration length) {
    const time_point end = now_ + length;
    int calls = 0;
    int failed = 0;
    while (now_ < end) {
      const double gap = random_.exponential(1 / (load * capacity_));
      now_ += from_seconds(gap);
      tokens_ = std::min(capacity_ / 10, tokens_ + gap * capacity_);
      ++calls;
      failed += try_call(callers_[random_.below(static_cast<std::uint32_t>(callers_.size()))]) ? 0 : 1;
    }
    return static_cast<double>(failed) / calls;
  }

 private:
  bool try_call(throttle& caller) {
    if (caller.should_reject(criticality::normal, random_.uniform(), now_)) return false;
    caller.on_sent(criticality::normal, now_);
    if (tokens_ >= 1) return tokens_ -= 1, true;
    caller.on_rejected(criticality::normal, now_, now_);
    return false;
  }

  std::vector<throttle> callers_;
  double capacity_;
  double tokens_ = 0;
  time_point now_ = first_call;
  random_source random_{11};
};

}  // namespace

TEST_CASE_FIXTURE(
    throttle_fixture,
    "throttling follows the SRE formula and starts when fewer than half of the requests are accepted") {
  for (int i = 0; i < 60; ++i) client_throttle.on_sent(criticality::normal, first_call);
  for (int i = 0; i < 60; ++i) record_rejection(criticality::normal, first_call);
  CHECK(reject_probability() == doctest::Approx(0));
  for (int i = 0; i < 30; ++i) record_rejection(criticality::normal, first_call);
  CHECK(reject_probability() == doctest::Approx(30. / 151));
}

TEST_CASE_FIXTURE(throttle_fixture,
                  "a timeout counts as a rejection only while other requests are being rejected") {
  const auto record_timeout = [&](time_point now) {
    client_throttle.on_sent(criticality::normal, now);
    client_throttle.on_timeout(criticality::normal, now, now);
  };
  for (int i = 0; i < 100; ++i) record_timeout(first_call);
  CHECK(reject_probability() == 0);  // Timeouts alone do not indicate overload.
  record_rejection(criticality::normal, first_call);
  for (int i = 0; i < 200; ++i) record_timeout(first_call);
  CHECK(reject_probability() > .3);
  for (int i = 0; i < 200; ++i) record_timeout(first_call + 500ms);
  CHECK(reject_probability(criticality::normal, 500ms) == 0);
}

TEST_CASE_FIXTURE(throttle_fixture, "the throttle is inactive until it has seen 20 requests") {
  for (int i = 0; i < 19; ++i) record_rejection(criticality::normal, first_call);
  CHECK(reject_probability() == 0);
  record_rejection(criticality::normal, first_call);
  CHECK(reject_probability() > .9);
}

TEST_CASE_FIXTURE(throttle_fixture, "requests in flight count as accepted") {
  for (int i = 0; i < 100; ++i) client_throttle.on_sent(criticality::normal, first_call);
  for (int i = 0; i < 30; ++i) client_throttle.on_rejected(criticality::normal, first_call, first_call);
  CHECK(reject_probability() == 0);
}

TEST_CASE_FIXTURE(throttle_fixture, "a late rejection has the same decayed weight as its request") {
  for (int i = 0; i < 3000; ++i) client_throttle.on_sent(criticality::normal, first_call);
  for (int i = 0; i < 1800; ++i)
    client_throttle.on_rejected(criticality::normal, first_call, first_call + 1s);
  // 1,200 of 3,000 requests were accepted, so the probability is (3,000 - 2 * 1,200) / 3,000.
  CHECK(reject_probability(criticality::normal, 1s) == doctest::Approx(.2).epsilon(.02));
}

TEST_CASE_FIXTURE(throttle_fixture, "the throttle forgets rejections within seconds") {
  for (int i = 0; i < 100; ++i) record_rejection(criticality::normal, first_call);
  CHECK(reject_probability() > .98);
  CHECK(reject_probability(criticality::normal, 20s) == 0);
}

TEST_CASE_FIXTURE(throttle_fixture, "throttling stops half a second after the last rejection by a replica") {
  for (int i = 0; i < 3000; ++i) record_rejection(criticality::normal, first_call);
  CHECK(reject_probability(criticality::normal, 400ms) > .9);
  CHECK(reject_probability(criticality::normal, 500ms) == 0);
  record_rejection(criticality::normal, first_call + 600ms);
  CHECK(reject_probability(criticality::normal, 600ms) == 0);
}

TEST_CASE_FIXTURE(throttle_fixture,
                  "throttling continues if a few requests are accepted between rejections") {
  for (int i = 0; i < 3000; ++i) record_rejection(criticality::normal, first_call);
  for (int i = 1; i <= 40; ++i) {
    const auto now = first_call + i * 20ms;
    client_throttle.on_sent(criticality::normal, now);
    if (i % 8 == 0) client_throttle.on_rejected(criticality::normal, now, now);
  }
  CHECK(reject_probability(criticality::normal, 800ms) > .5);
}

TEST_CASE_FIXTURE(throttle_fixture,
                  "a less critical call is throttled at least as often as a more critical call") {
  for (int i = 0; i < 100; ++i) record_rejection(criticality::normal, first_call);
  for (int i = 0; i < 100; ++i) client_throttle.on_sent(criticality::sheddable, first_call);
  for (int i = 0; i < 100; ++i) client_throttle.on_sent(criticality::critical, first_call);
  CHECK(reject_probability(criticality::sheddable) == reject_probability(criticality::normal));
  CHECK(reject_probability(criticality::critical) == 0);
}

TEST_CASE_FIXTURE(throttle_fixture,
                  "the throttle sends about twice the accepted rate and recovers when the service does") {
  random_source random(11);
  time_point now = first_call;
  const auto run_one_second = [&](int accepts_per_second) {
    int sent = 0;
    int accepted = 0;
    for (int i = 0; i < 1000; ++i) {
      now += 1ms;
      if (client_throttle.should_reject(criticality::normal, random.uniform(), now)) continue;
      ++sent;
      if (accepted * 1000 < accepts_per_second * (i + 1)) {
        ++accepted;
        client_throttle.on_sent(criticality::normal, now);
      } else {
        record_rejection(criticality::normal, now);
      }
    }
    return sent;
  };
  for (int i = 0; i < 60; ++i) run_one_second(100);
  const int sent = run_one_second(100);
  CHECK(sent > 170);
  CHECK(sent < 240);
  int seconds = 0;
  while (run_one_second(1000) < 1000 && seconds < 60) ++seconds;
  CHECK(seconds <= 20);
}

TEST_CASE("throttling ends within 2 s after an overload for any number of callers and any capacity") {
  for (const std::size_t callers : {1, 20, 200}) {
    for (const double capacity : {100., 1000., 3000.}) {
      CAPTURE(callers);
      CAPTURE(capacity);
      overload_simulation simulation(callers, capacity);
      simulation.run(10, 5s);
      (void)simulation.run(.5, 2s);
      CHECK(simulation.run(.5, 2s) < .001);
    }
  }
}
