#include <array>

#include <troupe/net/connection_limits.hpp>

namespace troupe::net {

namespace {

constexpr double gibibyte = 1 << 30;

constexpr std::array connection_option_table = {
    option_of<&connection_limits::max_connection_age>(
        "max_connection_age", between(100ms, 24h),
        "The age at which a connection is replaced by a new one, on which both sides authenticate again. "
        "Calls in flight finish on the old connection."),
    option_of<&connection_limits::unix_sockets>(
        "unix_sockets", any_value(),
        "Whether nodes on the same machine connect through Unix sockets, which are faster than TCP."),
};

constexpr std::array connection_internal_table = {
    internal_option<&connection_limits::high_watermark>("high_watermark",
                                                        between(4096, 4 * gibibyte).with_unit("bytes")),
    internal_option<&connection_limits::low_watermark>("low_watermark",
                                                       between(0, 4 * gibibyte).with_unit("bytes")),
    internal_option<&connection_limits::chunked_high_watermark>(
        "chunked_high_watermark", between(4096, 64 * gibibyte).with_unit("bytes")),
};
// The `+ 1` accounts for the member `frames`, which has its own option list.
static_assert(covers_all_members<connection_limits>(connection_option_table,
                                                    connection_internal_table.size() + 1));

}  // namespace

option_list<connection_limits> connection_limits::list() {
  return {"connections", connection_option_table, connection_internal_table};
}

result<void> connection_limits::validate() const {
  if (auto status = wire::frame_limits::list().check(frames); !status) return status;
  if (auto status = list().check(*this); !status) return status;
  if (low_watermark >= high_watermark)
    return {code::invalid_argument, "connections.low_watermark must be below connections.high_watermark"};
  return {};
}

}  // namespace troupe::net
