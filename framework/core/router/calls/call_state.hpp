// The state of one outgoing call and its attempts.
//
// The attempt ID in a response identifies both the call and the attempt:
//
//   attempt_id = call_id << 4 | attempt number (1 to 15)
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include <troupe/detail/method_set.hpp>
#include <troupe/ids.hpp>

#include "balancing/replica_set.hpp"
#include "balancing/score.hpp"
#include "router/calls/call.hpp"
#include "router/calls/method_availability.hpp"
#include "router/calls/recent_calls.hpp"
#include "router/retry/retry_policy.hpp"

namespace troupe::router {

enum class phase : std::uint8_t {
  ended,      // finished; its attempts stay readable until this object is reused
  parked,     // waiting for a usable replica
  backoff,    // waiting for the retry delay to pass
  in_flight,  // at least one attempt is in flight
};

/// The internal state of an attempt, which complements its public `attempt_record`.
struct attempt_state {
  balancing::picked_replica picked;
  bool in_flight = false;
  bool has_stalled = false;
  /// The components of the chosen replica's load-balancing score, if they were recorded for diagnostics.
  std::optional<balancing::term_values> terms;
  /// True if the attempt does not count against `max_attempts`, because the replica was temporarily
  /// unavailable or lacked the method.
  bool exempt = false;
  hedge_reason hedge = hedge_reason::none;
  rpc::time_spent time_at_replica{};  // as reported in the response
};

struct call_state {
  /// An `attempt_id` has only four bits for the attempt's number within its call.
  static constexpr std::uint32_t max_recorded_attempts =
      retry::options::max_attempts_limit + retry::max_uncounted_attempts;
  static_assert(max_recorded_attempts < 16);

  call_id id;
  call_spec spec;
  std::uint32_t method_index = 0;  // index of `spec.method` in the service's `method_table`
  std::uint64_t flow = 0;          // a hash of the original caller and the method
  time_point started{};
  time_point wake_at{};  // when to hedge, retry, or look for a usable replica again
  router::phase phase = phase::ended;
  std::uint8_t attempts_in_flight = 0;
  retry::target_kind target = retry::target_kind::any_replica;
  retry::history retries;
  bool redirected = false;   // a busy replica has returned the request unexecuted
  bool sampled = false;      // the trace is sampled, so the call is always recorded
  bool has_stream = false;   // the response has opened a stream, which has not ended
  bool has_stalled = false;  // the call has needed a stall hedge
  enum class hedge : std::uint8_t { none, scheduled, decided } hedge = hedge::none;
  rpc::retry_advice advice = rpc::retry_advice::may_retry;
  std::uint32_t unknown_outcomes = 0;   // attempts that were lost, or that the replica abandoned
  std::size_t pending_bytes = 0;        // parameter size while waiting for send buffer space; otherwise 0
  std::vector<attempt_record> records;  // one per attempt, in the same order as `states`
  std::vector<attempt_state> states;

  attempt_id attempt(std::size_t index) const { return {id.value << 4 | (index + 1)}; }
  static call_id call_of(attempt_id attempt) { return {attempt.value >> 4}; }
  /// Returns the attempt's index within its call. The index is out of range if a peer sent an invalid ID.
  static std::size_t index_of(attempt_id attempt) { return static_cast<std::size_t>(attempt.value & 15) - 1; }

  /// Returns the index under which the load balancer keeps the statistics of this call's method.
  std::uint32_t group() const { return balancing::replica_set::group_of(method_index); }
  /// Returns the hash that identifies this call's method in the method lists that replicas advertise.
  std::uint64_t method_key() const { return method_set::key_of(spec.method); }
  called_method method() const { return {method_key(), spec.readers, spec.method_name}; }
  /// Returns true if only one replica may execute the call, because the call names a node or targets a
  /// virtual actor. A rejection of such a call does not indicate that the whole service is overloaded.
  bool is_pinned() const { return target >= retry::target_kind::node; }
  bool has_owner() const { return target == retry::target_kind::owner; }
  /// Returns true if the attempt counts against `max_attempts`.
  bool counts_against_limit(std::size_t index) const {
    return records[index].outcome != rpc::attempt_outcome::never_sent &&
           records[index].outcome != rpc::attempt_outcome::redirected && !states[index].exempt;
  }
  /// Returns true if the call was retried or hedged. A redirect is routine, and does not count.
  bool was_retried() const { return records.size() > (redirected ? 2u : 1u); }
  /// The number of attempts that count against `max_attempts`.
  std::uint32_t counted_attempts() const;
  /// The number of attempts whose connection broke while they were in flight. Two or more suggest that this
  /// call crashes replicas.
  std::uint32_t lost_attempts() const;

  /// Records a new attempt on `node` and returns its index.
  /// A call can record only a limited number of attempts. Some attempts do not count against `max_attempts`.
  /// If there are already `retry::max_uncounted_attempts` of those, and the last attempt is one of them, the
  /// new attempt overwrites it. That is safe because the overwritten attempt can get no further response.
  /// REQUIRES: fewer than `max_recorded_attempts` are recorded, or the last attempt can be overwritten.
  std::size_t open_attempt(const balancing::picked_replica& picked, node_id node, time_point now);
  /// REQUIRES: the attempt is in flight.
  void close_attempt(std::size_t index, time_point now) {
    states[index].in_flight = false;
    --attempts_in_flight;
    records[index].ended = now;
  }
};

}  // namespace troupe::router
