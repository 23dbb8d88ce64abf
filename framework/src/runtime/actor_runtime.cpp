#include "runtime/actor_runtime.hpp"

#include <utility>

#include <caf/atom.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/io/middleman.hpp>
#include <caf/logger.hpp>
#include <caf/scoped_actor.hpp>

#include <troupe/base/result.hpp>
#include <troupe/detail/runtime/blocking.hpp>

#include "net/os_interface.hpp"
#include "os/thread.hpp"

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

}  // namespace

actor_runtime::actor_runtime(std::size_t pool_threads, os::thread_pool::options blocking_options)
    : blocking_pool_(std::make_unique<os::thread_pool>(std::move(blocking_options))) {
  auto* const simulated_loop = net::os_interface::current().simulated_loop();
  loop_ = std::make_unique<net::event_loop>(simulated_loop != nullptr ? *simulated_loop
                                                                      : start_system(pool_threads));
  lag_monitor_ = std::make_unique<scheduler_lag_monitor>(system());
  detach_current_thread();
}

net::loop_backend& actor_runtime::start_system(std::size_t pool_threads) {
  exit_sentinel.ensure_constructed();
  config_ = std::make_unique<caf::actor_system_config>();
  config_->load<caf::io::middleman, net::loop_backend>();
  // Use CAF's work-sharing scheduler, with which a round trip between actors takes 8 to 9 us. With the
  // work-stealing scheduler it takes 60 to 130 us, because idle threads only poll for work.
  config_->set("scheduler.policy", caf::atom("sharing"));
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
  system().spawn([work = std::move(work)] { os::abort_on_exception("worker pool", work); });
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

actor_runtime::~actor_runtime() {
  blocking_pool_.reset();
  if (thread_locals_destroyed)
    os::start_thread("cleanup thread", [this] { system_.reset(); }).join();
  else
    system_.reset();
  loop_.reset();
}

}  // namespace troupe::runtime
