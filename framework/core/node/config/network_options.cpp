#include "node/config/network_options.hpp"

#include <array>

namespace troupe {

namespace {

constexpr std::array connection_option_table = {
    option_of<&connection_options::max_message_size>("max_message_size",
                                                     between(1 << 10, 4.0 * (1 << 30)).with_unit("bytes"),
                                                     "The maximum size of a message."),
    option_of<&connection_options::unix_sockets>(
        "unix_sockets", any_value(),
        "Whether nodes on the same machine connect through Unix sockets, which are faster than TCP."),
};
static_assert(covers_all_members<connection_options>(connection_option_table));

constexpr std::array keepalive_option_table = {
    option_of<&keepalive_options::timeout>(
        "timeout", between(10ms, 1min),
        "How long to wait for a response to a ping before the peer is considered unresponsive. A ping is "
        "sent within 5/8 of this time without incoming data. Raising it tolerates longer pauses, but delays "
        "failover."),
};
static_assert(covers_all_members<keepalive_options>(keepalive_option_table));

}  // namespace

option_list<connection_options> connection_option_list() { return {"connections", connection_option_table}; }

option_list<keepalive_options> keepalive_option_list() { return {"keepalive", keepalive_option_table}; }

}  // namespace troupe
