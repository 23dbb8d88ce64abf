#include <array>

#include <troupe/net/link_limits.hpp>

namespace troupe::net {

namespace {

constexpr double gibibyte = 1 << 30;

constexpr std::array link_limit_option_table = {
    option_of<&link_limits::age_max>(
        "age_max", between(100ms, 24h),
        "As old as this, a link gives its place to a new one, on which both sides "
        "show again who they are; calls under way end on the old one."),
    option_of<&link_limits::nearby>(
        "nearby", anything_goes(),
        "Whether nodes of one machine speak by Unix sockets, which is faster; else by "
        "TCP, as with all others."),
};

constexpr std::array link_limit_internal_table = {
    internal_option<&link_limits::high_water>("high_water", between(4096, 4 * gibibyte).in("bytes")),
    internal_option<&link_limits::low_water>("low_water", between(0, 4 * gibibyte).in("bytes")),
    internal_option<&link_limits::long_high_water>("long_high_water",
                                                   between(4096, 64 * gibibyte).in("bytes")),
};
// The other member is frames, which has its own list.
static_assert(covers<link_limits>(link_limit_option_table, link_limit_internal_table.size() + 1));

}  // namespace

option_list<link_limits> link_limits::list() {
  return {"links", link_limit_option_table, link_limit_internal_table};
}

result<void> link_limits::validate() const {
  if (auto sound = wire::frame_limits::list().check(frames); !sound) return sound;
  if (auto sound = list().check(*this); !sound) return sound;
  if (low_water >= high_water)
    return {code::invalid_argument, "links.low_water must be below links.high_water"};
  return {};
}

}  // namespace troupe::net
