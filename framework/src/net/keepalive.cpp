#include <array>

#include <troupe/net/keepalive.hpp>

namespace troupe::net {

namespace {

constexpr std::array keepalive_option_table = {
    option_of<&keepalive_options::interval>(
        "interval", between(10ms, 1min),
        "How long a connection may receive nothing before a keepalive ping is sent."),
    option_of<&keepalive_options::timeout>(
        "timeout", between(10ms, 1min),
        "How long to wait for a response to a ping before the peer is considered unresponsive. Raising it "
        "tolerates longer pauses, but delays failover."),
    option_of<&keepalive_options::close_timeout>("close_timeout", at_least(10ms),
                                                 "How long to wait for a response to a ping before the "
                                                 "connection is closed. Must be at least keepalive.timeout."),
};
static_assert(covers_all_members<keepalive_options>(keepalive_option_table));

}  // namespace

option_list<keepalive_options> keepalive_options::list() { return {"keepalive", keepalive_option_table}; }

result<void> keepalive_options::validate() const {
  if (auto status = list().check(*this); !status) return status;
  if (close_timeout < timeout)
    return option_error("keepalive.close_timeout", format_duration(close_timeout),
                        "at least keepalive.timeout, " + format_duration(timeout));
  return {};
}

}  // namespace troupe::net
