#include "runtime/actor_runtime.hpp"

#include <thread>

#include <troupe/detail/sanitizers.hpp>
#include <troupe/result.hpp>

#include "base/os/thread.hpp"
#include "runtime/adaptive_executor.hpp"
#include "runtime/blocking.hpp"
#include "runtime/clock.hpp"

#if TROUPE_HAS_ASAN
#include <sanitizer/lsan_interface.h>
#endif

namespace troupe::runtime {

namespace {

// How long an actor that keeps getting work may stay on its thread. The time is longer on the worker pool,
// where yielding is expensive: the actor moves to another thread, which must first wake up.
constexpr duration thread_time_slice = 1ms;
constexpr duration pool_time_slice = 10ms;

std::vector<std::unique_ptr<net::event_loop>> start_loops(std::size_t count) {
  std::vector<std::unique_ptr<net::event_loop>> loops;
  while (loops.size() < count) loops.push_back(std::make_unique<net::event_loop>(loops.size()));
  return loops;
}

}  // namespace

simulated_os* current_simulation() { return dynamic_cast<simulated_os*>(&net::os_interface::current()); }

actor_runtime::actor_runtime(const runtime_options& options)
    : loops_(start_loops(options.event_loops)),
      own_system_(current_simulation() != nullptr
                      ? nullptr
                      : std::make_unique<actor_system>(options.pool_threads, options.configure_caf)),
      system_(own_system_ ? *own_system_ : current_simulation()->actors()),
      computing_threads_({options.pool_threads, options.blocking.log_error}),
      blocking_threads_(options.blocking) {
  const auto submit_to = [this](os::thread_pool& threads) {
    return [this, &threads](std::function<void()> job) {
      if (!has_threads()) return loop().post(std::move(job)), result<void>();
      if (&threads == &blocking_threads_) return threads.submit(std::move(job));
      return threads.submit([job = std::move(job)] {
        actor_system::mark_pool_thread();  // so that the node refuses calls that would wait for this job
        job();
      });
    };
  };
  worker_pool_ = std::make_shared<job_pool>(
      job_pool{std::make_shared<semaphore>(options.pool_threads), submit_to(computing_threads_)});
  blocking_pool_ =
      std::make_shared<job_pool>(job_pool{std::make_shared<semaphore>(options.blocking.max_threads),
                                          submit_to(blocking_threads_), options.max_blocking_queue_size});
  const auto done = std::make_shared<std::promise<void>>();
  work_done_ = done->get_future();
  weak_work_token_ = work_token_ = std::shared_ptr<void>(this, [done](void*) { done->set_value(); });
  // The gossip actor measures the lag of the first loop with its own timer.
  for (std::size_t i = 1; i < loops_.size(); ++i) lag_monitor_.add(*loops_[i]);
}

actor_runtime::~actor_runtime() { stop(); }

void actor_runtime::start(const std::shared_ptr<pinned_actor>& actor, os::executor& executor,
                          caf::event_based_actor* monitor) {
  const auto address = system_.spawn(
      executor, actor, [&woken = *actor] { return woken.run(thread_time_slice); }, weak_work_token_.lock(),
      monitor);
  actor->start(address, [address] { address.wake(); });
}

void actor_runtime::start_on_pool(const std::shared_ptr<pinned_actor>& actor, const run_queue& queue,
                                  caf::event_based_actor* monitor) {
  auto& home = loop(queue.loop_index());
  if (!has_threads()) return start(actor, home, monitor);
  const auto executor = std::make_shared<adaptive_executor>(home);
  auto run_on_pool_thread = [&woken = *actor, executor] {
    const auto started = now();
    const auto step = woken.run(pool_time_slice);
    executor->record_run(now() - started);
    return step;
  };
  const auto address =
      system_.spawn(system_, actor, std::move(run_on_pool_thread), weak_work_token_.lock(), monitor);
  executor->send_to_pool = [address] { address.wake(); };
  // This needs no CAF message. An actor that has been woken gets no other wake-up until it waits again, so it
  // can neither run elsewhere nor exit meanwhile.
  executor->run_in_place = [&woken = *actor, &self = *executor] {
    const auto started = now();
    const auto step = woken.run(thread_time_slice);
    self.record_run(now() - started);
    if (step != next_step::wait) self.send_to_pool();
  };
  actor->start(address, [executor, work_token = weak_work_token_] {
    const auto keeps_home_alive = work_token.lock();
    executor->schedule();
  });
}

std::shared_ptr<run_queue> actor_runtime::make_run_queue(net::event_loop* own_loop) {
  auto queue = run_queue::make(own_loop != nullptr ? *own_loop : loop(run_queue_count_++ % loops_.size()));
  queue->worker_pool = worker_pool_;
  queue->blocking_pool = blocking_pool_;
  return queue;
}

void actor_runtime::stop() {
  computing_threads_.stop();
  blocking_threads_.stop();
  work_token_.reset();
  if (work_done_.valid()) block_on(std::move(work_done_));
  for (const auto& stopping_loop : loops_) stopping_loop->stop();
}

void actor_runtime::stop_shared() {
  stop();
  system_.stop_user_actors(false);
  if (poll_until([this] { return !system_.has_user_actors(); }, actor_system::exit_timeout)) return;
  // Repeat the kill, because an actor may spawn others before it exits.
  const auto kill_remaining = [this] {
    system_.stop_user_actors(true);
    return !system_.has_user_actors();
  };
  (void)poll_until(kill_remaining, actor_system::exit_timeout, 10ms);
}

std::size_t actor_runtime::destroy_shared(std::unique_ptr<actor_runtime> shared) {
  auto* const abandoned = shared.release();
#if TROUPE_HAS_ASAN
  __lsan_ignore_object(abandoned);  // the remaining actors still use it, so it is not a leak
#endif
  actor_system::detach_current_thread();
  const auto& system = abandoned->system_;
  (void)poll_until([&] { return system.running_actors() == 0; }, actor_system::exit_timeout);
  if (const auto alive = system.running_actors(); alive > 0) return alive;
  // CAF's destructor waits until each thread that has spawned an actor has ended, and until the last handle
  // to each detached actor is gone. Neither may ever happen, so let another thread wait.
  const auto destroyed = std::make_shared<std::promise<void>>();
  const auto is_destroyed = destroyed->get_future();
  try {
    auto cleanup = os::start_thread("cleanup thread", [abandoned, destroyed] {
      delete abandoned;
      destroyed->set_value();
    });
    if (is_destroyed.wait_for(actor_system::exit_timeout) == std::future_status::ready)
      cleanup.join();
    else
      cleanup.detach();
  } catch (const os::thread_error&) {
    // Leaving the runtime idle is safe, whereas destroying it on this thread could block forever.
  }
  return 0;
}

}  // namespace troupe::runtime
