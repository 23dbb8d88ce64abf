// The retry policy: one function that decides what follows an attempt that ended without a result.
//
// It has no state and no side effects. `router_core` gathers the facts and carries out the decision. Hedging
// is separate, because it starts an attempt while another one is in flight (router/calls/hedging.hpp). See
// framework/docs/guides/retries.md.
#pragma once

#include <cstdint>

#include <troupe/method_traits.hpp>
#include <troupe/random.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "base/rpc/attempt_outcome.hpp"
#include "router/retry/options.hpp"

namespace troupe::retry {

/// Returns true if a call may be executed more than once, and so may have two attempts in flight. An unknown
/// value, as from a peer, counts as non-idempotent.
constexpr bool may_overlap(rpc::idempotency idempotency) {
  return idempotency == rpc::idempotency::idempotent || idempotency == rpc::idempotency::read_only ||
         idempotency == rpc::idempotency::exactly_once;
}

/// Returns true if a replica rejected an attempt because it is starting, restarting, draining or leaving the
/// cluster, and not because of load. Such a rejection is fast, and does not predict that the next one fails.
constexpr bool is_temporarily_unavailable(rpc::attempt_outcome outcome, code status) {
  return outcome == rpc::attempt_outcome::rejected && status == code::unavailable;
}

/// The replicas that may execute a call.
enum class target_kind : std::uint8_t {
  any_replica,
  key,    // any replica, but the one that the call's affinity key maps to is preferred
  node,   // only the node that the caller has named
  owner,  // only the owner of the call's virtual actor
};

/// Returns true if a call may be retried after its handler has returned a retryable status code. A virtual
/// actor or a named node would most likely respond in the same way again.
constexpr bool may_retry_errors(rpc::idempotency idempotency, target_kind target) {
  return may_overlap(idempotency) && target <= target_kind::key;
}

/// What a replica has reported about the owner of the call's virtual actor.
enum class owner_claim : std::uint8_t { none, same_node, other_node };

/// The counts that the policy keeps for one call. `apply` updates them.
struct history {
  std::uint8_t failovers = 0;           // retries that counted against the limits
  std::uint8_t consecutive_unsent = 0;  // attempts since then that could not be sent
  std::uint8_t exempt_attempts = 0;     // attempts that do not count against `max_attempts`
  bool has_used_free_retry = false;
};

/// A call can record at most this number of attempts that do not count against `max_attempts`.
inline constexpr std::uint32_t max_uncounted_attempts = 15 - options::max_attempts_limit;

struct facts {
  // The attempt that has just ended. If its outcome is `responded`, the handler's error may be retried.
  rpc::attempt_outcome outcome = rpc::attempt_outcome::rejected;
  troupe::code code = troupe::code::unavailable;
  bool is_final = false;      // the replica has forbidden a retry
  bool is_abandoned = false;  // the attempt was lost with its handler or its node, not with its connection
  bool was_shed = false;      // it waited in a queue that cannot meet its deadlines
  owner_claim owner = owner_claim::none;

  // The call. The attempt counts include the attempt above.
  rpc::idempotency idempotency = rpc::idempotency::none;
  bool is_critical = false;
  target_kind target = target_kind::any_replica;
  retry::history history{};
  std::uint32_t counted_attempts = 1, max_attempts = 3;
  std::uint32_t lost_attempts = 0;  // those whose connection broke
  bool has_time_left = true;
  bool is_discouraged = false;  // a replica has advised against retries, because of overload

  // The service.
  bool has_untried_replica = true;
  bool is_next_replica_shedding = false;  // the replica that a retry would go to has recently shed a call too
  bool may_have_method = true;            // false if all replicas have advertised that they lack the method
  bool is_throttling = false;             // the router is rejecting some new calls of this kind itself
};

enum class stop_reason : std::uint8_t {
  none,  // the call is retried
  final_rejection,
  non_idempotent,
  wrong_node,  // the call names a node that does not own its virtual actor
  deadline,
  unimplemented,
  overloaded,
  attempts_exhausted,
  poison_call,
  budget_exhausted,  // never returned by `decide`, whose caller pays for the retry
};

enum class retry_cost : std::uint8_t {
  none,        // the retry counts against no limit
  free_retry,  // it counts as a failover, but takes no token
  token,       // it also takes a token from the service's retry budget
};

enum class delay_kind : std::uint8_t { none, backoff, unavailable_backoff, poison_call_pause };

struct decision {
  stop_reason stop = stop_reason::none;
  bool is_exempt = false;  // the attempt that has ended does not count against `max_attempts`
  retry_cost cost = retry_cost::none;
  delay_kind delay = delay_kind::none;

  friend bool operator==(const decision&, const decision&) = default;
};

decision decide(const facts& known);

/// Returns `before` updated for an attempt that ended with `outcome`, and for the decision that followed.
history apply(history before, rpc::attempt_outcome outcome, const decision& next);

// Exponential backoff with full jitter (Brooker, "Exponential Backoff and Jitter", 2015). The delays are
// random, so that callers that failed together do not retry together. The first retry is immediate, because
// another replica is most likely healthy.

/// Returns the delay before retry number `failover`. The first retry is number 1 and has no delay. `median`
/// is the median round-trip time, or 0 if it is unknown. The delay is at most half of `remaining`, which
/// leaves time for the attempt itself.
duration backoff(std::uint32_t failover, duration median, duration remaining, random_source& random);

/// Returns the delay before retrying a replica that is starting, restarting or leaving. `rejections` is the
/// number of such rejections so far. The delay is at most half of `remaining`.
duration unavailable_backoff(std::uint32_t rejections, duration remaining, random_source& random);

/// Returns the delay that `next` asks for. `counts` is the call's history after `apply`.
duration delay_of(const decision& next, const history& counts, duration median, duration remaining,
                  random_source& random);

}  // namespace troupe::retry
