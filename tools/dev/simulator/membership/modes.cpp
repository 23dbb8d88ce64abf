#include "modes.hpp"

#include <functional>

namespace troupe::simulator {

namespace {

const option_names& membership_option_names() {
  static const auto names = [] {
    option_names registry;
    registry.add<membership::options>(membership::tuning_list(), std::identity());
    registry.add<membership::options>(membership::membership_option_list(), std::identity());
    return registry;
  }();
  return names;
}

}  // namespace

std::optional<membership_mode> find_mode(const std::string& name) {
  using membership::options;
  if (name == "troupe") return membership_mode{name, options{}, after_pause::reads_first};
  if (name == "memberlist") return membership_mode{name, options::memberlist(), after_pause::timers_first};
  if (name == "swim") return membership_mode{name, options::swim(), after_pause::timers_first};
  return std::nullopt;
}

result<void> read_membership_setting(std::string_view name, std::string_view value, settings& overrides) {
  if (auto status = membership_option_names().read(name, value, overrides); !status) return status;
  membership::options scratch;
  return membership_option_names().apply(overrides, &scratch);
}

result<membership::options> with_settings(membership::options base, const settings& overrides) {
  if (const auto status = membership_option_names().apply(overrides, &base); !status) return status.error();
  if (const auto validation = base.validate(); !validation) return validation.error();
  return base;
}

}  // namespace troupe::simulator
