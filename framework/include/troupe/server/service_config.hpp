// How a service is hosted: where its turns run, and how much it admits. What each option is, and its bounds,
// stands in `list`. What a program writes is the default: who runs the nodes may say otherwise for a service
// by its name, as [service."shop.Cart"] hosting.max_in_flight = 64.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <troupe/admission/options.hpp>
#include <troupe/base/option_list.hpp>
#include <troupe/base/time.hpp>
#include <troupe/virtual_actors/sharding/options.hpp>

namespace troupe {

/// Which thread runs a service's turns.
enum class placement : std::uint8_t {
  event_loop,  // the node's event loop: no hop at all, for handlers that never block
  pool,        // CAF's scheduler: for handlers that compute
  thread,      // a thread of its own: for handlers that block
};

std::string_view to_string(placement value);

/// How a service is hosted.
struct service_config {
  placement runs_on = placement::pool;
  /// The limit on requests that are queued, running or suspended. Further requests fail with
  /// RESOURCE_EXHAUSTED, unexecuted. With `priority_shedding`, normal requests may use 90% of it and
  /// sheddable ones 70%.
  std::uint32_t max_in_flight = admission::options{}.max_in_flight;
  /// The limit on requests that wait to start, for each instance. Beyond it, those with the lowest priority
  /// are rejected.
  std::uint32_t max_queue_size = admission::options{}.max_queue_size;
  /// Requests are rejected instead of waiting longer than this. With 0, they wait as long as their deadlines
  /// allow.
  duration max_queue_delay{0};
  // Switches for the stages of overload control; see framework/docs/overload.md.
  bool deadline_check = true;
  bool priority_shedding = true;
  bool fair_queuing = true;
  /// Of a service without shared state, so many objects execute side by side, each one turn at a time: for
  /// more than one core on the pool, or several that block on threads of their own. Requests go to the
  /// idlest.
  std::uint32_t instances = 1;
  std::uint32_t weight = 100;
  /// The name to serve under; empty is the IDL's. For an interface that is served in several parts, each with
  /// its own replicas: "search.Shard.2". 1 to 128 characters of A-Z a-z 0-9 . _ -, not beginning
  /// with . or -
  std::string name;
  /// Of a service of virtual actors.
  sharding::options actors;

  std::string name_for(std::string_view declared) const {
    return name.empty() ? std::string(declared) : name;
  }
  admission::options admission_options() const;
  static option_list<service_config> list();
};

}  // namespace troupe
