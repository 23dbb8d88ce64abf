// Distributed tracing context (W3C Trace Context). Each request carries one, and a handler's outgoing calls
// inherit its trace id. To continue an external trace, parse its `traceparent` header and pass the result to
// `call::parent_trace`.
#pragma once

#include <bit>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include <troupe/ids.hpp>

namespace troupe::rpc {

/// The fields of a W3C `traceparent` header.
struct trace_context {
  std::uint64_t high = 0;  // upper 64 bits of the trace id
  std::uint64_t low = 0;
  std::uint64_t span = 0;  // span id, different for each attempt
  std::uint8_t flags = 0;

  /// Starts a trace with a random id, and samples it with probability `sample_ratio`. The decision is encoded
  /// in the result, so that `is_sampled` gives the same result on all nodes, whatever their own ratio.
  static trace_context start(std::uint64_t random_high, std::uint64_t random_low, double sample_ratio) {
    // The rotation makes a ratio of 1/64 select exactly the ids that are multiples of 64.
    if (static_cast<double>(std::rotr(random_low, 6) >> 11) * 0x1.0p-53 < sample_ratio)
      return {.high = random_high, .low = random_low, .flags = 1};
    return {.high = random_high, .low = (random_low & 63) == 0 ? random_low + 1 : random_low};
  }

  /// Returns true if the trace id is set.
  explicit operator bool() const { return (high | low) != 0; }
  /// Returns the trace id as 32 hexadecimal digits.
  std::string id() const;
  /// Returns the value of a `traceparent` header: "00-<32 hex>-<16 hex>-<2 hex>".
  std::string traceparent() const;
  /// Parses a trace id of 32 hexadecimal digits, as `id()` returns it. The span id of the result is 0.
  /// Returns `std::nullopt` if the string is malformed.
  static std::optional<trace_context> parse_id(std::string_view id);
  /// Parses a `traceparent` header value. Returns `std::nullopt` if it is malformed.
  static std::optional<trace_context> parse(std::string_view traceparent);

  /// Returns true if nodes record the calls of this trace. A trace is sampled if it has the W3C "sampled"
  /// flag or if its id is a multiple of 64, so all nodes make the same decision.
  bool is_sampled() const { return *this && ((low & 63) == 0 || (flags & 1) != 0); }

  /// Returns a priority that is uniformly distributed in [0, 1), or 1 if there is no trace. Under overload,
  /// lower priorities are shed first. All calls of one trace have the same priority, so they tend to be
  /// admitted or shed together. Priorities are reshuffled every 16 s of wall-clock time, so that no trace is
  /// starved for long.
  double shedding_priority(std::uint64_t wall_seconds) const {
    return *this ? static_cast<double>(mix(high ^ mix(low ^ mix(wall_seconds / 16))) >> 11) * 0x1.0p-53 : 1;
  }

  friend bool operator==(const trace_context&, const trace_context&) = default;
};

/// The metadata key for the W3C `tracestate` header. It is the only metadata that a handler's calls inherit.
inline constexpr const char* trace_state_key = "tracestate";

/// Returns the span id of an attempt. Span ids are deterministic, so any node can recompute them.
std::uint64_t span_of(attempt_id attempt, const identity& caller);
/// Returns the id of the span that covers a whole call. If the call has several attempts, this span is the
/// parent of their spans.
std::uint64_t span_of(call_id call, const identity& caller);
/// Returns the id of the server-side span for the attempt whose span id is `attempt`.
std::uint64_t server_span_of(std::uint64_t attempt);

/// The place in a trace below which further calls and spans belong.
struct trace_position {
  trace_context trace;            // `trace.span` is the attempt under which `troupe trace` nests them, or 0
  std::uint64_t parent_span = 0;  // their parent in exported traces

  /// Returns the position below the server span of the request that has the trace context `request`.
  static trace_position of_request(const trace_context& request) {
    return {request, request ? server_span_of(request.span) : 0};
  }
};

/// The value of a span attribute: a string, integer, floating-point number or boolean. Like
/// `std::string_view`, it does not own a string.
struct attribute_value {
  template <std::convertible_to<std::string_view> Text>
  attribute_value(const Text& text) : value(std::string_view(text)) {}
  /// An unsigned value above the range of `std::int64_t` wraps around.
  template <std::integral Integer>
  requires(!std::same_as<Integer, bool>) attribute_value(Integer number)
      : value(static_cast<std::int64_t>(number)) {}
  template <std::floating_point Number>
  attribute_value(Number number) : value(static_cast<double>(number)) {}
  template <std::same_as<bool> Flag>
  attribute_value(Flag flag) : value(flag) {}

  std::variant<std::string_view, std::int64_t, double, bool> value;
};

}  // namespace troupe::rpc
