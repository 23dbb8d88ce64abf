// Event coalescing: batches membership events so that the router handles fewer, larger changes.
//
// `joined` and `changed` events are delivered immediately, because code that sees a member may call it, and
// the router must already know about that member. Other events are delivered at most once per
// `options::event_interval`. A batch that contains only deaths waits up to `options::death_batch_window`
// while further deaths are likely, so that ten simultaneous crashes reach the router as one or two changes.
#pragma once

#include <algorithm>
#include <iterator>
#include <utility>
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
  void add(event new_event, release_mode release_timing, const options& settings) {
    pending_.push_back(std::move(new_event));
    if (release_timing == release_mode::immediate)
      next_release_ = time_point::min();
    else if (next_release_ == never)
      next_release_ = last_release_ + settings.event_interval;
  }
  /// Moves the pending events to `events` if they are due. A confirmed suspicion counts as a likely death.
  void release(const options& settings, const open_suspicions& suspicions, time_point now,
               std::vector<event>& events) {
    if (pending_.empty() || now < next_release_) return;
    const auto is_death = [](const event& pending) { return pending.kind == event_kind::died; };
    if (settings.event_interval > 0s && suspicions.has_confirmed() &&
        std::ranges::all_of(pending_, is_death)) {
      if (death_batch_deadline_ == never) death_batch_deadline_ = now + settings.death_batch_window;
      next_release_ = std::min(now + settings.event_interval, death_batch_deadline_);
      if (now < death_batch_deadline_) return;
    }
    release_all(now, events);
  }
  /// Appends all pending events to `events`, whether or not they are due.
  void release_all(time_point now, std::vector<event>& events) {
    if (pending_.empty()) return;
    death_batch_deadline_ = never;
    next_release_ = never;
    last_release_ = now;
    // Free the buffer too, because joining a cluster fills it with an event for each member.
    std::ranges::move(std::exchange(pending_, {}), std::back_inserter(events));
  }
  time_point next_deadline() const { return next_release_; }

 private:
  std::vector<event> pending_;
  time_point last_release_;
  /// The latest time to release a batch of only death events; `never` if no such batch is waiting.
  time_point death_batch_deadline_ = never;
  time_point next_release_ = never;
};

}  // namespace troupe::membership
