#include "runtime/user_actors.hpp"

#include <caf/actor_system_config.hpp>
#include <caf/policy/work_sharing.hpp>
#include <caf/scheduled_actor.hpp>
#include <caf/scheduler/coordinator.hpp>
#include <caf/send.hpp>

#include <troupe/detail/runtime/blocking.hpp>

namespace troupe::runtime {

// Extends CAF's work-sharing policy, with which a round trip between actors takes 8 to 9 us. With the
// work-stealing policy it takes 60 to 130 us, because idle threads only poll for work.
class user_actors::pool_policy : public caf::policy::work_sharing {
 public:
  struct coordinator_data : work_sharing::coordinator_data {
    using work_sharing::coordinator_data::coordinator_data;
    user_actors* owner = nullptr;
  };

  template <class Pool>
  void central_enqueue(Pool* pool, caf::resumable* job) {
    if (auto& owner = *pool->data().owner; owner.is_tracking()) owner.track_if_new(*job);
    enqueue(pool, job);
  }
  template <class Worker>
  void internal_enqueue(Worker* worker, caf::resumable* job) {
    central_enqueue(worker->parent(), job);
  }
};

void user_actors::install_pool(caf::actor_system_config& config) {
  config.module_factories.emplace_back([this](caf::actor_system& system) -> caf::actor_system::module* {
    auto* const pool = new caf::scheduler::coordinator<pool_policy>(system);
    pool->data().owner = this;
    return pool;
  });
}

void user_actors::track_if_new(caf::resumable& job) {
  if (job.subtype() != caf::resumable::scheduled_actor) return;
  auto& actor = static_cast<caf::scheduled_actor&>(job);
  // Actors that are not registered are `hidden` ones, which belong to CAF or to the runtime.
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

void user_actors::stop_all() {
  send_exit_to_all(caf::exit_reason::user_shutdown);
  if (poll_until([this] { return have_all_exited(); }, exit_timeout)) return;
  // Repeat the kill, because an actor may spawn others before it exits.
  const auto kill_remaining = [this] {
    send_exit_to_all(caf::exit_reason::kill);
    return have_all_exited();
  };
  (void)poll_until(kill_remaining, exit_timeout, 10ms);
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
