// Whether one failed attempt may be followed by another: one table over how far it got and what the
// interface's author promised. Everything else (budget, backoff, counts) only ever says "not now".
#pragma once

#include <cstdint>

#include <troupe/router/retry/attempt_outcome.hpp>
#include <troupe/rpc/idempotency.hpp>

namespace troupe::retry {

enum class retry_decision : std::uint8_t {
  at_once,         // nothing happened anywhere: try again, free, until the deadline
  free_once,       // not executed: the first such failover of a call is free, later ones cost budget
  from_budget,     // maybe executed, and repeating is harmless: costs budget
  not_repeatable,  // maybe executed, and repeating might do harm: the call fails
  final_answer,    // executed: what came back is the result
};

constexpr retry_decision decide(attempt_outcome reached, rpc::idempotency declared) {
  switch (reached) {
    case attempt_outcome::never_sent:
    case attempt_outcome::redirected:
      return retry_decision::at_once;
    case attempt_outcome::rejected:
      return retry_decision::free_once;
    case attempt_outcome::responded:
      return retry_decision::final_answer;
    case attempt_outcome::lost:
      break;
  }
  switch (declared) {
    case rpc::idempotency::idempotent:
    case rpc::idempotency::read_only:
      return retry_decision::from_budget;
    case rpc::idempotency::none:
      break;
  }
  return retry_decision::not_repeatable;  // also for a number from the wire that is none of these
}

/// May two attempts of one call be under way at once?
constexpr bool may_overlap(rpc::idempotency declared) {
  return decide(attempt_outcome::lost, declared) == retry_decision::from_budget;
}

}  // namespace troupe::retry
