#include "membership/swim/options.hpp"

#include <array>

namespace troupe::membership {

namespace {

constexpr std::array membership_option_table = {
    option_of<&membership_options::probe_interval>(
        "probe_interval", between(100ms, 1min),
        "How often a node probes one peer for failure. Raising it saves "
        "packets but delays failure detection."),
    option_of<&membership_options::max_members>(
        "max_members", between(2, 100'000),
        "Maximum size of the member list, including dead members. If it is full "
        "of live members, new ones are ignored."),
};
static_assert(covers_all_members<membership_options>(membership_option_table));

}  // namespace

options options::local() {
  options preset;
  preset.probe_interval = 300ms;
  preset.max_probe_timeout = 200ms;
  preset.gossip_interval = 50ms;
  preset.push_pull_interval = 10s;
  preset.join_retry_interval = 200ms;
  preset.death_batch_window = 300ms;
  return preset;
}

option_list<membership_options> membership_option_list() { return {"membership", membership_option_table}; }

}  // namespace troupe::membership
