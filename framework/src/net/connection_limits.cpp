#include <array>

#include <troupe/net/connection_limits.hpp>

namespace troupe::net {

namespace {

constexpr double gibibyte = 1 << 30;

constexpr std::array link_limit_option_table = {
    option_of<&connection_limits::max_connection_age>(
        "max_connection_age", between(100ms, 24h),
        "As old as this, a link gives its place to a new one, on which both sides "
        "show again who they are; calls under way end on the old one."),
    option_of<&connection_limits::unix_sockets>(
        "unix_sockets", any_value(),
        "Whether nodes of one machine speak by Unix sockets, which is faster; else by "
        "TCP, as with all others."),
};

constexpr std::array link_limit_internal_table = {
    internal_option<&connection_limits::high_watermark>("high_watermark",
                                                        between(4096, 4 * gibibyte).with_unit("bytes")),
    internal_option<&connection_limits::low_watermark>("low_watermark",
                                                       between(0, 4 * gibibyte).with_unit("bytes")),
    internal_option<&connection_limits::chunked_high_watermark>(
        "chunked_high_watermark", between(4096, 64 * gibibyte).with_unit("bytes")),
};
// The other member is frames, which has its own list.
static_assert(covers_all_members<connection_limits>(link_limit_option_table,
                                                    link_limit_internal_table.size() + 1));

}  // namespace

option_list<connection_limits> connection_limits::list() {
  return {"connections", link_limit_option_table, link_limit_internal_table};
}

result<void> connection_limits::validate() const {
  if (auto sound = wire::frame_limits::list().check(frames); !sound) return sound;
  if (auto sound = list().check(*this); !sound) return sound;
  if (low_watermark >= high_watermark)
    return {code::invalid_argument, "connections.low_watermark must be below connections.high_watermark"};
  return {};
}

}  // namespace troupe::net
