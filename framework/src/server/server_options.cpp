#include <array>

#include <troupe/server/server_options.hpp>

namespace troupe::server {

namespace {

constexpr double tebibyte = 1099511627776;

constexpr std::array server_option_table = {
    option_of<&server_options::max_connections>("max_connections", between(1, 1'000'000),
                                                "Inbound links at once; one more is closed at once."),
    option_of<&server_options::max_connections_per_address>(
        "max_connections_per_address", between(1, 1'000'000),
        "The most inbound links from one IP address that have "
        "completed the hello. Further ones are rejected."),
    option_of<&server_options::max_pending_handshakes>(
        "max_pending_handshakes", between(1, 1'000'000),
        "Inbound links at once that have not said hello. Beyond it the "
        "oldest of the address with the most of them is closed."),
    option_of<&server_options::max_request_bytes>(
        "max_request_bytes", between(64 << 10, tebibyte).with_unit("bytes"),
        "The memory for admitted requests of all services. Above it, requests are rejected. Partly received "
        "messages have a separate limit of the same size, above which they are read one link at a time."),
    option_of<&server_options::max_response_bytes>("max_response_bytes",
                                                   between(64 << 10, tebibyte).with_unit("bytes"),
                                                   "The memory for unsent responses and stream items of all "
                                                   "peers. Above it, a peer's handlers and streams "
                                                   "wait while that peer has more than 1 MiB unsent."),
    option_of<&server_options::max_peer_bytes>(
        "max_peer_bytes", between(8 << 20, tebibyte).with_unit("bytes"),
        "The memory for one peer, over all of its links. Its handlers and streams wait while unsent "
        "responses "
        "take more than a quarter. Its requests are rejected while requests and open streams take half."),
    option_of<&server_options::max_streams>("max_streams", between(1, 10'000'000),
                                            "Answers by streams that are open at once, over all services; "
                                            "beyond it their calls are refused."),
    option_of<&server_options::handshake_timeout>("handshake_timeout", between(10ms, 10min),
                                                  "A link that has not said hello by then is closed."),
    option_of<&server_options::idle_timeout>("idle_timeout", between(100ms, 24h),
                                             "A link that says nothing for this long is closed."),
    option_of<&server_options::write_timeout>(
        "write_timeout", between(100ms, 24h),
        "An inbound link is closed if data is queued on it and the peer reads none of it for this long."),
    option_of<&server_options::stuck_timeout>(
        "stuck_timeout", between(1s, 24h),
        "A service that has work but makes no progress for this long is reported as stuck, and its node as "
        "not "
        "ready. Raise it if handlers block or compute for longer without a co_await."),
    option_of<&server_options::max_blocking_threads>(
        "max_blocking_threads", between(1, 10'000),
        "Threads that run on_thread jobs, for all services of the node. They are started on demand."),
    option_of<&server_options::max_blocking_queue_size>(
        "max_blocking_queue_size", between(0, 1'000'000),
        "Jobs of on_thread that may wait for a thread. Further jobs fail with RESOURCE_EXHAUSTED."),
};
static_assert(covers_all_members<server_options>(server_option_table));

}  // namespace

option_list<server_options> server_options::list() { return {"server", server_option_table}; }

}  // namespace troupe::server
