// Calls of virtual actors. One replica alone executes such a call, and each of the others says which: so it
// is never backed up or hedged, and where its owner cannot be reached another one is asked who owns it by
// now.
#include "router/core/attempt.hpp"
#include "router/core/call_manager.hpp"

namespace troupe::router {

namespace {

/// One that has not been asked; but rather one again than one that may not answer.
std::optional<balancing::picked_replica> pick_informant(const call_state& call, service_state& service,
                                              random_source& random, time_point now) {
  const auto fresh = pick_replica(call, balancing::request::again::no, service, random, now);
  if (fresh && !service.replicas.is(fresh->replica, balancing::health_flag::draining) &&
      !service.replicas.is(fresh->replica, balancing::health_flag::silent))
    return fresh;
  return service.replicas.pick(*service.policy, {.group = call.group()}, random, now);
}

}  // namespace

void call_manager::seek_owner(call_state& call, time_point now, actions& out) {
  service_state& service = service_of(call);
  node_state* owner = links_.find(service.owners->of(*call.spec.affinity, service.replicas));
  std::optional<balancing::picked_replica> picked;
  // One that drains may have let go, and be about to hang up: it is asked where a replica has just named it.
  if (owner != nullptr && owner->status == node_status::draining && call.excused == 0) owner = nullptr;
  if (owner != nullptr && owner->find(call.spec.service) != nullptr && !owner->silent) {
    if (service.windowed) links_.windows().reach_out(*owner, now, out);
    if (owner->congested || (owner->is_dialled_first() && now < call.began + settings_.affinity_patience)) {
      park(call, now, out);
      if (call.phase == phase::parked) call.wake = now + settings_.affinity_patience, arm(call);
      return;
    }
    picked = service.replicas.pick(*service.policy, {.group = call.group(), .only = owner->self.node},
                                   random_, now);
    if (picked) picked->candidates = 0;  // there was no choice
  }
  if (!picked) picked = pick_informant(call, service, random_, now);
  if (!picked) return park(call, now, out);
  picked->bounce_at = 0;
  launch(call, *picked, now, out);
}

// Neither attempts nor budget are spent: a hand-over is no failure. A call that is sent to and fro waits.
void call_manager::follow_owner(call_state& call, std::size_t attempt, node_id owner, time_point now,
                             actions& out) {
  constexpr std::uint8_t moves_at_once = 3;
  service_of(call).owners->note(*call.spec.affinity, owner);
  call.exempt_from_attempt_limit(attempt);
  const attempt_record last = call.records[attempt];
  if (call.excused <= moves_at_once && owner != last.node) return start(call, now, out);
  wait_to_repeat(call, last, payment::free, now);
  // Ever more seldom, or those that wait for an owner would keep its successor from working.
  call.wake = std::max(call.wake, now + std::min<duration>((now - call.began) / 10, 500ms));
  // An attempt that is under way at the deadline would leave its caller not knowing that it was not executed.
  const duration needed = std::max(2 * (last.ended - last.started), (call.spec.deadline - call.began) / 20);
  if (call.wake + needed > call.spec.deadline) call.wake = never;
  arm(call);
}

}  // namespace troupe::router
