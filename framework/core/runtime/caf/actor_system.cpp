#include "runtime/caf/actor_system.hpp"

#include <atomic>
#include <future>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include <caf/actor_addr.hpp>
#include <caf/actor_registry.hpp>
#include <caf/exit_reason.hpp>
#include <caf/fwd.hpp>
#include <caf/logger.hpp>
#include <caf/scheduled_actor.hpp>
#include <caf/send.hpp>

#include <troupe/detail/caf_adapter.hpp>

#include "base/os/thread.hpp"
#include "runtime/caf/executor_actor.hpp"

namespace troupe::runtime {

namespace {

// True once this thread's thread-local objects have been destroyed, which at exit happens before static
// objects are destroyed. CAF keeps its logger in a thread-local, so it must then be used on another thread.
thread_local bool thread_locals_destroyed = false;
struct thread_exit_sentinel {
  ~thread_exit_sentinel() { thread_locals_destroyed = true; }
  void ensure_constructed() {}
};
thread_local thread_exit_sentinel exit_sentinel;

// The number of messages after which an application's actor yields its pool thread. CAF's default is
// unlimited, which would let a busy actor starve the services.
constexpr std::size_t max_messages_per_resume = 64;

/// Throws `os::thread_error` unless the process can have `count` more threads. CAF crashes or hangs if it
/// cannot create one of its threads.
void require_threads(std::size_t count) {
  std::vector<std::future<void>> threads;
  std::promise<void> release;  // Its destructor lets the threads end.
  const auto released = release.get_future().share();
  try {
    while (threads.size() < count)
      threads.push_back(std::async(std::launch::async, [released] { released.wait(); }));
  } catch (const std::system_error& cause) {
    throw os::thread_error("worker pool", cause);
  }
}

}  // namespace

/// Tracks the CAF actors that an application spawns, so that the node can stop them. Thread-safe.
///
/// CAF counts its actors but cannot list them. The worker pool therefore shows this class each job, so that
/// it sees an actor when the actor is scheduled for the first time. Detached and blocking actors do not run
/// on the pool, so they are not tracked.
class user_actors {
 public:
  /// Tracks `job` if it is an actor that has not run yet.
  void observe(caf::resumable& job) {
    if (!is_tracking.load(std::memory_order_relaxed) || job.subtype() != caf::resumable::scheduled_actor)
      return;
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

  /// Returns a copy, because sending to an actor may schedule it or release its last reference.
  std::map<caf::actor_id, caf::actor_addr> list() {
    const std::lock_guard lock(mutex_);
    return actors_;
  }

  std::atomic<bool> is_tracking{false};

 private:
  std::mutex mutex_;
  std::map<caf::actor_id, caf::actor_addr> actors_;  // weak references, so unreachable actors still exit
};

actor_system::actor_system(std::size_t pool_threads, const configurator& configure)
    : user_actors_(std::make_unique<user_actors>()) {
  constexpr std::size_t helper_threads = 3;  // CAF's clock, printer and logger
  require_threads(pool_threads + helper_threads);
  exit_sentinel.ensure_constructed();
  caf_adapter::initialize();
  config_ = std::make_unique<caf::actor_system_config>();
  if (configure) configure(*config_);
  const auto observe_job = [tracker = user_actors_.get()](caf::resumable& job) { tracker->observe(job); };
  system_ = caf_adapter::start_system(*config_, {pool_threads, max_messages_per_resume, observe_job});
  system_->await_actors_before_shutdown(false);
  detach_current_thread();
}

actor_system::~actor_system() {
  run_detached([this] { system_.reset(); });
}

void actor_system::post(std::function<void()> job) {
  auto guarded_job = [job = std::move(job)] { os::abort_on_exception("worker pool", job); };
  caf_adapter::schedule(*system_, *new caf_adapter::function_job(std::move(guarded_job)));
}

actor_address actor_system::spawn(os::executor& target, std::shared_ptr<actor_state> state,
                                  std::function<next_step()> on_wake_up, std::shared_ptr<void> lifetime,
                                  caf::event_based_actor* monitor) {
  const caf::actor actor =
      system_->spawn<executor_actor>(&target, std::move(lifetime), std::move(state), std::move(on_wake_up));
  detach_current_thread();
  if (monitor != nullptr) caf_adapter::monitor(*monitor, actor);
  return address_of(actor.address());
}

caf::actor_system& actor_system::share() {
  user_actors_->is_tracking = true;
  return *system_;
}

bool actor_system::is_shared() const { return user_actors_->is_tracking; }

void actor_system::stop_user_actors(bool force) {
  for (const auto& [id, address] : user_actors_->list())
    caf::anon_send_exit(address, force ? caf::exit_reason::kill : caf::exit_reason::user_shutdown);
}

bool actor_system::has_user_actors() const { return !user_actors_->list().empty(); }

std::size_t actor_system::running_actors() const { return system_->registry().running(); }

bool actor_system::is_on_pool_thread() { return caf_adapter::is_pool_thread; }
void actor_system::mark_pool_thread() { caf_adapter::is_pool_thread = true; }

void actor_system::run_detached(const std::function<void()>& work) {
  if (thread_locals_destroyed) return os::start_thread("cleanup thread", work).join();
  work();
  detach_current_thread();
}

void actor_system::detach_current_thread() {
  if (!thread_locals_destroyed) CAF_SET_LOGGER_SYS(nullptr);
}

}  // namespace troupe::runtime
