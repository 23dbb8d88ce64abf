#include "rpc/annotation_table.hpp"

#include <array>
#include <utility>

namespace troupe::rpc {

namespace {

error another_kind() {
  return {code::invalid_argument, "this annotation says a value of another kind than Troupe's own does"};
}

/// An enumerant's number. A schema that is newer than this program may have more of them.
template <class Enum>
result<void> read_enum(const annotation_value& said, std::int64_t count, Enum& into) {
  const auto* const number = std::get_if<std::int64_t>(&said);
  if (number == nullptr) return another_kind();
  if (*number < 0 || *number >= count)
    return error{code::invalid_argument,
                 "this program knows no enumerant with the number " + std::to_string(*number)};
  into = static_cast<Enum>(*number);
  return {};
}

/// Of an enum that is off or on.
template <class Switch>
result<void> read_switch(const annotation_value& said, Switch& into) {
  const auto* const wanted = std::get_if<bool>(&said);
  if (wanted == nullptr) return another_kind();
  into = *wanted ? Switch::on : Switch::off;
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
  }
  return "";
}

constexpr declared_trait idempotency_trait = {
    .name = "idempotency",
    .member = "idempotency",
    .annotation = 0xa3b5c8f1d2e49607,
    .read = [](const annotation_value& said,
               method_traits& into) { return read_enum(said, 3, into.idempotency); },
    .text = [](const method_traits& of) { return std::string(to_string(of.idempotency)); },
    .expression = [](const method_traits& of) { return idempotency_expression(of.idempotency); },
};

// --- hedge ---------------------------------------------------------------------------------------------

result<void> read_hedge(const annotation_value& said, method_traits& into) {
  return read_switch(said, into.hedge);
}

std::string hedge_text(const method_traits& of) { return of.hedge == hedging::on ? "on" : "off"; }

constexpr declared_trait hedge_trait = {
    .name = "hedge",
    .member = "hedge",
    .annotation = 0x8f2d6b1e4c7a9503,
    .read = read_hedge,
    .text = hedge_text,
    .expression = [](const method_traits& of) { return "::troupe::rpc::hedging::" + hedge_text(of); },
};

// --- hedgeOnStall --------------------------------------------------------------------------------------

std::string backup_text(const method_traits& of) {
  return of.hedge_on_stall == stall_hedging::on ? "on" : "off";
}

constexpr declared_trait backup_trait = {
    .name = "hedgeOnStall",
    .member = "hedge_on_stall",
    .annotation = 0x9c41e7d2b5a06f83,
    .read = [](const annotation_value& said,
               method_traits& into) { return read_switch(said, into.hedge_on_stall); },
    .text = backup_text,
    .expression = [](const method_traits& of) { return "::troupe::rpc::stall_hedging::" + backup_text(of); },
};

// --- criticality ---------------------------------------------------------------------------------------

result<void> read_criticality(const annotation_value& said, method_traits& into) {
  auto read = criticality::normal;
  if (auto done = read_enum(said, criticality_count, read); !done) return done;
  into.criticality = read;
  return {};
}

std::string criticality_expression(const method_traits& of) {
  return of.criticality ? "::troupe::rpc::criticality::" + std::string(to_string(*of.criticality))
                        : "std::nullopt";
}

constexpr declared_trait criticality_trait = {
    .name = "criticality",
    .member = "criticality",
    .annotation = 0xe6a4d3c2b1f09785,
    .read = read_criticality,
    .text =
        [](const method_traits& of) {
          return std::string(of.criticality ? to_string(*of.criticality) : "-");
        },
    .expression = criticality_expression,
};

// --- onCallCycle ---------------------------------------------------------------------------------------

std::string reentrancy_text(const method_traits& of) { return std::string(to_string(of.on_call_cycle)); }

constexpr declared_trait reentrancy_trait = {
    .name = "onCallCycle",
    .member = "on_call_cycle",
    .annotation = 0xe90ad4131df3ef30,
    .read = [](const annotation_value& said,
               method_traits& into) { return read_enum(said, 3, into.on_call_cycle); },
    .text = reentrancy_text,
    .expression = [](const method_traits& of) { return "::troupe::rpc::call_cycle::" + reentrancy_text(of); },
};

// --- timeout -------------------------------------------------------------------------------------------

result<void> read_timeout(const annotation_value& said, method_traits& into) {
  const auto* const text = std::get_if<std::string_view>(&said);
  if (text == nullptr) return another_kind();
  const auto read = parse_duration(*text);
  if (!read) return read.error();
  if (*read <= duration::zero())
    return error{code::invalid_argument,
                 "'" + std::string(*text) + "' leaves a call no time; say more, or leave it out for 1 s"};
  into.timeout = *read;
  return {};
}

/// In the largest unit that it is a whole number of.
std::string timeout_expression(const method_traits& of) {
  constexpr std::array<std::pair<const char*, std::int64_t>, 3> units = {
      {{"seconds", 1'000'000'000}, {"milliseconds", 1'000'000}, {"microseconds", 1'000}}};
  const auto count = of.timeout.count();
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
    .text = [](const method_traits& of) { return format_duration(of.timeout); },
    .expression = timeout_expression,
};

// --- streamIdleTimeout ---------------------------------------------------------------------------------

result<void> read_idle(const annotation_value& said, method_traits& into) {
  using quiet_time = method_traits::idle_duration;
  const auto* const text = std::get_if<std::string_view>(&said);
  if (text == nullptr) return another_kind();
  const auto read = parse_duration(*text);
  if (!read) return read.error();
  if (*read < std::chrono::seconds(1) || *read > quiet_time::max() ||
      *read % std::chrono::seconds(1) != duration(0))
    return error{code::invalid_argument, "'" + std::string(*text) + "' must be whole seconds, 1s to 18h"};
  into.stream_idle_timeout = quiet_time(static_cast<std::uint16_t>(*read / std::chrono::seconds(1)));
  return {};
}

constexpr declared_trait idle_trait = {
    .name = "streamIdleTimeout",
    .member = "stream_idle_timeout",
    .annotation = idle_annotation,
    .read = read_idle,
    .text =
        [](const method_traits& of) {
          return of.stream_idle_timeout.count() > 0 ? format_duration(of.stream_idle_timeout)
                                                    : std::string("-");
        },
    .expression =
        [](const method_traits& of) {
          return "::troupe::rpc::method_traits::idle_duration(" +
                 std::to_string(of.stream_idle_timeout.count()) + ")";
        },
};

constexpr std::array table = {idempotency_trait, hedge_trait,   backup_trait, criticality_trait,
                              reentrancy_trait,  timeout_trait, idle_trait};

}  // namespace

std::span<const declared_trait> declared_traits() { return table; }

}  // namespace troupe::rpc
