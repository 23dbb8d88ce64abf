// The CAF actors that run on Troupe's executors instead of on CAF's scheduler.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include <caf/actor.hpp>
#include <caf/actor_addr.hpp>
#include <caf/behavior.hpp>

#include <troupe/detail/caf_adapter.hpp>

#include "base/os/executor.hpp"
#include "runtime/caf/actor_system.hpp"

namespace troupe::runtime {

struct actor_address::impl {
  caf::actor_addr weak;
};

actor_address address_of(caf::actor_addr actor);
/// Returns a null handle if the actor no longer exists.
inline caf::actor handle_of(const actor_address& address) {
  return caf::actor_cast<caf::actor>(address.get().weak);
}

/// A CAF actor that always runs on one executor. An exception in one of its handlers aborts the process.
class executor_bound_actor : public caf_adapter::bound_actor {
 public:
  /// `component` names the actor in a crash report.
  executor_bound_actor(caf::actor_config& config, os::executor& target, std::shared_ptr<void> token,
                       const char* component);

  const std::shared_ptr<void> lifetime;  // keeps `executor` running
  os::executor& executor;

 protected:
  /// Runs when the actor has handled some messages. Another thread may already be running it again.
  virtual void after_run() {}

 private:
  void schedule_job(caf::resumable& job);
  void run();
};

/// The CAF actor behind `actor_system::spawn`.
class executor_actor final : public executor_bound_actor {
 public:
  executor_actor(caf::actor_config& config, os::executor* target, std::shared_ptr<void> token,
                 std::shared_ptr<actor_state> state, std::function<next_step()> on_wake_up);

  /// Call this at the end of the handler of a control message.
  void finish_message();

 private:
  caf::behavior make_behavior() override;
  void after_run() override;
  void on_exit() override;
  void exit();

  std::shared_ptr<actor_state> state_;
  std::function<next_step()> on_wake_up_;
  caf::actor self_;  // Keeps the actor alive until it exits.
  std::atomic<bool> must_wake_again_{false};
};

}  // namespace troupe::runtime
