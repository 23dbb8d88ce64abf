#include <cstddef>
#include <string>
#include <string_view>

#include <troupe/ids.hpp>
#include <troupe/trace_context.hpp>

#include "base/strings.hpp"

namespace troupe::rpc {

std::string trace_context::id() const { return to_hex(high) + to_hex(low); }

std::string trace_context::traceparent() const {
  constexpr std::string_view digits = "0123456789abcdef";
  return "00-" + id() + "-" + to_hex(span) + "-" + digits[flags >> 4 & 15] + digits[flags & 15];
}

std::optional<trace_context> trace_context::parse_id(std::string_view id) {
  auto parsed = parse("00-" + std::string(id) + "-0000000000000001-00");
  if (parsed) parsed->span = 0;
  return parsed;
}

std::optional<trace_context> trace_context::parse(std::string_view traceparent) {
  // Later versions of the format may append fields after the flags.
  constexpr std::size_t min_length = 55;
  if (traceparent.size() < min_length || traceparent[2] != '-' || traceparent[35] != '-' ||
      traceparent[52] != '-' || (traceparent.size() > min_length && traceparent[min_length] != '-'))
    return std::nullopt;
  const auto version = strings::parse_number<std::uint8_t>(traceparent.substr(0, 2), 16);
  const auto high = strings::parse_number<std::uint64_t>(traceparent.substr(3, 16), 16);
  const auto low = strings::parse_number<std::uint64_t>(traceparent.substr(19, 16), 16);
  const auto span = strings::parse_number<std::uint64_t>(traceparent.substr(36, 16), 16);
  const auto flags = strings::parse_number<std::uint8_t>(traceparent.substr(53, 2), 16);
  if (!version || !high || !low || !span || !flags || *version == 255 || *span == 0) return std::nullopt;
  const trace_context parsed{.high = *high, .low = *low, .span = *span, .flags = *flags};
  return parsed ? std::optional(parsed) : std::nullopt;
}

std::uint64_t span_of(attempt_id attempt, const identity& caller) {
  return mix(attempt.value ^ caller.epoch.value);
}
std::uint64_t span_of(call_id call, const identity& caller) { return mix(~call.value ^ caller.epoch.value); }
std::uint64_t server_span_of(std::uint64_t attempt) { return mix(~attempt); }

}  // namespace troupe::rpc
