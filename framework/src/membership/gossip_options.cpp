#include "membership/gossip_options.hpp"

#include <array>

namespace troupe::membership {

namespace {

constexpr std::array gossip_option_table = {
    option_of<&discovery_options::resolve_interval>(
        "resolve_interval", between(1s, 1h),
        "How often seed names are resolved again. After losing contact with all members, a node resolves "
        "them at once and backs off to this period."),
};
static_assert(covers_all_members<discovery_options>(gossip_option_table));

}  // namespace

option_list<discovery_options> discovery_options::list() { return {"discovery", gossip_option_table}; }

}  // namespace troupe::membership
