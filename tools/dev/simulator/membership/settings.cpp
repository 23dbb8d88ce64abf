#include "settings.hpp"

#include <array>
#include <functional>

namespace troupe::simulator {

namespace {

constexpr std::array protocol_parameters = {
    internal_option<&membership::tuning::indirect_probes>("indirect_probes", between(0, 16)),
    internal_option<&membership::tuning::suspicion_multiplier>("suspicion_multiplier", between(1, 16)),
    internal_option<&membership::tuning::gossip_interval>("gossip_interval", between(10ms, 10s)),
    internal_option<&membership::tuning::gossip_fanout>("gossip_fanout", between(1, 16)),
    internal_option<&membership::tuning::push_pull_interval>("push_pull_interval", between(1s, 1h)),
    internal_option<&membership::tuning::reconnect_timeout>("reconnect_timeout", between(1s, 24h)),
    internal_option<&membership::tuning::event_interval>("event_interval", between(0s, 10s)),
};

const option_names& membership_option_names() {
  static const auto names = [] {
    option_names registry;
    registry.add<membership::options>(option_list<membership::tuning>{"membership", protocol_parameters},
                                      std::identity());
    registry.add<membership::options>(membership::membership_option_list(), std::identity());
    return registry;
  }();
  return names;
}

}  // namespace

result<void> read_membership_setting(std::string_view name, std::string_view value, settings& overrides) {
  if (auto status = membership_option_names().read(name, value, overrides); !status) return status;
  membership::options scratch;
  return membership_option_names().apply(overrides, &scratch);
}

result<membership::options> with_settings(membership::options base, const settings& overrides) {
  if (const auto status = membership_option_names().apply(overrides, &base); !status) return status.error();
  base.max_probe_timeout = base.probe_interval / 2;  // as on a real node
  return base;
}

}  // namespace troupe::simulator
