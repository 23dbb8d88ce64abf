#include "server/supervisor.hpp"

#include <algorithm>
#include <utility>

#include <caf/actor_system.hpp>

#include "os/thread.hpp"
#include "runtime/clock.hpp"
#include "server/service_actor.hpp"

namespace troupe::server {

namespace {

using phase = admission::service_lifecycle::phase;

error stopping_error() { return {code::unavailable, "the node is stopping"}; }

}  // namespace

supervisor::supervisor(runtime::pinned_actor& owner, const runtime::node_context& shared)
    : owner_(owner), shared_(shared) {}

// --- Starting ------------------------------------------------------------------------------------------

void supervisor::host(service_spec spec, std::function<void(result<void>)> on_ready) {
  if (stopping_) return on_ready(stopping_error());
  if (services_.contains(spec.name))
    return on_ready(error{code::already_exists, "this node already hosts a service named " + spec.name +
                                                    "; service names must be unique within a node"});
  auto service = std::make_unique<hosted_service>(std::move(spec));
  service->on_ready = std::move(on_ready);
  auto& hosted = *services_.emplace(service->spec.name, std::move(service)).first->second;
  launch(hosted, hosted.instances.front());
}

/// Starts one instance of a service. `supervisor::host` launches only the first instance, to find out whether
/// the service can be constructed; `on_instance_started` then launches the others.
void supervisor::launch(hosted_service& service, service_instance& instance) {
  const auto runs_on = shared_.engine.has_threads() ? service.spec.config.runs_on : placement::event_loop;
  auto* executor = shared_.engine.loop_unit();
  net::event_loop* loop_to_flush = &shared_.engine.loop();
  if (runs_on != placement::event_loop) {
    executor = nullptr;
    loop_to_flush = nullptr;
  }
  if (runs_on == placement::thread) {
    try {
      if (!instance.thread)
        instance.thread =
            std::make_unique<runtime::dedicated_thread>(owner_.system(), shared_.engine.lag_monitor());
    } catch (const os::thread_error& failure) {
      instance.lifecycle.on_launch(runtime::now());
      return handle_failure(service, instance, failure.what());
    }
    executor = instance.thread.get();
  }
  instance.queue = shared_.engine.make_run_queue();
  instance.lifecycle.on_launch(runtime::now());
  if (service.admission.lifecycle().current_phase() != phase::serving)
    service.admission.lifecycle().on_launch(runtime::now());
  auto factory = [factory = service.spec.make_handler, commands = owner_.commands(), name = service.spec.name,
                  this, &instance] {
    auto handler = factory();
    commands->post([this, name, &instance] { on_instance_started(name, instance); });
    return handler;
  };
  instance.actor = runtime::spawn_pinned<service_actor>(
      owner_.system(), executor, request_handler_factory(factory), service.spec.config.admission_options(),
      service.shared_state, instance.queue, loop_to_flush);
  owner_.monitor(instance.actor);
}

void supervisor::on_instance_started(const std::string& name, service_instance& instance) {
  auto* const service = find_service(services_, name);
  if (service == nullptr) return;  // The service was removed, so `instance` is dangling.
  instance.lifecycle.on_ready();
  service->admission.lifecycle().on_ready();
  if (!service->on_ready) return;
  const auto on_ready = std::exchange(service->on_ready, nullptr);
  if (!stopping_)
    for (auto& other : service->instances)
      if (!other.actor) launch(*service, other);
  on_ready({});
}

result<void> supervisor::set_fault(std::string_view service, const admission::injected_fault& fault) {
  auto* const found = find_service(services_, service);
  if (found == nullptr)
    return error{code::not_found, "node " + shared_.name + " does not serve " + std::string(service)};
  found->admission.set_fault(fault);
  return {};
}

// --- Failure, restart and shutdown ---------------------------------------------------------------------

service_instance* supervisor::find_instance(const caf::actor_addr& address, hosted_service*& parent) {
  for (auto& [name, service] : services_)
    for (auto& instance : service->instances)
      if (instance.actor && instance.actor.address() == address) return parent = service.get(), &instance;
  return nullptr;
}

void supervisor::on_actor_exit(const caf::actor_addr& address, const caf::error& reason) {
  hosted_service* parent = nullptr;
  auto* const instance = find_instance(address, parent);
  if (instance == nullptr) return;
  auto& service = *parent;
  instance->actor = nullptr;
  if (stopping_) {
    if (service.on_ready) std::exchange(service.on_ready, nullptr)(stopping_error());
    return;
  }
  handle_failure(service, *instance, runtime::describe_exit_reason(reason));
}

void supervisor::handle_failure(hosted_service& service, service_instance& instance,
                                const std::string& reason) {
  if (!service.on_ready) return schedule_restart(service, instance, reason);
  const auto on_ready = std::exchange(service.on_ready, nullptr);
  const auto name = service.spec.name;
  services_.erase(name);  // Safe, because a service that never started has admitted no requests.
  on_ready(error{code::internal, name + " could not be constructed: " + reason});
}

/// Marks `instance` as crashed, so that `restart_due` restarts it after a backoff. The service as a whole
/// counts as down only if all of its instances are down.
void supervisor::schedule_restart(hosted_service& service, service_instance& instance,
                                  const std::string& reason) {
  const auto now = runtime::now();
  const auto backoff = instance.lifecycle.on_crash(now);
  if (std::none_of(service.instances.begin(), service.instances.end(),
                   [](const auto& other) { return static_cast<bool>(other.actor); }))
    (void)service.admission.lifecycle().on_crash(now);
  shared_.log->error("service {} crashed ({}); restarting in {}", service.spec.name, reason,
                     format_duration(backoff));
}

void supervisor::restart_due(time_point now) {
  for (auto& [name, service] : services_)
    for (auto& instance : service->instances)
      if (instance.lifecycle.restart_at() <= now) {
        shared_.log->info("restarting service {}", name);
        launch(*service, instance);
      }
}

time_point supervisor::next_restart() const {
  auto next = never;
  for (const auto& [name, service] : services_)
    for (const auto& instance : service->instances) next = std::min(next, instance.lifecycle.restart_at());
  return next;
}

void supervisor::detect_stuck_services(time_point now, duration threshold, const stuck_listener& on_change) {
  for (auto& [name, service] : services_) {
    if (service->on_ready) continue;  // The service is still starting, which has no time limit.
    std::size_t live = 0, stuck = 0;
    for (auto& instance : service->instances) {
      const bool is_live = static_cast<bool>(instance.actor);
      instance.progress.observe(is_live ? instance.queue->steps() : 0, is_live && instance.queue->has_work(),
                                now);
      const bool was_stuck = std::exchange(instance.stuck, instance.progress.is_stuck(threshold));
      if (instance.stuck && !was_stuck)
        shared_.log->error(
            "an instance of service {} is stuck: it has work, but made no progress for {} "
            "(server.stuck_timeout); look for a handler that blocks or loops, in this service or in one that "
            "shares the thread pool",
            name, format_duration(threshold));
      if (was_stuck && !instance.stuck)
        shared_.log->info("an instance of service {} is no longer stuck", name);
      live += is_live ? 1 : 0;
      stuck += instance.stuck ? 1 : 0;
    }
    const bool all_stuck = stuck > 0 && stuck == live;
    if (std::exchange(service->stuck, all_stuck) != all_stuck) on_change(name, all_stuck);
  }
}

void supervisor::stop() {
  stopping_ = true;
  for (auto& [name, service] : services_) {
    service->admission.lifecycle().on_stop();
    service->shared_state.stopping = true;
    for (auto& instance : service->instances) {
      instance.lifecycle.on_stop();
      if (instance.actor) owner_.send_exit(instance.actor, caf::exit_reason::user_shutdown);
    }
  }
}

bool supervisor::have_all_exited() const {
  return std::all_of(services_.begin(), services_.end(), [](const auto& entry) {
    return std::none_of(entry.second->instances.begin(), entry.second->instances.end(),
                        [](const auto& instance) { return static_cast<bool>(instance.actor); });
  });
}

void supervisor::collect_stats(std::vector<service_report>& services, time_point now) const {
  for (const auto& [name, service] : services_) services.push_back(make_report(*service, now));
}

}  // namespace troupe::server
