#include "membership/gossip_options.hpp"

#include <array>

namespace troupe::membership {

namespace {

constexpr std::array discovery_option_table = {
    option_of<&discovery_options::resolve_interval>(
        "resolve_interval", between(1s, 1h),
        "How often seed names are resolved again. A node that loses contact with all members resolves them "
        "immediately and then backs off to this interval."),
};
static_assert(covers_all_members<discovery_options>(discovery_option_table));

}  // namespace

option_list<discovery_options> discovery_option_list() { return {"discovery", discovery_option_table}; }

}  // namespace troupe::membership
