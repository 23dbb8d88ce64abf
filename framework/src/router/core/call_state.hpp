// One call under way, and its attempts.
//
// attempt_id = call_id << 4 | attempt number (1 to 15). So an id that comes back from the wire says which
// call and which of its attempts it belongs to.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include <troupe/balancing/score.hpp>
#include <troupe/base/hash.hpp>
#include <troupe/detail/base/method_set.hpp>
#include <troupe/router/core/call.hpp>
#include <troupe/router/retry/options.hpp>

#include "balancing/replica_set.hpp"

namespace troupe::router {

enum class phase : std::uint8_t {
  ended,      // the slot is free; its history stays readable until it is used again
  parked,     // nobody reachable may take it
  waiting,    // for its backoff
  under_way,  // one attempt or more without an outcome
};

/// What is known of an attempt beside its record.
struct attempt_state {
  balancing::picked_replica picked;
  bool under_way = false;
  std::optional<balancing::term_values> terms;  // of the score at the pick, where they were worth computing
  bool excused =
      false;  // refused by a replica that will be back, or lacks the method: not one of `max_attempts`
};

struct call_state {
  static constexpr std::uint32_t attempts_recorded_max = 15;  // four bits of the attempt id
  static constexpr std::uint32_t uncounted_recorded_max =
      attempts_recorded_max - retry::options::max_attempts_limit;

  call_id id;
  call_spec spec;
  std::uint32_t method_index = 0;  // of spec.method in its service's method_table
  time_point began{};
  time_point wake{};  // when a stalled attempt is to be looked at, or a backoff ends
  router::phase phase = phase::ended;
  std::uint8_t outstanding = 0;  // attempts under way
  std::uint8_t failovers = 0;    // attempts after a refusal or a loss
  std::uint8_t unsent = 0;       // attempts that never left, in a row
  std::uint8_t excused = 0;      // attempts that were
  bool bounced = false;          // one attempt has, and no other may
  bool sampled = false;          // as its trace is: remembered anyhow
  bool has_owner = false;        // it is for a virtual actor
  enum class free_failover : bool { unused, used } free = free_failover::unused;
  enum class backup : std::uint8_t { none, wanted, made } backup = backup::none;
  enum class hedge : std::uint8_t { none, awaited, settled } hedge = hedge::none;
  rpc::retry_advice advice = rpc::retry_advice::may_retry;
  std::size_t waiting_bytes = 0;  // parked as every connection was full: its parameters
  std::uint64_t marks = 0;  // of the nodes of its attempts: a scan for a node's calls skips most others by it
  std::vector<attempt_record> records;  // parallel to `states`
  std::vector<attempt_state> states;

  attempt_id attempt(std::size_t index) const { return {id.value << 4 | (index + 1)}; }
  static call_id call_of(attempt_id attempt) { return {attempt.value >> 4}; }
  /// Of an attempt of a call; ids that came from elsewhere may have an index that no attempt has.
  static std::size_t index_of(attempt_id attempt) { return static_cast<std::size_t>(attempt.value & 15) - 1; }

  /// The group of methods that the call's counts for in the statistics.
  std::uint32_t group() const { return balancing::replica_set::group_of(method_index); }
  /// The method as replicas advertise it.
  std::uint64_t method_key() const { return method_set::key_of(spec.method); }
  /// One replica alone may execute it: what that one says tells nothing of the service.
  bool is_pinned() const { return spec.pinned_node || has_owner; }
  /// False where it certainly has no attempt on `node`; true now and then where it has none either.
  bool may_have_attempt_on(node_id node) const { return (marks & mark_of(node)) != 0; }
  /// Whether the attempt is one of those that retry::options::max_attempts bounds: it reached a replica, or
  /// may have.
  bool counts(std::size_t index) const {
    return records[index].outcome != retry::attempt_outcome::never_sent &&
           records[index].outcome != retry::attempt_outcome::redirected && !states[index].excused;
  }
  /// Attempts that count.
  std::uint32_t reached() const;
  /// Attempts whose link broke while they were under way. Two: it may be this call that ends its replicas.
  std::uint32_t lost() const;

  /// Notes an attempt at `node` that begins now; its index. Where many attempts never left or were excused,
  /// the last of them lends its number to this one: no answer to it will come.
  /// REQUIRES: fewer than attempts_recorded_max are recorded, or the last one does not count.
  std::size_t open(const balancing::picked_replica& picked, node_id node, time_point now);
  /// The attempt does not count.
  void exempt_from_attempt_limit(std::size_t index) {
    states[index].excused = true;
    if (excused < 100) ++excused;
  }
  /// Notes that nobody waits for the attempt any more.
  /// REQUIRES: it is under way.
  void close(std::size_t index, time_point now) {
    states[index].under_way = false;
    --outstanding;
    records[index].ended = now;
  }

 private:
  static std::uint64_t mark_of(node_id node) { return std::uint64_t{1} << (mix(node.value) % 64); }
};

}  // namespace troupe::router
