#include <charconv>
#include <cstddef>
#include <string>
#include <string_view>
#include <system_error>

#include <troupe/base/hash.hpp>
#include <troupe/rpc/trace_context.hpp>

namespace troupe::rpc {

std::string trace_context::id() const { return to_hex(high) + to_hex(low); }

std::string trace_context::traceparent() const {
  constexpr std::string_view digits = "0123456789abcdef";
  return "00-" + id() + "-" + to_hex(span) + "-" + digits[flags >> 4 & 15] + digits[flags & 15];
}

std::optional<trace_context> trace_context::parse_id(std::string_view id) {
  auto said = parse("00-" + std::string(id) + "-0000000000000001-00");
  if (said) said->span = 0;
  return said;
}

std::optional<trace_context> trace_context::parse(std::string_view traceparent) {
  // Later versions may have more behind the flags.
  constexpr std::size_t shortest = 55;
  if (traceparent.size() < shortest || traceparent[2] != '-' || traceparent[35] != '-' ||
      traceparent[52] != '-' || (traceparent.size() > shortest && traceparent[shortest] != '-'))
    return std::nullopt;
  const auto read = [&](std::size_t at, std::size_t digits, auto& into) {
    const auto* const begin = traceparent.data() + at;
    const auto [end, failure] = std::from_chars(begin, begin + digits, into, 16);
    return failure == std::errc{} && end == begin + digits;
  };
  std::uint8_t version = 0;
  trace_context said;
  if (!read(0, 2, version) || version == 255 || !read(3, 16, said.high) || !read(19, 16, said.low) ||
      !read(36, 16, said.span) || !read(53, 2, said.flags) || !said || said.span == 0)
    return std::nullopt;
  return said;
}

std::uint64_t span_of(attempt_id attempt, const identity& caller) {
  return mix(attempt.value ^ caller.epoch.value);
}
std::uint64_t span_of(call_id call, const identity& caller) { return mix(~call.value ^ caller.epoch.value); }
std::uint64_t server_span_of(std::uint64_t attempt) { return mix(~attempt); }

}  // namespace troupe::rpc
