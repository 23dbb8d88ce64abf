// The events of the load-balancing simulation. They are kept small because the event queue copies them.
#pragma once

#include <cstdint>

#include "../event_queue.hpp"

namespace troupe::simulator {

struct balance_event {
  /// For the events of an attempt or a probe, `subject` is the index (slot) of that attempt or probe.
  enum class kind : std::uint8_t {
    request_arrives,    // the next request arrives at a router
    follow_up_arrives,  // a closed-loop client sends request `arrival_model::follow_ups[subject]`
    attempt_arrives,    // an attempt reaches its server
    attempt_done,  // an attempt finishes executing on a FIFO server, or its handler's simulated await ends
    attempt_rejected,        // a server's queue sheds an attempt; `detail` is the reason
    item_due,                // stream `detail` on server `subject` may produce its next item
    item_produced,           // stream `detail` on server `subject` has produced an item
    sharing_due,             // processor-sharing server `subject` checks for finished requests
    response_arrives,        // an attempt's response reaches the router
    cancel_arrives,          // an attempt's cancellation reaches the server
    probe_arrives,           // a load probe reaches the server
    probe_response_arrives,  // a probe's response reaches the router
    client_wakes,            // the timer of router `subject` fires
    speed_changes,           // server `subject` gets a new random speed
    incident_changes,        // entry `subject` of the fault timeline takes effect
    tick,                    // fires every `scenario::tick`
    keepalive,               // fires every 250 ms
  };
  kind type = kind::tick;
  std::uint32_t subject = 0;
  /// A second argument of the event. Unless the comment on the event's `kind` says otherwise, it is either
  /// unused or a generation number that identifies stale events.
  std::uint32_t detail = 0;
};

using balance_event_queue = event_queue<balance_event>;

}  // namespace troupe::simulator
