#include <array>

#include <troupe/server/service_config.hpp>

namespace troupe {

namespace {

constexpr std::array placements = {
    option_choice{"event_loop", placement::event_loop},
    option_choice{"pool", placement::pool},
    option_choice{"thread", placement::thread},
};
constexpr std::array consistencies = {
    option_choice{"none", consistency::none},
    option_choice{"fence", consistency::fence},
    option_choice{"lease", consistency::lease},
};
constexpr std::array minorities = {
    option_choice{"reject", minority_policy::reject},
    option_choice{"serve", minority_policy::serve},
};

using kept = sharding::options;

constexpr std::array of_hosting = {
    option_of<&service_config::runs_on>(
        "runs_on", one_of(placements),
        "Which thread runs its turns: the event loop's, one of the pool, or one of "
        "its own."),
    option_of<&service_config::max_in_flight>(
        "max_in_flight", between(1, 1'000'000).with_unit("requests"),
        "The limit on requests that are queued, running or suspended. Further requests are rejected."),
    option_of<&service_config::max_queue_size>(
        "max_queue_size", between(0, 1'000'000).with_unit("requests"),
        "The limit on requests that wait to start, per instance. Beyond it, "
        "the lowest priorities are rejected."),
    option_of<&service_config::max_queue_delay>(
        "max_queue_delay", between(0s, 24h),
        "Reject requests instead of queueing them for longer than this. "
        "With 0, only their deadlines limit the wait."),
    option_of<&service_config::deadline_check>("deadline_check", any_value(),
                                               "In a congested queue, use measured execution times to reject "
                                               "requests that would miss their deadlines."),
    option_of<&service_config::priority_shedding>(
        "priority_shedding", any_value(),
        "In a congested queue, run critical requests first and reject the lowest priorities first."),
    option_of<&service_config::fair_queuing>(
        "fair_queuing", any_value(),
        "In a congested queue, prefer callers that send no more than their fair share of the work."),
    option_of<&service_config::instances>(
        "instances", between(1, 256),
        "Objects of it that execute side by side, each with a state of its own; on the "
        "event loop there is one."),
    option_of<&service_config::weight>("weight", between(1, 10'000),
                                       "Static share for weighted policies, and of virtual actors."),
    option_of<&service_config::actors, &kept::consistency>(
        "actors.consistency", one_of(consistencies),
        "Which calls of a virtual actor are linearizable: none, those that save (fence), or all (lease). "
        "Retried writes are not."),
    option_of<&service_config::actors, &kept::minority>(
        "actors.minority", one_of(minorities),
        "What a node does with calls of virtual actors while it "
        "reaches less than half of the members it knew."),
    option_of<&service_config::actors, &kept::lease>(
        "actors.lease", between(500ms, 1min),
        "For how long an owner answers without word from the store, and so how long a dead one's keys wait."),
    option_of<&service_config::actors, &kept::rebalance_window>(
        "actors.rebalance_window", between(0s, 1h),
        "Over what time actors move to a replica that has joined."),
    option_of<&service_config::actors, &kept::idle_timeout>(
        "actors.idle_timeout", between(10ms, 24h), "An actor that is not called for so long is deactivated."),
    option_of<&service_config::actors, &kept::max_activations>(
        "actors.max_activations", at_least(1).with_unit("actors"),
        "In the memory of one replica; beyond it the idlest are deactivated."),
    option_of<&service_config::actors, &kept::max_memory_bytes>(
        "actors.max_memory_bytes", at_least(0).with_unit("bytes"),
        "The same of their objects, keys and states; 0 is half of the machine's memory, or of the cgroup's."),
    option_of<&service_config::actors, &kept::max_queued_calls>(
        "actors.max_queued_calls", between(1, 1'000'000).with_unit("calls"),
        "That wait for one actor; further ones fail, unexecuted."),
};
// `name` says which service it is, and the last ones are those of `actors`.
static_assert(covers_all_members<service_config>(
    std::span(of_hosting).first(of_hosting.size() - field_count<kept>()), 2));

}  // namespace

std::string_view to_string(placement value) {
  for (const auto& each : placements)
    if (each.value == static_cast<std::uint8_t>(value)) return each.name;
  return "unknown";
}

admission::options service_config::admission_options() const {
  return {.max_in_flight = max_in_flight,
          .max_queue_size = max_queue_size,
          .max_queue_delay = max_queue_delay,
          .deadline_check = deadline_check,
          .priority_shedding = priority_shedding,
          .fair_queuing = fair_queuing,
          .workers = instances};
}

option_list<service_config> service_config::list() { return {"hosting", of_hosting}; }

}  // namespace troupe
