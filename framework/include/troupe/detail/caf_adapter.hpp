// The CAF adapter: everything in Troupe that depends on the version of the C++ Actor Framework. It supports
// CAF 0.17.6 and 1.1, and needs only CAF's core library.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/config.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/ref_counted.hpp>
#include <caf/resumable.hpp>
#include <caf/sec.hpp>
#include <caf/send.hpp>
#include <caf/type_id.hpp>
#include <caf/typed_actor.hpp>

#include <troupe/detail/sanitizers.hpp>

#if TROUPE_HAS_TSAN
#include <sanitizer/tsan_interface.h>
#endif

/// The version of CAF, as major * 10000 + minor * 100 + patch. Use it instead of `CAF_VERSION`, which CAF 1.x
/// defines as an octal number.
#if defined(CAF_VERSION_MAJOR) && CAF_VERSION_MAJOR >= 1
#define TROUPE_CAF_VERSION (CAF_VERSION_MAJOR * 10000 + CAF_VERSION_MINOR * 100 + CAF_VERSION_PATCH)
#else
#define TROUPE_CAF_VERSION CAF_VERSION
#endif

#if TROUPE_CAF_VERSION != 1706 && TROUPE_CAF_VERSION / 100 != 101 && TROUPE_CAF_VERSION / 100 != 102
#error "Troupe works with CAF 0.17.6, 1.1 and 1.2"
#endif

#if TROUPE_CAF_VERSION >= 10000
#include <caf/anon_mail.hpp>
#include <caf/detail/actor_system_access.hpp>
#include <caf/init_global_meta_objects.hpp>
#include <caf/scheduler.hpp>
#else
#include <caf/execution_unit.hpp>
#include <caf/policy/work_sharing.hpp>
#include <caf/scheduler/coordinator.hpp>
#endif

/// Adds a type that never leaves its process to a block of CAF's type IDs.
#define TROUPE_CAF_ADD_LOCAL_TYPE(block, type) \
  CAF_ALLOW_UNSAFE_MESSAGE_TYPE(type)          \
  CAF_ADD_TYPE_ID(block, (type))

/// Lets `caf_adapter::make_error` use an enum.
#if TROUPE_CAF_VERSION >= 10000
#define TROUPE_CAF_ERROR_CODE_ENUM(type) CAF_ERROR_CODE_ENUM(type)
#else
#define TROUPE_CAF_ERROR_CODE_ENUM(type)
#endif

namespace troupe::caf_adapter {

// --- Message types -------------------------------------------------------------------------------------

/// The first type ID of each of Troupe's blocks. Troupe reserves the IDs from 4000 to 4199.
enum first_type_id : caf::type_id_t {
  runtime_types = 4000,
  router_types = 4010,
  server_types = 4040,
  gossip_types = 4100,
  event_types = 4150,
  error_types = 4160,
  proxy_types = 4170,
};

/// Registers a block of type IDs, if this version requires it. No actor system may be running, so initialize
/// a global variable with the result.
template <class Block>
bool register_types() {
#if TROUPE_CAF_VERSION >= 10000
  caf::init_global_meta_objects<Block>();
#endif
  return true;
}

/// The type by which `caf::typed_actor` describes a message, for a `Function` such as `result<int>(int,
/// int)`.
template <class Function>
struct signature {
  using type = Function;
};
#if TROUPE_CAF_VERSION < 10000
template <class... Results, class... Arguments>
struct signature<caf::result<Results...>(Arguments...)> {
  using type = typename caf::replies_to<Arguments...>::template with<Results...>;
};
#endif
template <class... Functions>
using typed_actor = caf::typed_actor<typename signature<Functions>::type...>;

// --- Messages and errors -------------------------------------------------------------------------------

/// Sends an asynchronous message that has no sender.
template <class... Values>
void send(const caf::actor& receiver, Values&&... values) {
#if TROUPE_CAF_VERSION >= 10000
  caf::anon_mail(std::forward<Values>(values)...).send(receiver);
#else
  caf::anon_send(receiver, std::forward<Values>(values)...);
#endif
}

/// Sends a request from `self` without a timeout. Returns the object on which to call `then`.
template <class Handle, class... Values>
auto request(caf::event_based_actor& self, const Handle& receiver, Values&&... values) {
#if TROUPE_CAF_VERSION >= 10000
  return self.mail(std::forward<Values>(values)...).request(receiver, caf::infinite);
#else
  return self.request(receiver, caf::infinite, std::forward<Values>(values)...);
#endif
}

// CAF 1.x deprecates these functions in favor of a monitor with a callback. That monitor cannot be removed
// from the monitored actor, so each one would use memory for as long as that actor lives.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
/// Sets the function that receives the down message of each actor that `self` monitors.
inline void set_down_handler(caf::event_based_actor& self, std::function<void(caf::down_msg&)> on_down) {
  self.set_down_handler(std::move(on_down));
}
/// Sets the function that receives an error that is not a response. By default, such an error ends the actor.
inline void set_error_handler(caf::event_based_actor& self, std::function<void(caf::error&)> on_error) {
  self.set_error_handler(std::move(on_error));
}
inline void monitor(caf::event_based_actor& self, const caf::actor& target) { self.monitor(target); }
inline void demonitor(caf::event_based_actor& self, const caf::actor_addr& target) { self.demonitor(target); }
#pragma GCC diagnostic pop

inline std::string describe(const caf::error& failure) {
#if TROUPE_CAF_VERSION < 10000
  // CAF 0.17 prints only the number of an error.
  const auto context = failure.context().empty() ? "" : caf::to_string(failure.context());
  if (failure.category() == caf::atom("system")) return to_string(caf::sec{failure.code()}) + context;
  if (failure.category() == caf::atom("exit")) return to_string(caf::exit_reason{failure.code()}) + context;
#endif
  return caf::to_string(failure);
}

/// Returns an error whose category is the enum `Code`, which has a type ID. `code` must not be 0.
template <class Code>
caf::error make_error(Code code, caf::message context) {
#if TROUPE_CAF_VERSION >= 10000
  return {code, std::move(context)};
#else
  return {static_cast<std::uint8_t>(code), caf::atom("troupe"), std::move(context)};
#endif
}

/// Returns true if `failure` reports that an actor has discarded its response promise. CAF 0.17 does not
/// report that.
inline bool is_broken_promise([[maybe_unused]] const caf::error& failure) {
#if TROUPE_CAF_VERSION >= 10000
  return failure == caf::sec::broken_promise;
#else
  return false;
#endif
}

// --- Scheduling ----------------------------------------------------------------------------------------

/// The type that CAF passes to running actors, and through which it schedules them.
#if TROUPE_CAF_VERSION >= 10000
using scheduling_context = caf::scheduler;
#else
using scheduling_context = caf::execution_unit;
#endif

/// Receives a job that CAF wants to run, together with one reference to it.
using job_handler = std::function<void(caf::resumable&)>;

/// An execution unit that passes all jobs to a function.
class execution_unit : public scheduling_context {
 public:
#if TROUPE_CAF_VERSION >= 10000
  execution_unit(caf::actor_system&, job_handler on_job) : on_job_(std::move(on_job)) {}
  void schedule(caf::resumable* job) final { on_job_(*job); }
  void delay(caf::resumable* job) final { on_job_(*job); }
  void start() override {}
  void stop() override {}
#else
  execution_unit(caf::actor_system& system, job_handler on_job)
      : scheduling_context(&system), on_job_(std::move(on_job)) {}
  void exec_later(caf::resumable* job) final { on_job_(*job); }
#endif

 private:
  job_handler on_job_;
};

/// An actor that is always scheduled through one execution unit, whichever thread sends it a message.
class bound_actor : public caf::event_based_actor {
 public:
  using enqueue_result = std::conditional_t<(TROUPE_CAF_VERSION >= 10000), bool, void>;

  bound_actor(caf::actor_config& config, job_handler on_job)
      : event_based_actor(config), unit_(home_system(), std::move(on_job)) {}

  using event_based_actor::enqueue;
  enqueue_result enqueue(caf::mailbox_element_ptr message, scheduling_context*) final {
#if TROUPE_HAS_TSAN
    __tsan_release(this);
#endif
    return scheduled_actor::enqueue(std::move(message), &unit_);
  }
  /// Call this before reading a message. It tells ThreadSanitizer about the ordering that CAF's mailbox
  /// provides, which it cannot see if CAF is not instrumented.
  void acquire_messages() {
#if TROUPE_HAS_TSAN
    __tsan_acquire(this);
#endif
  }
  void launch(scheduling_context*, bool, bool hide) final { scheduled_actor::launch(&unit_, false, hide); }

 protected:
  execution_unit& unit() { return unit_; }

 private:
  execution_unit unit_;
};

/// True on the threads of a worker pool, from their first job on.
inline thread_local bool is_pool_thread = false;

/// A function that CAF's scheduler runs once.
class function_job final : public caf::ref_counted, public caf::resumable {
 public:
  explicit function_job(std::function<void()> function) : function_(std::move(function)) {}

  resume_result resume(scheduling_context*, std::size_t) override {
    is_pool_thread = true;
    std::exchange(function_, nullptr)();
    return done;
  }
#if TROUPE_CAF_VERSION >= 10000
  void ref_resumable() const noexcept override { ref(); }
  void deref_resumable() const noexcept override { deref(); }
#else
  void intrusive_ptr_add_ref_impl() override { ref(); }
  void intrusive_ptr_release_impl() override { deref(); }
#endif

 private:
  std::function<void()> function_;
};

/// Passes `job`, and one reference to it, to the thread pool of `system`.
inline void schedule(caf::actor_system& system, caf::resumable& job) {
#if TROUPE_CAF_VERSION >= 10000
  system.scheduler().schedule(&job);
#else
  system.scheduler().enqueue(&job);
#endif
}

// --- The actor system ----------------------------------------------------------------------------------

/// The settings of an actor system's thread pool. The pool uses CAF's work-sharing policy, with which a round
/// trip between actors takes 8 to 9 us. With the work-stealing policy it takes 60 to 130 us, because idle
/// threads only poll for work.
struct pool_settings {
  std::size_t threads;
  std::size_t max_messages_per_resume;
  /// Sees each job before it is queued, on any thread.
  std::function<void(caf::resumable&)> observe_job;
};

#if TROUPE_CAF_VERSION >= 10000
/// Wraps CAF's work-sharing scheduler. Actors get the wrapper as their context, so that it also sees the jobs
/// that they schedule.
class observed_pool final : public execution_unit {
 public:
  observed_pool(caf::actor_system& system, pool_settings settings)
      : execution_unit(system, [this](caf::resumable& job) { add(job); }),
        settings_(std::move(settings)),
        workers_(caf::scheduler::make_work_sharing(system)) {}

  void start() override { workers_->start(); }
  void stop() override { workers_->stop(); }

 private:
  void add(caf::resumable& job) {
    settings_.observe_job(job);
    if (job.subtype() != caf::resumable::scheduled_actor) return workers_->schedule(&job);
    workers_->schedule(new function_job([this, &job] {
      if (job.resume(this, settings_.max_messages_per_resume) == caf::resumable::resume_later)
        add(job);
      else
        intrusive_ptr_release(&job);
    }));
  }

  const pool_settings settings_;
  const std::unique_ptr<caf::scheduler> workers_;
};
#else
struct observed_policy : caf::policy::work_sharing {
  struct coordinator_data : work_sharing::coordinator_data {
    using work_sharing::coordinator_data::coordinator_data;
    std::function<void(caf::resumable&)> observe_job;
  };

  template <class Pool>
  void central_enqueue(Pool* pool, caf::resumable* job) {
    pool->data().observe_job(*job);
    enqueue(pool, job);
  }
  template <class Worker>
  void internal_enqueue(Worker* worker, caf::resumable* job) {
    central_enqueue(worker->parent(), job);
  }
  template <class Worker>
  void before_resume(Worker*, caf::resumable*) {
    is_pool_thread = true;
  }
};
#endif

/// Registers CAF's own message types, if this version requires it. Call it before creating a configuration.
/// Thread-safe.
inline void initialize() {
#if TROUPE_CAF_VERSION >= 10000
  [[maybe_unused]] static const bool is_initialized = (caf::core::init_global_meta_objects(), true);
#endif
}

/// Starts an actor system. `config` must outlive it.
inline std::unique_ptr<caf::actor_system> start_system(caf::actor_system_config& config, pool_settings pool) {
  const std::string prefix = TROUPE_CAF_VERSION >= 10000 ? "caf.scheduler." : "scheduler.";
  config.set(prefix + "max-threads", pool.threads);
  config.set(prefix + "max-throughput", pool.max_messages_per_resume);
#if TROUPE_CAF_VERSION >= 10000
  const auto install_pool = [](caf::actor_system& system, caf::actor_system_config&, void* settings) {
    caf::detail::actor_system_access(system).scheduler(
        std::make_unique<observed_pool>(system, *static_cast<pool_settings*>(settings)));
  };
  return std::make_unique<caf::actor_system>(config, +install_pool, &pool);
#else
  config.module_factories.emplace_back(
      [pool = std::move(pool)](caf::actor_system& system) -> caf::actor_system::module* {
        auto* const coordinator = new caf::scheduler::coordinator<observed_policy>(system);
        coordinator->data().observe_job = pool.observe_job;
        return coordinator;
      });
  return std::make_unique<caf::actor_system>(config);
#endif
}

}  // namespace troupe::caf_adapter
