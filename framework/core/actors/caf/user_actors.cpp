#include "actors/caf/user_actors.hpp"

#include <caf/scheduled_actor.hpp>
#include <caf/send.hpp>

namespace troupe::runtime {

void user_actors::observe(caf::resumable& job) {
  if (!is_tracking() || job.subtype() != caf::resumable::scheduled_actor) return;
  auto& actor = static_cast<caf::scheduled_actor&>(job);
  // Actors that are not registered are `hidden` ones, which belong to CAF.
  if (actor.getf(caf::abstract_actor::is_initialized_flag) ||
      !actor.getf(caf::abstract_actor::is_registered_flag))
    return;
  {
    const std::lock_guard lock(mutex_);
    actors_.emplace(actor.id(), actor.address());
  }
  actor.attach_functor([this, id = actor.id()] {
    const std::lock_guard lock(mutex_);
    actors_.erase(id);
  });
}

void user_actors::send_exit_to_all(caf::exit_reason reason) {
  // Send without the lock, because sending may schedule an actor or release its last reference.
  const auto snapshot = [this] {
    const std::lock_guard lock(mutex_);
    return actors_;
  }();
  for (const auto& [id, address] : snapshot) caf::anon_send_exit(address, reason);
}

bool user_actors::have_all_exited() {
  const std::lock_guard lock(mutex_);
  return actors_.empty();
}

}  // namespace troupe::runtime
