// How callers of a service that refuses learn to hold back.
#include "router/retry/throttle.hpp"

#include <algorithm>
#include <cstddef>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/base/random.hpp>
#include <troupe/rpc/criticality.hpp>

namespace {

using namespace troupe;
using namespace troupe::retry;
using namespace troupe::rpc;

constexpr time_point first_call{1000s};

/// A throttle, and what the tests ask of it.
struct throttle_fixture {
  void refuse(criticality of, time_point now) {
    it.sent(of, now);
    it.refused(of, now, now);
  }
  double chance(criticality of = criticality::normal, duration later = 0s) const {
    return it.probability(of, first_call + later);
  }

  throttle it{first_call};
};

/// Callers with a throttle each, and a service that takes `capacity` requests a second and refuses the rest.
class storm {
 public:
  storm(std::size_t callers, double capacity)
      : callers_(callers, throttle(first_call)), capacity_(capacity) {}

  /// `load` times the capacity for so long. Returns the share of the calls that failed.
  double play(double load, duration length) {
    const time_point end = now_ + length;
    int calls = 0;
    int failed = 0;
    while (now_ < end) {
      const double gap = random_.exponential(1 / (load * capacity_));
      now_ += from_seconds(gap);
      room_ = std::min(capacity_ / 10, room_ + gap * capacity_);
      ++calls;
      failed += is_taken(callers_[random_.below(static_cast<std::uint32_t>(callers_.size()))]) ? 0 : 1;
    }
    return static_cast<double>(failed) / calls;
  }

 private:
  bool is_taken(throttle& by) {
    if (by.refuses(criticality::normal, random_.uniform(), now_)) return false;
    by.sent(criticality::normal, now_);
    if (room_ >= 1) return room_ -= 1, true;
    by.refused(criticality::normal, now_, now_);
    return false;
  }

  std::vector<throttle> callers_;
  double capacity_;
  double room_ = 0;
  time_point now_ = first_call;
  random_source random_{11};
};

}  // namespace

TEST_CASE_FIXTURE(throttle_fixture,
                  "the throttle is the book's formula: it begins where less than half is accepted") {
  for (int i = 0; i < 60; ++i) it.sent(criticality::normal, first_call);
  for (int i = 0; i < 60; ++i) refuse(criticality::normal, first_call);
  CHECK(chance() == doctest::Approx(0));
  for (int i = 0; i < 30; ++i) refuse(criticality::normal, first_call);
  CHECK(chance() == doctest::Approx(30. / 151));
}

TEST_CASE_FIXTURE(throttle_fixture, "no answer in time counts as a refusal only while others are refused") {
  const auto expire = [&](time_point now) {
    it.sent(criticality::normal, now);
    it.unanswered(criticality::normal, now, now);
  };
  for (int i = 0; i < 100; ++i) expire(first_call);
  CHECK(chance() == 0);  // impatient callers of a service that refuses nobody
  refuse(criticality::normal, first_call);
  for (int i = 0; i < 200; ++i) expire(first_call);
  CHECK(chance() > .3);
  for (int i = 0; i < 200; ++i) expire(first_call + 500ms);
  CHECK(chance(criticality::normal, 500ms) == 0);
}

TEST_CASE_FIXTURE(throttle_fixture, "the throttle does nothing before there is evidence") {
  for (int i = 0; i < 19; ++i) refuse(criticality::normal, first_call);
  CHECK(chance() == 0);
  refuse(criticality::normal, first_call);
  CHECK(chance() > .9);
}

TEST_CASE_FIXTURE(throttle_fixture, "the throttle counts on what has no answer yet") {
  for (int i = 0; i < 100; ++i) it.sent(criticality::normal, first_call);
  for (int i = 0; i < 30; ++i) it.refused(criticality::normal, first_call, first_call);
  CHECK(chance() == 0);
}

TEST_CASE_FIXTURE(throttle_fixture, "a refusal that comes late weighs as much as its request still does") {
  for (int i = 0; i < 3000; ++i) it.sent(criticality::normal, first_call);
  for (int i = 0; i < 1800; ++i) it.refused(criticality::normal, first_call, first_call + 1s);
  // 1,200 of 3,000 were taken.
  CHECK(chance(criticality::normal, 1s) == doctest::Approx(.2).epsilon(.02));
}

TEST_CASE_FIXTURE(throttle_fixture, "the throttle forgets within seconds") {
  for (int i = 0; i < 100; ++i) refuse(criticality::normal, first_call);
  CHECK(chance() > .98);
  CHECK(chance(criticality::normal, 20s) == 0);  // 13 of them left
}

TEST_CASE_FIXTURE(throttle_fixture,
                  "the throttle stops half a second after the last rejection by a replica") {
  for (int i = 0; i < 3000; ++i) refuse(criticality::normal, first_call);
  CHECK(chance(criticality::normal, 400ms) > .9);
  CHECK(chance(criticality::normal, 500ms) == 0);
  refuse(criticality::normal, first_call + 600ms);
  CHECK(chance(criticality::normal, 600ms) == 0);
}

TEST_CASE_FIXTURE(throttle_fixture, "the throttle does not take a few unrefused ones for a recovery") {
  for (int i = 0; i < 3000; ++i) refuse(criticality::normal, first_call);
  for (int i = 1; i <= 40; ++i) {
    const auto now = first_call + i * 20ms;
    it.sent(criticality::normal, now);
    if (i % 8 == 0) it.refused(criticality::normal, now, now);
  }
  CHECK(chance(criticality::normal, 800ms) > .5);
}

TEST_CASE_FIXTURE(throttle_fixture,
                  "the throttle holds back what is less critical at least as much as what is more") {
  for (int i = 0; i < 100; ++i) refuse(criticality::normal, first_call);
  for (int i = 0; i < 100; ++i) it.sent(criticality::sheddable, first_call);
  for (int i = 0; i < 100; ++i) it.sent(criticality::critical, first_call);
  CHECK(chance(criticality::sheddable) == chance(criticality::normal));
  CHECK(chance(criticality::critical) == 0);
}

TEST_CASE_FIXTURE(throttle_fixture,
                  "the throttle sends about twice what is accepted, and recovers with the service") {
  random_source random(11);
  time_point now = first_call;
  const auto second = [&](int accepts_a_second) {
    int sent = 0;
    int accepted = 0;
    for (int i = 0; i < 1000; ++i) {
      now += 1ms;
      if (it.refuses(criticality::normal, random.uniform(), now)) continue;
      ++sent;
      if (accepted * 1000 < accepts_a_second * (i + 1)) {
        ++accepted;
        it.sent(criticality::normal, now);
      } else {
        refuse(criticality::normal, now);
      }
    }
    return sent;
  };
  for (int i = 0; i < 60; ++i) second(100);
  const int sent = second(100);
  CHECK(sent > 170);
  CHECK(sent < 240);
  int seconds = 0;
  while (second(1000) < 1000 && seconds < 60) ++seconds;
  CHECK(seconds <= 20);
}

TEST_CASE("callers of any number and size are let in again within 2 s after a storm") {
  for (const std::size_t callers : {1, 20, 200}) {
    for (const double capacity : {100., 1000., 3000.}) {
      CAPTURE(callers);
      CAPTURE(capacity);
      storm it(callers, capacity);
      it.play(10, 5s);
      (void)it.play(.5, 2s);
      CHECK(it.play(.5, 2s) < .001);
    }
  }
}
