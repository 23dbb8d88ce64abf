// Decides which large replies and stream items are received, as soon as their first chunks have arrived.
//
// A message is discarded if its attempt has ended, or if its call has no memory for it. The link is never
// paused, so other calls and the keep-alive are not affected.
#include <variant>

#include "router/router_actor.hpp"

namespace troupe::router {

bool router_actor::on_partial_message(node_id from, attempt_id attempt, std::size_t bytes, time_point now) {
  if (streams_.is_open(attempt, from)) return streams_.admit_partial(attempt, bytes);
  if (!core_.is_in_flight(attempt, from)) return false;
  const auto id = router::router_core::call_of(attempt);
  const auto admitted = calls_[router::router_core::slot_of(id)]->admit_partial(bytes);
  if (admitted) return true;
  // The replica did nothing wrong, so its statistics see a cancellation. The caller gets the real reason.
  core_.cancel(id, now, actions_);
  for (auto& action : actions_)
    if (auto* const ended = std::get_if<router::finish>(&action); ended != nullptr && ended->call == id)
      ended->failure = admitted.error();
  run_actions();
  return false;
}

}  // namespace troupe::router
