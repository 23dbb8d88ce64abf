// Where a call belongs in a trace: it travels with each request, from handler to handler.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/base/hash.hpp>
#include <troupe/base/ids.hpp>

namespace troupe::rpc {

/// W3C trace context.
struct trace_context {
  std::uint64_t high = 0;  // of the trace's id
  std::uint64_t low = 0;
  std::uint64_t span = 0;  // another one for each attempt
  std::uint8_t flags = 0;

  /// Whether there is a trace at all.
  explicit operator bool() const { return (high | low) != 0; }
  /// 32 hex digits.
  std::string id() const;
  /// "00-<32 hex>-<16 hex>-<2 hex>", as in a `traceparent` header.
  std::string traceparent() const;
  /// What `id` says, without a span; nothing for a text that is none.
  static std::optional<trace_context> parse_id(std::string_view id);
  /// What `traceparent` says; nothing for a text that is none.
  static std::optional<trace_context> parse(std::string_view traceparent);

  /// Whether everybody who sees a call of it remembers that: one in 64, the same ones for all, and those that
  /// W3C's flag says it of.
  bool is_sampled() const { return *this && ((low & 63) == 0 || (flags & 1) != 0); }

  /// In [0, 1), evenly: who is refused first while there are too many requests. All calls that are made for
  /// one user's request have the same, and nobody has a low one for long: it changes every 16 s of the wall
  /// clock. 1 without a trace.
  double shedding_priority(std::uint64_t wall_seconds) const {
    return *this ? static_cast<double>(mix(high ^ mix(low ^ mix(wall_seconds / 16))) >> 11) * 0x1.0p-53 : 1;
  }

  friend bool operator==(const trace_context&, const trace_context&) = default;
};

/// What tracing systems add to it, as a `tracestate` header has it, is the one metadata that calls inherit.
inline constexpr const char* trace_state_key = "tracestate";

/// The span of an attempt: whoever knows who made it can name it again.
std::uint64_t span_of(attempt_id attempt, const identity& caller);
/// That of a call with several attempts, theirs being below it.
std::uint64_t span_of(call_id call, const identity& caller);
/// That of an attempt's execution.
std::uint64_t server_span_of(std::uint64_t attempt);

}  // namespace troupe::rpc
