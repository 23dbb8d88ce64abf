#include <array>

#include <troupe/server/server_options.hpp>

namespace troupe::server {

namespace {

constexpr double tebibyte = 1099511627776;

constexpr std::array server_option_table = {
    option_of<&server_options::links_max>("links_max", between(1, 1'000'000),
                                          "Inbound links at once; one more is closed at once."),
    option_of<&server_options::address_links_max>("address_links_max", between(1, 1'000'000),
                                                  "The most inbound links from one IP address that have "
                                                  "completed the hello. Further ones are rejected."),
    option_of<&server_options::strangers_max>("strangers_max", between(1, 1'000'000),
                                              "Inbound links at once that have not said hello. Beyond it the "
                                              "oldest of the address with the most of them is closed."),
    option_of<&server_options::request_bytes_max>(
        "request_bytes_max", between(64 << 10, tebibyte).in("bytes"),
        "The memory for admitted requests of all services. Above it, requests are rejected. Partly received "
        "messages have a separate limit of the same size, above which they are read one link at a time."),
    option_of<&server_options::response_bytes_max>("response_bytes_max",
                                                   between(64 << 10, tebibyte).in("bytes"),
                                                   "The memory for unsent responses and stream items of all "
                                                   "peers. Above it, a peer's handlers and streams "
                                                   "wait while that peer has more than 1 MiB unsent."),
    option_of<&server_options::peer_bytes_max>(
        "peer_bytes_max", between(8 << 20, tebibyte).in("bytes"),
        "The memory for one peer, over all of its links. Its handlers and streams wait while unsent "
        "responses "
        "take more than a quarter. Its requests are rejected while requests and open streams take half."),
    option_of<&server_options::streams_max>("streams_max", between(1, 10'000'000),
                                            "Answers by streams that are open at once, over all services; "
                                            "beyond it their calls are refused."),
    option_of<&server_options::hello_within>("hello_within", between(10ms, 10min),
                                             "A link that has not said hello by then is closed."),
    option_of<&server_options::idle_max>("idle_max", between(100ms, 24h),
                                         "A link that says nothing for this long is closed."),
    option_of<&server_options::write_timeout>(
        "write_timeout", between(100ms, 24h),
        "An inbound link is closed if data is queued on it and the peer reads none of it for this long."),
    option_of<&server_options::stuck_after>(
        "stuck_after", between(1s, 24h),
        "A service that has work but makes no progress for this long is reported as stuck, and its node as "
        "not "
        "ready. Raise it if handlers block or compute for longer without a co_await."),
    option_of<&server_options::blocking_threads_max>(
        "blocking_threads_max", between(1, 10'000),
        "Threads that run on_thread jobs, for all services of the node. They are started on demand."),
    option_of<&server_options::blocking_queue_max>(
        "blocking_queue_max", between(0, 1'000'000),
        "Jobs of on_thread that may wait for a thread. Further jobs fail with RESOURCE_EXHAUSTED."),
};
static_assert(covers<server_options>(server_option_table));

}  // namespace

option_list<server_options> server_options::list() { return {"server", server_option_table}; }

}  // namespace troupe::server
