// A bounded in-memory log of recent outgoing calls. It records which replica received each attempt, why it
// was picked, and the outcome.
//
// Most calls succeed on the first attempt and are not recorded. The log keeps calls that failed, needed
// several attempts, returned an error, resumed a stream or were slow. For comparison, it also keeps the calls
// of sampled traces, and every node samples the same traces. Each reason has its own ring buffer, so a flood
// of one kind does not evict the others.
//
// Adding a call is O(1). Queries are rare, so they scan all entries.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/balancing/explanation.hpp>

#include "base/ring_buffer.hpp"
#include "router/calls/call.hpp"

namespace troupe::router {

/// The reason why an attempt was sent while another attempt of the same call was in flight.
enum class hedge_reason : std::uint8_t {
  none,     // the attempt is not a hedge
  slow,     // the method has hedging enabled, and the call exceeded the method's p95 latency
  stalled,  // the replica of an earlier attempt seemed to be stuck
};
/// Returns a sentence that explains `reason`, or an empty string for `none`.
std::string_view describe(hedge_reason reason);

/// One attempt of a recorded call, with the load balancer's data at the time of the pick.
struct recorded_attempt {
  attempt_id id;
  attempt_record record;
  std::string name;     // the node's name, copied because the node may leave the cluster
  std::string address;  // empty for the local node
  /// The terms that made up the replica's load-balancing score when the replica was picked. Empty for a first
  /// attempt, unless the call's trace was sampled.
  std::vector<balancing::term> terms;
  std::uint32_t candidates = 0;     // number of replicas compared; 0 if unknown
  double runner_up_score = 0;       // the second-best score; 0 if there was none
  rpc::time_spent time_at_replica;  // as reported in the response; zero without one
  hedge_reason hedge = hedge_reason::none;
};

struct recent_call {
  enum class reason : std::uint8_t { failed, retried, error_response, resumed, slow, sampled, tapped };

  call_id id;
  rpc::trace_context trace;  // includes the parent span, which is 0 if this call started the trace
  /// The server span or custom span on this node within which the call was made, or 0. It is the parent in
  /// exported traces. `trace.span` remains the upstream attempt, by which `troupe trace` nests calls.
  std::uint64_t local_parent_span = 0;
  std::string service;
  std::string method;    // the method's name, or its ordinal if the name is unknown
  std::string policy;    // the load-balancing policy in effect when the call ended
  call_subject subject;  // only for operators, so spans omit it
  rpc::idempotency idempotency = rpc::idempotency::none;
  bool pinned = false;  // the caller required one specific node
  time_point started{};
  duration chain_age{0};  // time between the start of the outermost call and the start of this one
  duration elapsed{0};
  duration timeout{0};
  troupe::code code = code::ok;  // the status of the response or of the failure
  std::string message;           // the error message; a handler's message is shortened and escaped
  std::string resumption;        // describes the stream that this call resumed; empty if there was none
  reason record_reason = reason::sampled;
  bool was_retried = false;    // true if the call was retried or hedged; a redirect does not count
  std::uint64_t sequence = 0;  // increases in the order in which calls end
  /// True for a resumed stream that is still open. It is recorded again when it ends, and exported only then.
  bool is_provisional = false;
  std::vector<recorded_attempt> attempts;

  /// Explains why the attempt's replica was picked, for example "lowest of 5 scores, next 0.41".
  /// REQUIRES: `attempt < attempts.size()`.
  std::string pick_reason(std::size_t attempt) const;
  /// Explains why the call was or was not retried after the attempt.
  /// REQUIRES: `attempt < attempts.size()`.
  std::string next_step(std::size_t attempt) const;
};

/// Returns the display name of a reason, such as "failed" or "multiple attempts".
std::string_view to_string(recent_call::reason value);

/// A temporary filter for watching calls live. While a tap is open, every call that matches it is recorded,
/// including ordinary successful calls.
struct tap {
  std::string service, method;  // an empty string matches everything
  duration min_duration{0};
  auto operator<=>(const tap&) const = default;
};

/// Selects recorded calls. The default selects all of them.
struct call_filter {
  std::string service;  // an empty string matches all services
  bool failed_only = false;
  bool retried_only = false;
};

/// The log of recent calls. Not thread-safe. The entries that queries return may be overwritten by the next
/// `add`.
class recent_calls {
 public:
  /// The number of calls kept for each reason, at about 1 KiB per call. A buffer is larger if a reader
  /// follows it: the trace exporter reads all buffers, and tools read those of sampled and tapped calls.
  static constexpr std::size_t max_per_reason = 256, max_if_followed = 1024;

  /// `on_added` notifies the trace exporter of each new entry. It is empty if the node exports no spans.
  explicit recent_calls(std::function<void()> on_added);

  /// Returns an entry for the caller to fill in. If the buffer for `reason` is full, its oldest entry is
  /// reused.
  recent_call& add(recent_call::reason reason);
  /// Records every call that matches `filter` for the next two seconds. Calling this again renews the filter.
  /// A new filter is ignored if 16 are already active.
  void open_tap(tap filter, time_point now);
  bool is_tapped(std::string_view service, std::string_view method, duration elapsed, time_point now) const {
    return now < tapped_until_ && matches_tap(service, method, elapsed, now);
  }
  /// Returns null if the call was not recorded or has been evicted.
  const recent_call* find(call_id call) const;
  /// Returns up to `limit` calls that match `filter`, newest first.
  std::vector<const recent_call*> list(const call_filter& filter, std::size_t limit) const;
  /// Returns the calls that belong to `trace`, in the order in which they ended.
  std::vector<const recent_call*> find_by_trace(const rpc::trace_context& trace) const;
  /// Returns up to `limit` calls whose `sequence` is greater than `after_sequence`, in the order in which
  /// they ended.
  std::vector<const recent_call*> since(std::uint64_t after_sequence, std::size_t limit) const;

 private:
  /// Returns the calls that satisfy `predicate`, in the order in which they ended.
  std::vector<const recent_call*> collect(auto predicate) const;
  bool matches_tap(std::string_view service, std::string_view method, duration elapsed, time_point now) const;

  std::vector<ring_buffer<recent_call>> buffers_;  // one for each `recent_call::reason`
  std::function<void()> on_added_;
  std::uint64_t last_sequence_ = 0;
  std::map<tap, time_point> taps_;  // expiry time of each active filter that selects extra calls to record
  time_point tapped_until_{};
};

}  // namespace troupe::router
