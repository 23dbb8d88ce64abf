// Tests, in virtual time, whether an interrupted stream is resumed or fails.
#include "wire/streaming/resumption_policy.hpp"

#include <string_view>

#include <doctest/doctest.h>

using namespace troupe;
using streaming::upload_state;

namespace {

constexpr time_point opened_at{1h};

streaming::resumption_policy open_stream(const streaming::stream_traits& traits) {
  streaming::resumption_policy policy;
  policy.on_open(traits);
  return policy;
}

}  // namespace

TEST_CASE("a stream without a position resumes only if it is repeatable and has received no item") {
  CHECK_FALSE(open_stream({}).can_resume(upload_state::empty));
  auto policy = open_stream({.is_idempotent = true});
  CHECK(policy.can_resume(upload_state::empty));
  policy.on_item();
  const auto decision = policy.on_lost(upload_state::empty, opened_at);
  CHECK_FALSE(decision.delay.has_value());
  CHECK(decision.explanation.empty());
}

TEST_CASE("an upload is replayed only if it is buffered and no item was received") {
  auto policy = open_stream({.has_position = true, .is_idempotent = true});
  CHECK(policy.can_resume(upload_state::buffered));
  CHECK_FALSE(policy.can_resume(upload_state::discarded));
  policy.on_item();
  CHECK_FALSE(policy.can_resume(upload_state::buffered));
  CHECK(policy.can_resume(upload_state::empty));
}

TEST_CASE("the error mentions the replay buffer limit only if the method is repeatable") {
  const auto decision = open_stream({.is_idempotent = true}).on_lost(upload_state::discarded, opened_at);
  CHECK_FALSE(decision.delay.has_value());
  CHECK(decision.explanation.find("256 KiB") != std::string_view::npos);
  CHECK(open_stream({}).on_lost(upload_state::discarded, opened_at).explanation.empty());
}

TEST_CASE("losses and failed resumptions share one backoff that only an item resets") {
  auto policy = open_stream({.has_position = true});
  CHECK(policy.on_lost(upload_state::empty, opened_at).delay == duration{0});
  CHECK(policy.on_resume_failed(code::unavailable, false, opened_at) == 100ms);
  CHECK(policy.on_resume_failed(code::deadline_exceeded, false, opened_at + 1s) == 200ms);
  CHECK(policy.on_resume_failed(code::resource_exhausted, false, opened_at + 2s) == 400ms);
  policy.on_open({.has_position = true});
  SUBCASE("the stream fails if no item was received") {
    const auto decision = policy.on_lost(upload_state::empty, opened_at + 3s);
    CHECK_FALSE(decision.delay.has_value());
    CHECK_FALSE(decision.explanation.empty());
  }
  SUBCASE("the stream resumes immediately if an item was received") {
    policy.on_item();
    CHECK(policy.on_lost(upload_state::empty, opened_at + 3s).delay == duration{0});
  }
}

TEST_CASE("a permanent error fails the stream unless the stream was being rebalanced") {
  auto policy = open_stream({.has_position = true});
  CHECK_FALSE(policy.on_resume_failed(code::not_found, false, opened_at).has_value());
  CHECK(policy.on_resume_failed(code::not_found, true, opened_at) == duration{0});
}

TEST_CASE("the idle timeout restarts after an item or a new attempt and while the sender has no credit") {
  auto policy = open_stream({.idle_timeout = 2s});
  CHECK_FALSE(policy.check_idle(true, opened_at));
  bool has_credit = true;
  SUBCASE("an item is received") { policy.on_item(); }
  SUBCASE("a new attempt starts") { policy.on_open({.idle_timeout = 2s}); }
  SUBCASE("the sender has no credit") { has_credit = false; }
  CHECK_FALSE(policy.check_idle(has_credit, opened_at + 5s));
  CHECK_FALSE(policy.check_idle(true, opened_at + 6999ms));
  CHECK(policy.check_idle(true, opened_at + 7s));
}

TEST_CASE("a stream without an idle timeout never expires") {
  auto policy = open_stream({});
  CHECK_FALSE(policy.check_idle(true, opened_at));
  CHECK_FALSE(policy.check_idle(true, opened_at + 24h));
}
