// The protocol variants (modes) that the membership simulator compares: SWIM as published, the behavior of
// HashiCorp's memberlist, and Troupe's defaults.
//
// All modes run the same state machine with the same network, random seed and faults. They differ only in
// their options and in what a process does first when it resumes from a pause: read its socket, as Troupe
// does, or fire its timers.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "../option_names.hpp"
#include "membership/swim/options.hpp"

namespace troupe::simulator {

/// The first action of a process that resumes from a pause.
enum class after_pause : std::uint8_t { reads_first, timers_first };

struct membership_mode {
  std::string name;
  membership::options options;
  simulator::after_pause after_pause = after_pause::reads_first;
};

/// Returns the protocol variant called "troupe", "memberlist" or "swim", or nullopt for any other name.
std::optional<membership_mode> find_mode(const std::string& name);

/// Parses an override of a membership option and adds it to `overrides`. Returns `invalid_argument` if the
/// name is unknown or the value is out of range.
result<void> read_membership_setting(std::string_view name, std::string_view value, settings& overrides);
/// Returns `base` with `overrides` applied. Returns `invalid_argument` if an override is invalid or the
/// resulting options are inconsistent.
result<membership::options> with_settings(membership::options base, const settings& overrides);

}  // namespace troupe::simulator
