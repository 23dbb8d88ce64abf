// Tests of the retry policy: a table with one row for each rule, and invariants that hold for all facts.
#include "router/retry/retry_policy.hpp"

#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <string>
#include <string_view>

#include <doctest/doctest.h>

#include <troupe/random.hpp>

namespace troupe::retry::policy_test {

using enum rpc::attempt_outcome;
using rpc::idempotency;

constexpr auto unknown_idempotency = static_cast<idempotency>(77);
constexpr auto busy = code::resource_exhausted;
constexpr history after_free_retry{.failovers = 1, .has_used_free_retry = true};

constexpr decision stop(stop_reason reason, bool is_exempt = false) { return {reason, is_exempt}; }
constexpr decision retry_with(retry_cost cost, delay_kind delay = delay_kind::none) {
  return {.cost = cost, .delay = delay};
}
constexpr decision exempt_retry(retry_cost cost, delay_kind delay = delay_kind::none) {
  return {.is_exempt = true, .cost = cost, .delay = delay};
}

/// The default `facts` are those of a call's first attempt, which a restarting replica has rejected.
struct rule {
  std::string_view name;
  facts known;
  decision expected;
};

const rule rules[] = {
    // Attempts that were not sent or were redirected.
    {"an unsent attempt is retried at once, for free", {.outcome = never_sent}, retry_with(retry_cost::none)},
    {"a redirect is followed at once, for free", {.outcome = redirected}, retry_with(retry_cost::none)},
    {"a free retry backs off if all replicas have been tried",
     {.outcome = never_sent, .has_untried_replica = false},
     retry_with(retry_cost::none, delay_kind::backoff)},
    {"max_attempts does not limit free retries",
     {.outcome = never_sent, .history = after_free_retry, .counted_attempts = 3},
     retry_with(retry_cost::none)},

    // Rejections.
    {"a final rejection is not retried",
     {.code = code::permission_denied, .is_final = true},
     stop(stop_reason::final_rejection)},
    {"the first retry after a rejection takes no token", {.code = busy}, retry_with(retry_cost::free_retry)},
    {"the first retry backs off if all replicas have been tried",
     {.code = busy, .has_untried_replica = false},
     retry_with(retry_cost::free_retry, delay_kind::backoff)},
    {"later retries take a token and back off",
     {.code = busy, .history = after_free_retry, .counted_attempts = 2},
     retry_with(retry_cost::token, delay_kind::backoff)},
    {"max_attempts ends a call",
     {.code = busy, .counted_attempts = 3},
     stop(stop_reason::attempts_exhausted)},
    {"the deadline ends a call", {.code = busy, .has_time_left = false}, stop(stop_reason::deadline)},
    {"a restarting replica does not count against max_attempts",
     {.max_attempts = 1},
     exempt_retry(retry_cost::free_retry)},
    {"a restarting replica has its own backoff",
     {.history = after_free_retry, .has_untried_replica = false},
     exempt_retry(retry_cost::token, delay_kind::unavailable_backoff)},
    {"a restarting replica does not count at the deadline either",
     {.has_time_left = false},
     stop(stop_reason::deadline, true)},

    // Overload.
    {"a shed call is not retried on a replica that sheds too",
     {.code = busy, .was_shed = true, .is_next_replica_shedding = true},
     stop(stop_reason::overloaded)},
    {"a call that met a configured limit may go there",
     {.code = busy, .is_next_replica_shedding = true},
     retry_with(retry_cost::free_retry)},
    {"a critical call may displace another call there",
     {.code = busy, .was_shed = true, .is_critical = true, .is_next_replica_shedding = true},
     retry_with(retry_cost::free_retry)},
    {"a retry against a replica's advice takes a token",
     {.code = busy, .is_discouraged = true},
     retry_with(retry_cost::token)},
    {"the advice is followed while the router throttles",
     {.code = busy, .is_discouraged = true, .is_throttling = true},
     stop(stop_reason::overloaded)},
    {"the advice is followed if all replicas have been tried",
     {.code = busy, .is_discouraged = true, .has_untried_replica = false},
     stop(stop_reason::overloaded)},
    {"throttling alone does not prevent a retry",
     {.code = busy, .is_throttling = true},
     retry_with(retry_cost::free_retry)},
    {"throttling prevents a retry if all replicas have been tried",
     {.code = busy, .has_untried_replica = false, .is_throttling = true},
     stop(stop_reason::overloaded)},

    // Missing methods.
    {"a missing method is looked for on another replica",
     {.code = code::unimplemented, .max_attempts = 1},
     exempt_retry(retry_cost::none)},
    {"a missing method ends a call that has tried all replicas",
     {.code = code::unimplemented, .has_untried_replica = false},
     stop(stop_reason::unimplemented, true)},
    {"a method that all replicas lack is not looked for",
     {.code = code::unimplemented, .may_have_method = false},
     stop(stop_reason::unimplemented, true)},
    {"a missing method is looked for on at most seven replicas",
     {.code = code::unimplemented, .history = {.exempt_attempts = 6}},
     stop(stop_reason::unimplemented, true)},

    // Lost attempts.
    {"a non-idempotent call is not retried",
     {.outcome = lost, .lost_attempts = 1},
     stop(stop_reason::non_idempotent)},
    {"an unknown idempotency counts as none",
     {.outcome = lost, .idempotency = unknown_idempotency, .lost_attempts = 1},
     stop(stop_reason::non_idempotent)},
    {"the first failover of an idempotent call is free",
     {.outcome = lost, .idempotency = idempotency::idempotent, .lost_attempts = 1},
     retry_with(retry_cost::free_retry)},
    {"a call that has had its free retry fails over for a token",
     {.outcome = lost,
      .idempotency = idempotency::read_only,
      .history = {.has_used_free_retry = true},
      .lost_attempts = 1},
     retry_with(retry_cost::token)},
    {"a call that has lost two replicas pauses",
     {.outcome = lost,
      .idempotency = idempotency::read_only,
      .history = {.failovers = 1, .has_used_free_retry = true},
      .counted_attempts = 2,
      .lost_attempts = 2},
     retry_with(retry_cost::token, delay_kind::poison_call_pause)},
    {"a call that has lost three replicas is a poison call",
     {.outcome = lost,
      .idempotency = idempotency::read_only,
      .counted_attempts = 3,
      .max_attempts = 8,
      .lost_attempts = 3},
     stop(stop_reason::poison_call)},

    // Virtual actors.
    {"a call follows its actor to another node at once",
     {.owner = owner_claim::other_node, .target = target_kind::owner},
     exempt_retry(retry_cost::none)},
    {"a call backs off after three moves",
     {.owner = owner_claim::other_node, .target = target_kind::owner, .history = {.exempt_attempts = 3}},
     exempt_retry(retry_cost::none, delay_kind::unavailable_backoff)},
    {"a call backs off until the node has taken over its actor",
     {.owner = owner_claim::same_node, .target = target_kind::owner},
     exempt_retry(retry_cost::none, delay_kind::unavailable_backoff)},
    {"a call that its owner has abandoned is retried without a limit",
     {.outcome = lost,
      .is_abandoned = true,
      .owner = owner_claim::same_node,
      .idempotency = idempotency::exactly_once,
      .target = target_kind::owner,
      .counted_attempts = 3},
     exempt_retry(retry_cost::none, delay_kind::backoff)},
    {"a call that was lost with its owner takes no token",
     {.outcome = lost,
      .idempotency = idempotency::exactly_once,
      .target = target_kind::owner,
      .history = after_free_retry,
      .lost_attempts = 1,
      .has_untried_replica = false},
     retry_with(retry_cost::free_retry, delay_kind::backoff)},
    {"a call that names a node does not follow its actor",
     {.owner = owner_claim::other_node, .target = target_kind::node},
     stop(stop_reason::wrong_node)},
};

TEST_CASE("the retry policy follows each rule") {
  for (const auto& row : rules) {
    INFO(std::string(row.name));
    const auto next = decide(row.known);
    CHECK(next.stop == row.expected.stop);
    CHECK(next.is_exempt == row.expected.is_exempt);
    CHECK(next.cost == row.expected.cost);
    CHECK(next.delay == row.expected.delay);
  }
}

TEST_CASE("only a method that may be executed twice may have overlapping attempts") {
  CHECK_FALSE(may_overlap(idempotency::none));
  CHECK_FALSE(may_overlap(unknown_idempotency));
  for (const auto level : {idempotency::idempotent, idempotency::read_only, idempotency::exactly_once})
    CHECK(may_overlap(level));
}

/// Sets `known` to combination number `index` of all the values that the policy distinguishes. Returns false
/// if there are not that many combinations.
bool make_facts(std::size_t index, facts& known) {
  const auto choose = [&index]<class Value>(Value& field, std::initializer_list<Value> values) {
    field = values.begin()[index % values.size()];
    index /= values.size();
  };
  choose(known.outcome, {never_sent, redirected, rejected, lost});
  choose(known.code, {code::unavailable, busy, code::unimplemented, code::permission_denied});
  choose(known.owner, {owner_claim::none, owner_claim::same_node, owner_claim::other_node});
  choose(known.idempotency, {idempotency::none, idempotency::idempotent, idempotency::read_only,
                             idempotency::exactly_once, unknown_idempotency});
  choose(known.target, {target_kind::any_replica, target_kind::key, target_kind::node, target_kind::owner});
  choose(known.history, {history{}, history{1, 0, 3, true}, history{2, 1, 6, false}});
  choose(known.counted_attempts, {1u, 3u});
  choose(known.lost_attempts, {0u, 2u, 3u});
  for (auto* flag : {&known.is_final, &known.is_abandoned, &known.has_time_left, &known.is_discouraged,
                     &known.has_untried_replica, &known.is_next_replica_shedding, &known.was_shed,
                     &known.may_have_method, &known.is_throttling})
    choose(*flag, {false, true});
  return index == 0;
}

/// Returns the invariant that `next` violates, or null.
const char* find_violation(const facts& known, const decision& next) {
  const bool may_repeat = known.idempotency != idempotency::none && known.idempotency != unknown_idempotency;
  const bool reached_replica = known.outcome == rejected || known.outcome == lost;
  const bool has_owner = known.target == target_kind::owner;
  if (next.stop == stop_reason::budget_exhausted) return "the budget is the caller's concern";
  if (next.stop != stop_reason::none)
    return next.cost != retry_cost::none ? "a call that ends pays nothing" : nullptr;
  if (known.outcome == lost && !may_repeat)
    return "a non-idempotent call that may have been executed is not retried";
  if (known.is_final) return "a final rejection is not retried";
  if (!known.has_time_left) return "nothing is retried after the deadline";
  if (known.target == target_kind::node && known.owner == owner_claim::other_node)
    return "a call that names a node is not retried if another node owns its actor";
  if (!reached_replica && next.cost != retry_cost::none)
    return "an unsent or redirected attempt costs nothing";
  if (known.outcome == lost && !has_owner && (known.is_abandoned || known.history.has_used_free_retry) &&
      next.cost != retry_cost::token)
    return "only the first retry after a lost connection is free";
  if (next.delay == delay_kind::none && !known.has_untried_replica && !has_owner)
    return "the same replica is tried again only after a delay";
  if (!reached_replica || next.is_exempt) return nullptr;
  if (known.counted_attempts >= known.max_attempts) return "max_attempts is not exceeded";
  if (known.lost_attempts >= 3) return "a poison call is not retried";
  if (known.is_discouraged && known.is_throttling) return "an overloaded service gets no retries";
  return nullptr;
}

TEST_CASE("the invariants of the retry policy hold for all facts") {
  std::size_t index = 0, retries = 0;
  for (facts known; make_facts(index, known); ++index) {
    const auto next = decide(known);
    retries += next.stop == stop_reason::none ? 1 : 0;
    if (const auto* const violation = find_violation(known, next))
      FAIL("combination ", index, " violates: ", std::string(violation));
  }
  CHECK(index > 2'000'000);
  CHECK(retries > index / 20);
}

TEST_CASE("the retry of an attempt that was not executed does not depend on idempotency") {
  std::size_t index = 0;
  for (facts known; make_facts(index, known); index += 7) {
    if (known.outcome == lost) continue;
    const auto next = decide(known);
    known.idempotency = idempotency::none;
    if (next != decide(known)) FAIL("combination ", index, " depends on idempotency");
  }
}

TEST_CASE("a decision updates the history of its call") {
  struct update {
    std::string_view name;
    rpc::attempt_outcome outcome;
    decision next;
    history expected;
  };
  constexpr history before{.failovers = 1, .consecutive_unsent = 2, .exempt_attempts = 3};
  const update updates[] = {
      {"an unsent attempt is counted", never_sent, retry_with(retry_cost::none), {1, 3, 3, false}},
      {"a redirect changes nothing", redirected, retry_with(retry_cost::none), before},
      {"a free retry is used up", rejected, retry_with(retry_cost::free_retry), {2, 0, 3, true}},
      {"a retry for a token leaves the free retry", lost, retry_with(retry_cost::token), {2, 0, 3, false}},
      {"an exempt attempt is counted", rejected, exempt_retry(retry_cost::none), {1, 2, 4, false}},
      {"an exempt attempt is counted if it ends the call",
       rejected,
       stop(stop_reason::deadline, true),
       {1, 2, 4, false}},
      {"a retry that the budget denies is no failover",
       lost,
       {.stop = stop_reason::budget_exhausted, .cost = retry_cost::token},
       before},
  };
  for (const auto& row : updates) {
    INFO(std::string(row.name));
    const auto after = apply(before, row.outcome, row.next);
    CHECK(after.failovers == row.expected.failovers);
    CHECK(after.consecutive_unsent == row.expected.consecutive_unsent);
    CHECK(after.exempt_attempts == row.expected.exempt_attempts);
    CHECK(after.has_used_free_retry == row.expected.has_used_free_retry);
  }
}

TEST_CASE("the counts of a history do not wrap around") {
  history counts;
  for (int i = 0; i < 1000; ++i) counts = apply(counts, rejected, exempt_retry(retry_cost::token));
  for (int i = 0; i < 1000; ++i) counts = apply(counts, never_sent, retry_with(retry_cost::none));
  CHECK(counts.failovers == 100);
  CHECK(counts.exempt_attempts == 100);
  CHECK(counts.consecutive_unsent == 100);
}

TEST_CASE("the delay before a retry depends on its kind and on the history of the call") {
  struct delay_rule {
    std::string_view name;
    decision next;
    history counts;
    duration remaining, longest;
  };
  const auto paid_backoff = retry_with(retry_cost::token, delay_kind::backoff);
  const auto free_backoff = retry_with(retry_cost::none, delay_kind::backoff);
  const auto restart_backoff = exempt_retry(retry_cost::token, delay_kind::unavailable_backoff);
  const auto poison_pause = retry_with(retry_cost::token, delay_kind::poison_call_pause);
  const delay_rule delay_rules[] = {
      {"an immediate retry has no delay", retry_with(retry_cost::token), {.failovers = 5}, 1h, 0ms},
      {"the first backoff is up to the median latency", paid_backoff, {.failovers = 1}, 1h, 20ms},
      {"the backoff doubles with each failover", paid_backoff, {.failovers = 4}, 1h, 80ms},
      {"a free retry ignores the failovers", free_backoff, {.failovers = 4}, 1h, 20ms},
      {"a free retry doubles it with each unsent attempt", free_backoff, {.consecutive_unsent = 3}, 1h, 80ms},
      {"a restart doubles it with each exempt attempt",
       restart_backoff,
       {.failovers = 9, .exempt_attempts = 3},
       1h,
       20ms},
      {"a poison call pauses", poison_pause, {}, 1h, 500ms},
      {"a pause leaves half of the remaining time", poison_pause, {}, 100ms, 50ms},
      {"a backoff leaves half of the remaining time", paid_backoff, {.failovers = 4}, 10ms, 5ms},
  };
  random_source random(7);
  for (const auto& row : delay_rules) {
    INFO(std::string(row.name));
    duration longest{0};
    for (int i = 0; i < 1000; ++i)
      longest = std::max(longest, delay_of(row.next, row.counts, 20ms, row.remaining, random));
    CHECK(longest <= row.longest);
    CHECK(longest >= row.longest * 9 / 10);
  }
}

}  // namespace troupe::retry::policy_test
