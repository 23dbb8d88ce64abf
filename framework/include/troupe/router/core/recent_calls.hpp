// The calls that a node remembers, to tell later who got each attempt, why, and what came of it.
//
// Nearly every call goes well at once and is of no interest a moment later. Kept are those that failed, took
// more than one attempt, were answered with an error, went on with a stream or were slow, and of the rest
// those of one trace in 64, to compare with: the same traces at every node. Each reason has a store of its
// own, so that a flood of one kind does not wash away the others.
//
// Keeping one is O(1), and reuses the storage of the one that goes. Finding one looks at all: people ask
// rarely.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/balancing/explanation.hpp>
#include <troupe/detail/base/ring_buffer.hpp>
#include <troupe/router/core/call.hpp>

namespace troupe::router {

/// One attempt, with what was known when its replica was chosen.
struct recorded_attempt {
  attempt_id id;
  attempt_record record;
  std::string name;     // of the node, which may be gone by now
  std::string address;  // empty: this node itself
  /// The score's terms at the pick; empty where only their sum was kept: of first attempts, but for sampled
  /// calls.
  std::vector<balancing::term> terms;
  std::uint32_t candidates = 0;  // that were compared; 0: not known
  double runner_up_score = 0;    // the next best score; 0: there was none
};

struct recent_call {
  enum class reason : std::uint8_t { failed, retried, error_response, resumed, slow, sampled, tapped };

  call_id id;
  rpc::trace_context trace;  // with the span that it goes on from: of an attempt elsewhere; 0: it began it
  std::string service;
  std::string method;  // its name, or its number
  std::string policy;  // by which replicas were chosen when the call ended
  rpc::idempotency idempotency = rpc::idempotency::none;
  bool pinned = false;  // only one node might answer
  time_point started{};
  duration chain_age{0};  // then, since the outermost call of its chain was made
  duration elapsed{0};
  duration timeout{0};
  troupe::code code = code::ok;  // of the answer, or of the failure
  std::string message;           // of the failure
  std::string resumption;        // with which stream, and why; empty: with none
  reason record_reason = reason::sampled;
  std::uint64_t sequence = 0;  // ascending by the end of the call

  std::span<const recorded_attempt> attempts() const { return {attempt_storage.data(), attempt_count}; }
  /// Why the attempt's replica was chosen: "lowest of 5 scores, next 0.41", "round_robin among 3".
  std::string pick_reason(std::size_t attempt) const;
  /// sequel_text of that attempt.
  std::string next_step(std::size_t attempt) const;

  std::vector<recorded_attempt> attempt_storage;  // at least `count`
  std::size_t attempt_count = 0;
};

/// "failed", "multiple attempts", "error response", "resumed stream", "slow", "sampled",
/// "tapped".
std::string_view to_string(recent_call::reason value);

/// Calls that somebody is looking at, of which all are kept.
struct tap {
  std::string service, method;  // empty: any
  duration min_duration{0};
  auto operator<=>(const tap&) const = default;
};

class recent_calls {
 public:
  static constexpr std::size_t max_per_reason = 1024;  // of each reason

  /// The place of the next one, to be filled in; what stood there is forgotten.
  recent_call& add(recent_call::reason why);
  /// For the next two seconds; beyond 16 at once it does nothing.
  void open_tap(tap wanted, time_point now);
  bool is_tapped(std::string_view service, std::string_view method, duration took, time_point now) const {
    return now < tapped_until_ && matches_tap(service, method, took, now);
  }
  /// Null where it was not kept, or has made room since.
  const recent_call* find(call_id call) const;
  /// Newest first, at most `most`; of all services where `service` is empty.
  std::vector<const recent_call*> list(std::string_view service, std::size_t most) const;
  /// Those of a trace, in the order of their ends.
  std::vector<const recent_call*> find_by_trace(const rpc::trace_context& which) const;
  /// Those after the one of that order, at most `most`, in the order of their ends.
  std::vector<const recent_call*> since(std::uint64_t order, std::size_t most) const;

 private:
  /// In the order of their ends.
  template <class Which>
  std::vector<const recent_call*> collect(Which which) const;
  bool matches_tap(std::string_view service, std::string_view method, duration took, time_point now) const;

  using circle = ring_buffer<recent_call>;
  /// By the reason.
  std::array<circle, 7> kept_{circle(max_per_reason), circle(max_per_reason), circle(max_per_reason),
                              circle(max_per_reason), circle(max_per_reason), circle(max_per_reason),
                              circle(max_per_reason)};
  std::uint64_t added_ = 0;
  std::map<tap, time_point> taps_;  // until then
  time_point tapped_until_{};
};

}  // namespace troupe::router
