// Event coalescing: batches membership events so that the router handles fewer, larger changes.
//
// `joined` and `changed` events are delivered immediately, because code that sees a member may call it, and
// the router must already know about that member. Other events are delivered at most once per
// `options::event_interval`. A batch that contains only deaths waits up to `options::death_batch_window`
// while further deaths are likely, so that ten simultaneous crashes reach the router as one or two changes.
#pragma once

#include <vector>

#include <troupe/time.hpp>

#include "membership/swim/member.hpp"
#include "membership/swim/open_suspicions.hpp"
#include "membership/swim/options.hpp"

namespace troupe::membership {

enum class release_mode : bool { batched, immediate };

class event_batch {
 public:
  /// Creates an empty batch. The first event added is delivered without waiting for `event_interval`.
  event_batch(const options& settings, time_point now) : last_release_(now - settings.event_interval) {}

  /// Queues an event. If `release_timing` is `immediate`, the next call to `release` delivers all queued
  /// events without further delay.
  void add(event new_event, release_mode release_timing, const options& settings);
  /// Moves the pending events to `events` if they are due. If all of them are deaths and a further death is
  /// likely, because a peer has confirmed the suspicion of another member, waits up to `death_batch_window`
  /// to report the deaths together.
  void release(const options& settings, const open_suspicions& suspicions, time_point now,
               std::vector<event>& events);
  /// Appends all pending events to `events`, whether or not they are due.
  void release_all(time_point now, std::vector<event>& events);
  time_point next_deadline() const { return next_release_; }

 private:
  std::vector<event> pending_;
  time_point last_release_;
  /// The latest time to release a batch of only death events; `never` if no such batch is waiting.
  time_point death_batch_deadline_ = never;
  time_point next_release_ = never;
};

}  // namespace troupe::membership
