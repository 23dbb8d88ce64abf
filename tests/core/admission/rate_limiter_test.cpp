// Tests for the per-caller token buckets.
#include "admission/rate_limiter.hpp"

#include <string>
#include <string_view>

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::admission;

namespace {

constexpr time_point limiter_start{1000s};

int count_acquired(rate_limiter& limiter, std::string_view caller, int requests, time_point now) {
  int acquired = 0;
  for (int i = 0; i < requests; ++i) acquired += limiter.try_acquire(caller, now) == 0s;
  return acquired;
}

}  // namespace

TEST_CASE("a rate limiter admits a burst and then the configured rate") {
  rate_limiter limiter(10, 3);
  CHECK(count_acquired(limiter, "ann", 50, limiter_start) == 3);
  CHECK(count_acquired(limiter, "bob", 50, limiter_start) == 3);
  CHECK(limiter.try_acquire("ann", limiter_start + 40ms) == 60ms);
  int acquired = 0;
  for (duration time = 50ms; time <= 10s; time += 10ms)
    acquired += count_acquired(limiter, "ann", 1, limiter_start + time);
  CHECK(acquired == 100);
  CHECK(count_acquired(limiter, "ann", 50, limiter_start + 1h) == 3);
}

TEST_CASE("the default burst is the requests of one second, and at least one") {
  CHECK(rate_limiter(20, 0).burst() == 20);
  rate_limiter slow(1e-12, 0);
  CHECK(count_acquired(slow, "ann", 5, limiter_start) == 1);
  rate_limiter deep(1e-12, 1'000'000);
  CHECK(count_acquired(deep, "ann", 5, limiter_start) == 5);
}

TEST_CASE("a flood of new callers neither grows the rate limiter nor refills an empty bucket") {
  rate_limiter limiter(1, 5, 100);
  CHECK(count_acquired(limiter, "mallory", 10, limiter_start) == 5);
  for (int i = 0; i < 5000; ++i) REQUIRE(limiter.try_acquire(std::to_string(i), limiter_start) == 0s);
  CHECK(limiter.bucket_count() == 100);
  CHECK(count_acquired(limiter, "mallory", 10, limiter_start) == 0);
}

TEST_CASE("a rate limiter frees the buckets of idle callers") {
  rate_limiter limiter(1, 5);
  for (int i = 0; i < 100; ++i) limiter.try_acquire(std::to_string(i), limiter_start);
  for (int i = 1; i <= 100; ++i) limiter.try_acquire("late" + std::to_string(i), limiter_start + i * 2s);
  CHECK(limiter.bucket_count() == 1);
}
