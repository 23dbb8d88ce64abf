#include "membership/gossip_options.hpp"

#include <array>

namespace troupe::membership {

namespace {

constexpr std::array gossip_option_table = {
    option_of<&asking_periods::resolve_period>(
        "resolve_period", between(1s, 1h),
        "How often seed names are resolved again. After losing contact with all members, a node resolves "
        "them at once and backs off to this period."),
};
static_assert(covers<asking_periods>(gossip_option_table));

}  // namespace

option_list<asking_periods> asking_periods::list() { return {"gossip", gossip_option_table}; }

}  // namespace troupe::membership
