// The kinds of events in a run, 16 bytes each.
#pragma once

#include <cstdint>

#include "../event_queue.hpp"

namespace troupe::simulator {

struct balance_event {
  enum class kind : std::uint8_t {
    request_arrives,    // the next one, at a router
    follow_up_arrives,  // subject: its index in arrival_model::follow_ups
    attempt_arrives,    // subject: attempt; at its server
    attempt_done,       // subject: attempt; FIFO: its service time is over
    attempt_rejected,   // subject: attempt; its server's queue rejected it
    item_due,           // subject: server, detail: stream there; its next item may be made
    item_made,          // the same; a worker is free again
    sharing_due,        // subject: server, detail: generation; processor sharing: somebody may be done
    answer_arrives,     // subject: attempt; at its router
    withdraw_arrives,   // subject: attempt, detail: generation
    probe_arrives,      // subject: probe slot; at the server
    probe_answered,     // subject: probe slot
    client_wakes,       // subject: router
    speed_changes,      // subject: server
    incident_changes,   // subject: index into the timeline
    ticks,              // every 10 ms
    keep_alive,         // every 250 ms
  };
  kind what = kind::ticks;
  std::uint32_t subject = 0;
  std::uint32_t detail = 0;
};

using balance_event_queue = event_queue<balance_event>;

}  // namespace troupe::simulator
