#include "server/options.hpp"

#include <array>

namespace troupe::server {

namespace {

constexpr std::array server_option_table = {
    option_of<&server_options::max_connections>("max_connections", between(1, 1'000'000),
                                                "The maximum number of inbound connections. Further "
                                                "connections are rejected. One IP address may use half."),
    option_of<&server_options::max_streams>("max_streams", between(1, 10'000'000),
                                            "The maximum number of open streams across all services. Further "
                                            "streaming calls fail with RESOURCE_EXHAUSTED."),
    option_of<&server_options::stuck_timeout>(
        "stuck_timeout", between(1s, 24h),
        "A service that has work but makes no progress for this long is reported as stuck, and its node is "
        "reported as not ready. Raise it if handlers block or compute for longer without a co_await."),
    option_of<&server_options::max_blocking_threads>(
        "max_blocking_threads", between(1, 10'000),
        "The maximum number of threads that run on_thread jobs, shared by all services of the node. Threads "
        "are started on demand."),
};
static_assert(covers_all_members<server_options>(server_option_table));

}  // namespace

option_list<server_options> server_option_list() { return {"server", server_option_table}; }

}  // namespace troupe::server
