#include "runtime/actor_runtime.hpp"

#include <future>
#include <thread>
#include <utility>

#include <caf/event_based_actor.hpp>
#include <caf/io/middleman.hpp>
#include <caf/logger.hpp>
#include <caf/scoped_actor.hpp>

#include <troupe/base/result.hpp>
#include <troupe/detail/runtime/blocking.hpp>

#include "net/os_interface.hpp"
#include "os/thread.hpp"
#include "runtime/user_actors.hpp"

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/lsan_interface.h>
#endif

namespace troupe::runtime {

namespace {

// True once this thread's thread-local objects have been destroyed, which at exit happens before static
// objects are destroyed. CAF keeps its logger in a thread-local, so `~actor_runtime` must then shut CAF down
// on another thread to avoid releasing the logger twice.
thread_local bool thread_locals_destroyed = false;
struct thread_exit_sentinel {
  ~thread_exit_sentinel() { thread_locals_destroyed = true; }
  void ensure_constructed() {}
};
thread_local thread_exit_sentinel exit_sentinel;

// The number of messages after which an application's actor yields its pool thread. CAF's default is
// unlimited, which would let a busy actor starve the services.
constexpr std::size_t max_messages_per_resume = 64;

}  // namespace

actor_runtime::actor_runtime(std::size_t pool_threads, os::thread_pool::options blocking_options,
                             const std::function<void(caf::actor_system_config&)>& configure)
    : user_actors_(std::make_unique<user_actors>()),
      blocking_pool_(std::make_unique<os::thread_pool>(std::move(blocking_options))) {
  auto* const simulated_loop = net::os_interface::current().simulated_loop();
  loop_ = std::make_unique<net::event_loop>(
      simulated_loop != nullptr ? *simulated_loop : start_system(pool_threads, configure));
  lag_monitor_ = std::make_unique<scheduler_lag_monitor>(system());
  detach_current_thread();
}

net::loop_backend& actor_runtime::start_system(
    std::size_t pool_threads, const std::function<void(caf::actor_system_config&)>& configure) {
  exit_sentinel.ensure_constructed();
  config_ = std::make_unique<caf::actor_system_config>();
  config_->set("scheduler.max-throughput", max_messages_per_resume);
  if (configure) configure(*config_);
  config_->load<caf::io::middleman, net::loop_backend>();
  user_actors_->install_pool(*config_);
  config_->set("scheduler.max-threads", pool_threads);
  // Troupe does not use CAF's remote actors, so it starts no threads for them.
  config_->set("middleman.workers", std::size_t{0});
  config_->set("middleman.attach-utility-actors", true);
  system_ = std::make_unique<caf::actor_system>(*config_);
  auto* backend = dynamic_cast<net::loop_backend*>(&system_->middleman().backend());
  TROUPE_INVARIANT(backend != nullptr);
  return *backend;
}

void actor_runtime::detach_current_thread() { caf::logger::set_current_actor_system(nullptr); }

void actor_runtime::wait_for_exit(const std::vector<caf::actor>& actors) {
  if (has_threads()) {
    caf::scoped_actor(*system_)->wait_for(actors);
  } else {
    // In a simulation the actors have already exited, but the cleanup that they posted to the loop must still
    // run.
    std::promise<void> idle;
    loop_->post([&idle] { idle.set_value(); });
    block_on(idle.get_future());
  }
  detach_current_thread();
}

void actor_runtime::run_on_pool(std::function<void()> work) {
  ++*pool_jobs_;
  // The actor is hidden, so that it does not count as one of the application's actors.
  system().spawn<caf::hidden>([work = std::move(work), jobs = pool_jobs_]() mutable {
    os::abort_on_exception("worker pool", std::exchange(work, nullptr));
    if (--*jobs == 0) jobs->notify_all();
  });
}

result<void> actor_runtime::run_blocking(std::function<void()> work) {
  if (has_threads()) return blocking_pool_->submit(std::move(work));
  loop_->post(std::move(work));
  return {};
}

std::shared_ptr<run_queue> actor_runtime::make_run_queue() {
  auto queue = std::make_shared<run_queue>();
  queue->set_pool_executor([this](std::function<void()> work) { run_on_pool(std::move(work)); });
  queue->set_blocking_executor([this](std::function<void()> work) { return run_blocking(std::move(work)); });
  return queue;
}

caf::actor_system& actor_runtime::share_system() {
  user_actors_->start_tracking();
  return *system_;
}

bool actor_runtime::is_shared() const { return user_actors_->is_tracking(); }

void actor_runtime::finish_jobs() {
  blocking_pool_.reset();
  if (!has_threads()) return;
  while (const auto unfinished = pool_jobs_->load()) pool_jobs_->wait(unfinished);
}

void actor_runtime::stop_shared() {
  finish_jobs();
  user_actors_->stop_all();
  // Wait for the cleanup that Troupe's actors have posted to the loop, which closes their sockets. The second
  // job runs after those that the loop's thread has queued for itself.
  const auto idle = std::make_shared<std::promise<void>>();
  auto is_idle = idle->get_future();
  loop_->post([this, idle] { loop_->post([idle] { idle->set_value(); }); });
  is_idle.wait();
}

std::size_t actor_runtime::destroy_shared(std::unique_ptr<actor_runtime> shared) {
  auto* const abandoned = shared.release();
#ifdef __SANITIZE_ADDRESS__
  __lsan_ignore_object(abandoned);  // the remaining actors still use it, so it is not a leak
#endif
  if (!thread_locals_destroyed) detach_current_thread();
  const auto& registry = abandoned->system_->registry();
  (void)poll_until([&] { return registry.running() == 0; }, user_actors::exit_timeout);
  if (const auto alive = registry.running(); alive > 0) return alive;
  // CAF's destructor waits until each thread that has spawned an actor has ended, and until the last handle
  // to each detached actor is gone. Neither may ever happen, so let another thread wait.
  const auto destroyed = std::make_shared<std::promise<void>>();
  const auto is_destroyed = destroyed->get_future();
  try {
    auto cleanup = os::start_thread("cleanup thread", [abandoned, destroyed] {
      delete abandoned;
      destroyed->set_value();
    });
    if (is_destroyed.wait_for(user_actors::exit_timeout) == std::future_status::ready)
      cleanup.join();
    else
      cleanup.detach();
  } catch (const os::thread_error&) {
    // Leaving the runtime idle is safe, whereas destroying it on this thread could block forever.
  }
  return 0;
}

actor_runtime::~actor_runtime() {
  finish_jobs();
  if (thread_locals_destroyed)
    os::start_thread("cleanup thread", [this] { system_.reset(); }).join();
  else
    system_.reset();
  loop_.reset();
}

}  // namespace troupe::runtime
