#include "base/rpc/annotation_table.hpp"

#include <array>
#include <utility>

namespace troupe::rpc {

namespace {

error wrong_type_error() {
  return {
      code::invalid_argument,
      "the annotation's value has the wrong type; check that the schema imports Troupe's annotations.capnp"};
}

/// Reads `value` into an enum that has `count` values. Returns an error for a higher number, which may come
/// from a schema that is newer than this program.
template <class Enum>
result<void> read_enum(const annotation_value& value, std::int64_t count, Enum& target) {
  const auto* const number = std::get_if<std::int64_t>(&value);
  if (number == nullptr) return wrong_type_error();
  if (*number < 0 || *number >= count)
    return error{
        code::invalid_argument,
        "the schema may be newer than this program: unknown enumerant number " + std::to_string(*number)};
  target = static_cast<Enum>(*number);
  return {};
}

/// Reads a Bool into an enum with the values `off` and `on`.
template <class Switch>
result<void> read_switch(const annotation_value& value, Switch& target) {
  const auto* const enabled = std::get_if<bool>(&value);
  if (enabled == nullptr) return wrong_type_error();
  target = *enabled ? Switch::on : Switch::off;
  return {};
}

// --- idempotency ---------------------------------------------------------------------------------------

std::string idempotency_expression(idempotency value) {
  switch (value) {
    case idempotency::none:
      return "::troupe::rpc::idempotency::none";
    case idempotency::idempotent:
      return "::troupe::rpc::idempotency::idempotent";
    case idempotency::read_only:
      return "::troupe::rpc::idempotency::read_only";
    case idempotency::exactly_once:  // cannot be declared
      break;
  }
  return "";
}

constexpr declared_trait idempotency_trait = {
    .name = "idempotency",
    .member = "idempotency",
    .annotation = 0xa3b5c8f1d2e49607,
    .read = [](const annotation_value& value,
               method_traits& traits) { return read_enum(value, 3, traits.idempotency); },
    .format = [](const method_traits& traits) { return std::string(to_string(traits.idempotency)); },
    .expression = [](const method_traits& traits) { return idempotency_expression(traits.idempotency); },
};

// --- hedge ---------------------------------------------------------------------------------------------

result<void> read_hedge(const annotation_value& value, method_traits& traits) {
  return read_switch(value, traits.hedge);
}

std::string hedge_text(const method_traits& traits) { return traits.hedge == hedging::on ? "on" : "off"; }

constexpr declared_trait hedge_trait = {
    .name = "hedge",
    .member = "hedge",
    .annotation = 0x8f2d6b1e4c7a9503,
    .read = read_hedge,
    .format = hedge_text,
    .expression = [](const method_traits& traits) { return "::troupe::rpc::hedging::" + hedge_text(traits); },
};

// --- hedgeOnStall --------------------------------------------------------------------------------------

std::string stall_hedge_text(const method_traits& traits) {
  return traits.hedge_on_stall == stall_hedging::on ? "on" : "off";
}

constexpr declared_trait stall_hedge_trait = {
    .name = "hedgeOnStall",
    .member = "hedge_on_stall",
    .annotation = 0x9c41e7d2b5a06f83,
    .read = [](const annotation_value& value,
               method_traits& traits) { return read_switch(value, traits.hedge_on_stall); },
    .format = stall_hedge_text,
    .expression =
        [](const method_traits& traits) {
          return "::troupe::rpc::stall_hedging::" + stall_hedge_text(traits);
        },
};

// --- longPoll ------------------------------------------------------------------------------------------

result<void> read_long_poll(const annotation_value& value, method_traits& traits) {
  const auto* const enabled = std::get_if<bool>(&value);
  if (enabled == nullptr) return wrong_type_error();
  traits.is_long_poll = *enabled;
  return {};
}

std::string long_poll_text(const method_traits& traits) { return traits.is_long_poll ? "true" : "false"; }

constexpr declared_trait long_poll_trait = {
    .name = "longPoll",
    .member = "is_long_poll",
    .annotation = 0xd3a17c5e90b4f268,
    .read = read_long_poll,
    .format = long_poll_text,
    .expression = long_poll_text,
};

// --- criticality ---------------------------------------------------------------------------------------

result<void> read_criticality(const annotation_value& value, method_traits& traits) {
  auto parsed = criticality::normal;
  if (auto status = read_enum(value, criticality_count, parsed); !status) return status;
  traits.criticality = parsed;
  return {};
}

std::string criticality_expression(const method_traits& traits) {
  return traits.criticality ? "::troupe::rpc::criticality::" + std::string(to_string(*traits.criticality))
                            : "std::nullopt";
}

constexpr declared_trait criticality_trait = {
    .name = "criticality",
    .member = "criticality",
    .annotation = 0xe6a4d3c2b1f09785,
    .read = read_criticality,
    .format =
        [](const method_traits& traits) {
          return std::string(traits.criticality ? to_string(*traits.criticality) : "-");
        },
    .expression = criticality_expression,
};

// --- onCallCycle ---------------------------------------------------------------------------------------

std::string call_cycle_text(const method_traits& traits) {
  return std::string(to_string(traits.on_call_cycle));
}

constexpr declared_trait call_cycle_trait = {
    .name = "onCallCycle",
    .member = "on_call_cycle",
    .annotation = 0xe90ad4131df3ef30,
    .read = [](const annotation_value& value,
               method_traits& traits) { return read_enum(value, 3, traits.on_call_cycle); },
    .format = call_cycle_text,
    .expression =
        [](const method_traits& traits) { return "::troupe::rpc::call_cycle::" + call_cycle_text(traits); },
};

// --- timeout -------------------------------------------------------------------------------------------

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

constexpr declared_trait timeout_trait = {
    .name = "timeout",
    .member = "timeout",
    .annotation = 0xf4b1ac4fb6a3b2c1,
    .read = read_timeout,
    .format = [](const method_traits& traits) { return format_duration(traits.timeout); },
    .expression = timeout_expression,
};

// --- streamIdleTimeout ---------------------------------------------------------------------------------

result<void> read_idle_timeout(const annotation_value& value, method_traits& traits) {
  using idle_duration = method_traits::idle_duration;
  const auto* const text = std::get_if<std::string_view>(&value);
  if (text == nullptr) return wrong_type_error();
  const auto parsed = parse_duration(*text);
  if (!parsed) return parsed.error();
  if (*parsed < std::chrono::seconds(1) || *parsed > idle_duration::max() ||
      *parsed % std::chrono::seconds(1) != duration(0))
    return error{code::invalid_argument,
                 "'" + std::string(*text) + "' must be a whole number of seconds from 1s to 18h"};
  traits.stream_idle_timeout = idle_duration(static_cast<std::uint16_t>(*parsed / std::chrono::seconds(1)));
  return {};
}

constexpr declared_trait idle_timeout_trait = {
    .name = "streamIdleTimeout",
    .member = "stream_idle_timeout",
    .annotation = stream_idle_timeout_annotation,
    .read = read_idle_timeout,
    .format =
        [](const method_traits& traits) {
          return traits.stream_idle_timeout.count() > 0 ? format_duration(traits.stream_idle_timeout)
                                                        : std::string("-");
        },
    .expression =
        [](const method_traits& traits) {
          return "::troupe::rpc::method_traits::idle_duration(" +
                 std::to_string(traits.stream_idle_timeout.count()) + ")";
        },
};

constexpr std::array table = {idempotency_trait, hedge_trait,      stall_hedge_trait, long_poll_trait,
                              criticality_trait, call_cycle_trait, timeout_trait,     idle_timeout_trait};

}  // namespace

std::span<const declared_trait> declared_traits() { return table; }

}  // namespace troupe::rpc
