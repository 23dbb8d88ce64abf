// When a stream is resumed, and when it fails. Time is virtual.
#include "streaming/resumption_policy.hpp"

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

TEST_CASE("without a position, only a repeatable stream resumes, and only before its first item") {
  CHECK_FALSE(open_stream({}).can_resume(upload_state::empty));
  auto policy = open_stream({.is_repeatable = true});
  CHECK(policy.can_resume(upload_state::empty));
  policy.on_item();
  const auto decision = policy.on_lost(upload_state::empty, opened_at);
  CHECK_FALSE(decision.delay.has_value());
  CHECK(decision.explanation.empty());
}

TEST_CASE("an upload is replayed only if it is buffered and no item was received") {
  auto policy = open_stream({.has_position = true, .is_repeatable = true});
  CHECK(policy.can_resume(upload_state::buffered));
  CHECK_FALSE(policy.can_resume(upload_state::discarded));
  policy.on_item();
  CHECK_FALSE(policy.can_resume(upload_state::buffered));
  CHECK(policy.can_resume(upload_state::empty));
}

TEST_CASE("the size of an upload is blamed only if the method is repeatable") {
  const auto decision = open_stream({.is_repeatable = true}).on_lost(upload_state::discarded, opened_at);
  CHECK_FALSE(decision.delay.has_value());
  CHECK(decision.explanation.find("256 KiB") != std::string_view::npos);
  CHECK(open_stream({}).on_lost(upload_state::discarded, opened_at).explanation.empty());
}

TEST_CASE("losses and failed resumptions share one backoff, which only an item resets") {
  auto policy = open_stream({.has_position = true});
  CHECK(policy.on_lost(upload_state::empty, opened_at).delay == duration{0});
  CHECK(policy.on_resume_failed(code::unavailable, false, opened_at) == 100ms);
  CHECK(policy.on_resume_failed(code::deadline_exceeded, false, opened_at + 1s) == 200ms);
  CHECK(policy.on_resume_failed(code::resource_exhausted, false, opened_at + 2s) == 400ms);
  policy.on_open({.has_position = true});
  SUBCASE("without an item") {
    const auto decision = policy.on_lost(upload_state::empty, opened_at + 3s);
    CHECK_FALSE(decision.delay.has_value());
    CHECK_FALSE(decision.explanation.empty());
  }
  SUBCASE("after an item") {
    policy.on_item();
    CHECK(policy.on_lost(upload_state::empty, opened_at + 3s).delay == duration{0});
  }
}

TEST_CASE("a permanent error fails the stream, unless the stream was being rebalanced") {
  auto policy = open_stream({.has_position = true});
  CHECK_FALSE(policy.on_resume_failed(code::not_found, false, opened_at).has_value());
  CHECK(policy.on_resume_failed(code::not_found, true, opened_at) == duration{0});
}

TEST_CASE("the idle timeout restarts with an item, a new attempt, or a sender without credit") {
  auto policy = open_stream({.idle_timeout = 2s});
  CHECK_FALSE(policy.check_idle(true, opened_at));
  bool has_credit = true;
  SUBCASE("an item") { policy.on_item(); }
  SUBCASE("a new attempt") { policy.on_open({.idle_timeout = 2s}); }
  SUBCASE("no credit") { has_credit = false; }
  CHECK_FALSE(policy.check_idle(has_credit, opened_at + 5s));
  CHECK_FALSE(policy.check_idle(true, opened_at + 6999ms));
  CHECK(policy.check_idle(true, opened_at + 7s));
}

TEST_CASE("a stream without an idle timeout never expires") {
  auto policy = open_stream({});
  CHECK_FALSE(policy.check_idle(true, opened_at));
  CHECK_FALSE(policy.check_idle(true, opened_at + 24h));
}
