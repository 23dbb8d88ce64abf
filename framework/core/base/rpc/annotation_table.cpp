#include "base/rpc/annotation_table.hpp"

#include <array>
#include <utility>

#include "base/strings.hpp"

namespace troupe::rpc {

namespace {

error wrong_type_error() {
  return {
      code::invalid_argument,
      "the annotation's value has the wrong type; check that the schema imports Troupe's annotations.capnp"};
}

/// Reads `value` into `Member`, which holds an enum with `Count` values. Returns an error for a higher
/// number, which may come from a schema that is newer than this program.
template <auto Member, class Enum, std::int64_t Count>
result<void> read_enum(const annotation_value& value, method_traits& traits) {
  const auto* const number = std::get_if<std::int64_t>(&value);
  if (number == nullptr) return wrong_type_error();
  if (*number < 0 || *number >= Count)
    return error{
        code::invalid_argument,
        "the schema may be newer than this program: unknown enumerant number " + std::to_string(*number)};
  traits.*Member = static_cast<Enum>(*number);
  return {};
}

/// Reads a Bool into `Member`, which holds a `bool` or an enum with the values `off` and `on`.
template <auto Member, class Switch>
result<void> read_switch(const annotation_value& value, method_traits& traits) {
  const auto* const enabled = std::get_if<bool>(&value);
  if (enabled == nullptr) return wrong_type_error();
  traits.*Member = static_cast<Switch>(*enabled);
  return {};
}

template <auto Member>
std::string format_enum(const method_traits& traits) {
  return std::string(to_string(traits.*Member));
}

std::string on_or_off(auto value) { return static_cast<bool>(value) ? "on" : "off"; }

std::string long_poll_text(const method_traits& traits) { return traits.is_long_poll ? "true" : "false"; }

std::string qualified(const char* type, std::string_view enumerator) {
  return std::string("::troupe::rpc::") + type + "::" + std::string(enumerator);
}

std::string idempotency_expression(const method_traits& traits) {
  return qualified("idempotency",
                   strings::enum_name(traits.idempotency, {"none", "idempotent", "read_only"}));
}

std::string stall_hedging_expression(const method_traits& traits) {
  return traits.hedge_on_stall ? qualified("stall_hedging", on_or_off(*traits.hedge_on_stall))
                               : "std::nullopt";
}

std::string criticality_text(const method_traits& traits) {
  return std::string(traits.criticality ? to_string(*traits.criticality) : "-");
}

std::string criticality_expression(const method_traits& traits) {
  return traits.criticality ? qualified("criticality", criticality_text(traits)) : "std::nullopt";
}

result<void> read_timeout(const annotation_value& value, method_traits& traits) {
  const auto* const text = std::get_if<std::string_view>(&value);
  if (text == nullptr) return wrong_type_error();
  const auto parsed = parse_duration(*text);
  if (!parsed) return parsed.error();
  if (*parsed <= duration::zero())
    return error{code::invalid_argument, "'" + std::string(*text) +
                                             "' is not a valid timeout; use a positive duration, or omit the "
                                             "annotation for the default of 1 s"};
  traits.timeout = *parsed;
  return {};
}

/// Emits the timeout in the largest unit that represents it exactly.
std::string timeout_expression(const method_traits& traits) {
  constexpr std::array<std::pair<const char*, std::int64_t>, 3> units = {
      {{"seconds", 1'000'000'000}, {"milliseconds", 1'000'000}, {"microseconds", 1'000}}};
  const auto count = traits.timeout.count();
  for (const auto& [name, nanoseconds] : units)
    if (count % nanoseconds == 0)
      return std::string("std::chrono::") + name + "(" + std::to_string(count / nanoseconds) + ")";
  return "std::chrono::nanoseconds(" + std::to_string(count) + ")";
}

result<void> read_idle_timeout(const annotation_value& value, method_traits& traits) {
  using idle_duration = method_traits::idle_duration;
  const auto* const text = std::get_if<std::string_view>(&value);
  if (text == nullptr) return wrong_type_error();
  const auto parsed = parse_duration(*text);
  if (!parsed) return parsed.error();
  if (*parsed < 1s || *parsed > idle_duration::max() || *parsed % 1s != 0s)
    return error{code::invalid_argument,
                 "'" + std::string(*text) + "' must be a whole number of seconds from 1s to 18h"};
  traits.stream_idle_timeout = idle_duration(static_cast<std::uint16_t>(*parsed / 1s));
  return {};
}

std::string idle_timeout_text(const method_traits& traits) {
  return traits.stream_idle_timeout > 0s ? format_duration(traits.stream_idle_timeout) : "-";
}

std::string idle_timeout_expression(const method_traits& traits) {
  return qualified("method_traits",
                   "idle_duration(" + std::to_string(traits.stream_idle_timeout.count()) + ")");
}

constexpr auto table = std::to_array<declared_trait>({
    {"idempotency", "idempotency", 0xa3b5c8f1d2e49607, read_enum<&method_traits::idempotency, idempotency, 3>,
     format_enum<&method_traits::idempotency>, idempotency_expression},
    {"hedge", "hedge", 0x8f2d6b1e4c7a9503, read_switch<&method_traits::hedge, hedging>,
     [](const auto& traits) { return on_or_off(traits.hedge); },
     [](const auto& traits) { return qualified("hedging", on_or_off(traits.hedge)); }},
    {"hedgeOnStall", "hedge_on_stall", 0x9c41e7d2b5a06f83,
     read_switch<&method_traits::hedge_on_stall, stall_hedging>,
     [](const auto& traits) { return on_or_off(traits.hedges_on_stall()); }, stall_hedging_expression},
    {"longPoll", "is_long_poll", 0xd3a17c5e90b4f268, read_switch<&method_traits::is_long_poll, bool>,
     long_poll_text, long_poll_text},
    {"criticality", "criticality", 0xe6a4d3c2b1f09785,
     read_enum<&method_traits::criticality, criticality, criticality_count>, criticality_text,
     criticality_expression},
    {"onCallCycle", "on_call_cycle", 0xe90ad4131df3ef30,
     read_enum<&method_traits::on_call_cycle, call_cycle, 3>, format_enum<&method_traits::on_call_cycle>,
     [](const auto& traits) { return qualified("call_cycle", to_string(traits.on_call_cycle)); }},
    {"timeout", "timeout", 0xf4b1ac4fb6a3b2c1, read_timeout,
     [](const auto& traits) { return format_duration(traits.timeout); }, timeout_expression},
    {"streamIdleTimeout", "stream_idle_timeout", stream_idle_timeout_annotation, read_idle_timeout,
     idle_timeout_text, idle_timeout_expression},
});

}  // namespace

std::span<const declared_trait> declared_traits() { return table; }

}  // namespace troupe::rpc
