// Tests for the retry budget, the backoff and the retry options.
#include <doctest/doctest.h>

#include <troupe/random.hpp>

#include "router/retry/options.hpp"
#include "router/retry/retry_policy.hpp"
#include "router/retry/token_bucket.hpp"

namespace {

using namespace troupe;
using namespace troupe::retry;
using namespace troupe::rpc;

constexpr time_point start{1000s};
constexpr idempotency all_idempotencies[] = {idempotency::none, idempotency::idempotent,
                                             idempotency::read_only};

}  // namespace

TEST_CASE("every idempotency level and attempt outcome has a name") {
  for (idempotency level : all_idempotencies) CHECK(to_string(level) != "?");
  for (attempt_outcome outcome : {attempt_outcome::never_sent, attempt_outcome::rejected,
                                  attempt_outcome::lost, attempt_outcome::responded})
    CHECK(to_string(outcome) != "?");
  CHECK(to_string(static_cast<attempt_outcome>(9)) == "?");
  CHECK(to_string(static_cast<idempotency>(9)) == "?");
}

TEST_CASE("the retry budget is a token bucket that is refilled by calls and by time") {
  options config;
  config.initial_budget = 2;
  config.max_budget = 5;
  token_bucket bucket(config.retry_budget(), start);

  SUBCASE("the budget starts at its initial balance and denies a retry below one token") {
    CHECK(bucket.spend(start));
    CHECK(bucket.spend(start));
    CHECK_FALSE(bucket.spend(start));
    CHECK(bucket.balance(start) == doctest::Approx(0));
  }
  SUBCASE("each call earns a tenth of a token") {
    while (bucket.spend(start)) {
    }
    for (int i = 0; i < 9; ++i) bucket.earn(start);
    CHECK_FALSE(bucket.spend(start));
    bucket.earn(start);
    bucket.earn(start);
    CHECK(bucket.spend(start));
  }
  SUBCASE("an idle service earns one token per second") {
    while (bucket.spend(start)) {
    }
    CHECK_FALSE(bucket.spend(start + 900ms));
    CHECK(bucket.spend(start + 1s));
    CHECK_FALSE(bucket.spend(start + 1s));
  }
  SUBCASE("the balance is capped at max_budget") {
    for (int i = 0; i < 1000; ++i) bucket.earn(start);
    CHECK(bucket.balance(start) == doctest::Approx(5));
    CHECK(bucket.balance(start + 1h) == doctest::Approx(5));
  }
  SUBCASE("tokens earned by calls decay while the time-based refill continues") {
    config.max_budget = 1000;
    token_bucket large_bucket(config.retry_budget(), start);
    for (int i = 0; i < 1000; ++i) large_bucket.earn(start);
    CHECK(large_bucket.balance(start) == doctest::Approx(102));
    CHECK(large_bucket.balance(start + 5s) < 55);
    CHECK(large_bucket.balance(start + 1h) == doctest::Approx(5).epsilon(.05));
    // At a steady 1,000 calls per second, the balance levels off at 500 tokens: enough to retry half a second
    // of calls.
    time_point now = start;
    for (int i = 0; i < 100'000; ++i) large_bucket.earn(now += 1ms);
    CHECK(large_bucket.balance(now) == doctest::Approx(500).epsilon(.05));
  }
}

TEST_CASE("the retry backoff is exponential with jitter") {
  random_source random(7);

  SUBCASE("the first retry has no backoff") {
    CHECK(backoff(1, 20ms, 1s, random) == 0s);
    CHECK(backoff(0, 20ms, 1s, random) == 0s);
  }
  SUBCASE("the backoff uses full jitter over a range that doubles") {
    for (std::uint32_t failover : {2u, 3u, 4u}) {
      const duration span = 20ms * (1 << (failover - 2));
      duration min_wait = 1h;
      duration max_wait{0};
      for (int i = 0; i < 1000; ++i) {
        const duration wait = backoff(failover, 20ms, 1h, random);
        min_wait = std::min(min_wait, wait);
        max_wait = std::max(max_wait, wait);
      }
      CAPTURE(failover);
      CHECK(min_wait < span / 20);
      CHECK(max_wait > span * 9 / 10);
      CHECK(max_wait < span);
    }
  }
  SUBCASE("the initial range is the median latency clamped to between 5 and 50 ms") {
    duration max_wait_fast{0};
    duration max_wait_slow{0};
    for (int i = 0; i < 1000; ++i) {
      max_wait_fast = std::max(max_wait_fast, backoff(2, 0s, 1h, random));
      max_wait_slow = std::max(max_wait_slow, backoff(2, 10s, 1h, random));
    }
    CHECK(max_wait_fast > 4ms);
    CHECK(max_wait_fast < 5ms);
    CHECK(max_wait_slow > 45ms);
    CHECK(max_wait_slow < 50ms);
  }
  SUBCASE("the backoff stays bounded after many retries") {
    for (int i = 0; i < 1000; ++i) CHECK(backoff(4'000'000, 50ms, 1h, random) <= 1s);
  }
  SUBCASE("the backoff is at most half of the remaining time") {
    for (int i = 0; i < 1000; ++i) {
      const duration wait = backoff(6, 50ms, 4ms, random);
      CHECK(wait >= 0s);
      CHECK(wait <= 2ms);
    }
    CHECK(backoff(6, 50ms, 0s, random) == 0s);
    CHECK(backoff(6, 50ms, -5ms, random) == 0s);
  }
}

TEST_CASE(
    "the backoff for an unavailable replica uses full jitter from 5 ms up to 200 ms within the remaining "
    "time") {
  random_source random(7);
  const auto max_backoff = [&](std::uint32_t rejections, duration remaining) {
    duration longest{0};
    for (int i = 0; i < 1000; ++i)
      longest = std::max(longest, unavailable_backoff(rejections, remaining, random));
    return longest;
  };
  CHECK(max_backoff(1, 1h) > 4500us);
  CHECK(max_backoff(1, 1h) < 5ms);
  CHECK(max_backoff(3, 1h) > 18ms);
  CHECK(max_backoff(3, 1h) < 20ms);
  CHECK(max_backoff(100, 1h) > 190ms);
  CHECK(max_backoff(100, 1h) < 200ms);
  CHECK(max_backoff(100, 10ms) <= 5ms);
}

TEST_CASE("the hedge budget earns one token for every fifty calls, is capped, and is not refilled by time") {
  token_bucket bucket(options{}.hedge_budget(), start);
  CHECK(bucket.spend(start));
  CHECK_FALSE(bucket.spend(start + 1h));
  for (int i = 0; i < 49; ++i) bucket.earn(start);
  CHECK_FALSE(bucket.spend(start));
  bucket.earn(start);
  bucket.earn(start);
  CHECK(bucket.spend(start));
  for (int i = 0; i < 100'000; ++i) bucket.earn(start);
  CHECK(bucket.balance(start) == doctest::Approx(20));
}

TEST_CASE("invalid retry options are rejected with an error message") {
  CHECK(options{}.validate());
  const auto is_rejected = [](auto change) {
    options config;
    change(config);
    const auto status = config.validate();
    return !status && status.error().code == code::invalid_argument && !status.error().message.empty();
  };
  CHECK(is_rejected([](options& candidate) { candidate.max_attempts = 0; }));
  CHECK(is_rejected([](options& candidate) { candidate.max_attempts = 9; }));
  CHECK(is_rejected([](options& candidate) { candidate.budget_ratio = 1.5; }));
  CHECK(is_rejected([](options& candidate) { candidate.budget_per_second = -1; }));
  CHECK(is_rejected([](options& candidate) { candidate.initial_budget = 2000; }));
  CHECK(is_rejected([](options& candidate) { candidate.hedge_budget_ratio = .5; }));
}
