// Overrides of the membership protocol's parameters, from `--set` and from scenario files.
#pragma once

#include <string_view>

#include "../option_names.hpp"
#include "membership/swim/options.hpp"

namespace troupe::simulator {

/// Parses an override of a membership option and adds it to `overrides`. Returns `invalid_argument` if the
/// name is unknown or the value is out of range.
result<void> read_membership_setting(std::string_view name, std::string_view value, settings& overrides);
/// Returns `base` with `overrides` applied. Returns `invalid_argument` if an override is invalid.
result<membership::options> with_settings(membership::options base, const settings& overrides);

}  // namespace troupe::simulator
