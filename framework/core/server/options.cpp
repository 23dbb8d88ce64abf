#include "server/options.hpp"

#include <algorithm>
#include <array>

namespace troupe {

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
        "reported as not ready. After 12 times as long, it fails its liveness probe and systemd's watchdog. "
        "Raise it if handlers block or compute for longer without a co_await."),
    option_of<&server_options::max_blocking_threads>(
        "max_blocking_threads", between(1, 10'000),
        "The maximum number of threads that run on_thread jobs, shared by all services of the node. Threads "
        "are started on demand."),
};
static_assert(covers_all_members<server_options>(server_option_table));

constexpr std::array placement_choices = {
    option_choice{"event_loop", placement::event_loop},
    option_choice{"pool", placement::pool},
    option_choice{"thread", placement::thread},
    option_choice{"per_loop", placement::per_loop},
};

constexpr std::array hosting_option_table = {
    option_of<&service_config::runs_on>(
        "runs_on", one_of(placement_choices),
        "Where the service's handlers run: on the first event loop, on the shared thread pool, on a "
        "dedicated thread, or on every event loop with one service object each."),
    option_of<&service_config::max_in_flight>("max_in_flight", between(1, 1'000'000).with_unit("requests"),
                                              "The maximum number of requests that are queued, running or "
                                              "suspended. Further requests are rejected."),
    option_of<&service_config::max_concurrency>(
        "max_concurrency", between(0, 1'000'000).with_unit("handlers"),
        "The maximum number of handlers that have started and not finished. Further requests wait in the "
        "queue. Streaming methods and declared long polls are exempt. 0 means an adaptive limit."),
    option_of<&service_config::max_queue_delay>("max_queue_delay", between(0s, 24h),
                                                "Reject requests instead of queueing them for longer than "
                                                "this. If it is 0, only load shedding limits the wait."),
    option_of<&service_config::rate_limit>(
        "rate_limit", server::rate_limit_bounds,
        "The rate at which each caller may make requests to this replica. A request counts as its cost, but "
        "at least as 1. Further requests are rejected and not retried. 0 means no limit."),
    option_of<&service_config::rate_limit_burst>(
        "rate_limit_burst", server::burst_bounds,
        "The number of requests that a caller may make at once after a pause. 0 means the value of "
        "rate_limit, rounded up."),
    option_of<&service_config::instances>("instances", between(1, 256),
                                          "The number of service objects that run concurrently, each with "
                                          "its own state. On the event loop, all of them share one thread. "
                                          "For virtual actors, the key selects the instance."),
    option_of<&service_config::weight>("weight", between(1, 10'000),
                                       "The relative weight of this replica, for weighted load balancing "
                                       "policies and the placement of virtual actors."),
    option_of<&service_config::start_timeout>(
        "start_timeout", between(1ms, 24h),
        "The time limit of the service's on_start hook. An instance that exceeds it is restarted."),
    option_of<&service_config::actors, &actor_options::lease>(
        "actors.lease", between(500ms, 1min),
        "How long a replica may keep serving its virtual actors without confirmation from the store. Raising "
        "it also lengthens the time that a dead replica's actors are unavailable."),
    option_of<&service_config::actors, &actor_options::rebalance_window>(
        "actors.rebalance_window", between(0s, 1h),
        "The period over which actors are moved to a replica that has just joined."),
    option_of<&service_config::actors, &actor_options::idle_timeout>(
        "actors.idle_timeout", between(10ms, 24h),
        "An actor is deactivated if it receives no calls for this long."),
    option_of<&service_config::actors, &actor_options::max_activations>(
        "actors.max_activations", at_least(1).with_unit("actors"),
        "The maximum number of active actors on one replica. Above it, the actors that have been idle "
        "longest are deactivated."),
    option_of<&service_config::actors, &actor_options::max_queued_calls>(
        "actors.max_queued_calls", between(1, 1'000'000).with_unit("calls"),
        "The maximum number of calls that wait for one actor. Further calls fail without being executed."),
    option_of<&service_config::actors, &actor_options::turn_timeout>(
        "actors.turn_timeout", between(1ms, 24h),
        "The time limit of one run of an actor's handler, hook or spawned task. If a method declares a "
        "longer timeout, that is the limit of its handler."),
    option_of<&service_config::actors, &actor_options::idempotency_window>(
        "actors.idempotency_window", between(1s, 24h),
        "How long an actor keeps the results of a call that has an idempotency key."),
    option_of<&service_config::actors, &actor_options::max_attempts>(
        "actors.max_attempts", at_least(0).with_unit("attempts"),
        "The number of failed attempts after which a reminder or a received message becomes a dead letter. 0 "
        "means no limit."),
    option_of<&service_config::actors, &actor_options::max_backoff>(
        "actors.max_backoff", between(1s, 24h),
        "The longest delay between two attempts of a reminder or message. The delay starts at 1 s and grows "
        "by a factor of 4."),
    option_of<&service_config::actors, &actor_options::store_id>(
        "actors.store_id", any_value(),
        "The id that the actor store must have. If it is empty, the store must only be that of the other "
        "running replicas."),
    option_of<&service_config::actors, &actor_options::has_separate_data>(
        "actors.has_separate_data", any_value(),
        "Allows a service to start without actors although the store has actors of the same interface under "
        "another name."),
};
// Checks that every member of `service_config` has a table entry, with three exceptions: `name` and
// `interceptors` are not options, and `actors` is covered field by field by the last entries of the table.
static_assert(covers_all_members<service_config>(
    std::span(hosting_option_table).first(hosting_option_table.size() - field_count<actor_options>()), 3));

}  // namespace

std::string_view to_string(placement value) {
  for (const auto& choice : placement_choices)
    if (choice.value == static_cast<std::uint8_t>(value)) return choice.name;
  return "unknown";
}

namespace server {

admission::options admission_options_of(const service_config& config, const service_tuning& tuning) {
  const auto default_queue_size = std::max(admission::options{}.max_queue_size, config.max_in_flight / 2);
  return {.max_in_flight = config.max_in_flight,
          .max_concurrency = config.max_concurrency,
          .max_queue_size = tuning.max_queue_size.value_or(default_queue_size),
          .max_queue_delay = config.max_queue_delay,
          .workers = config.instances};
}

option_list<service_config> hosting_option_list() { return {"hosting", hosting_option_table}; }
option_list<server_options> server_option_list() { return {"server", server_option_table}; }

}  // namespace server

}  // namespace troupe
