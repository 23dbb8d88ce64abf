#include "server/supervisor.hpp"

#include <algorithm>
#include <utility>

#include "os/thread.hpp"
#include "runtime/clock.hpp"
#include "server/service_actor.hpp"

namespace troupe::server {

namespace {

using phase = admission::service_lifecycle::phase;

// Each change of readiness is gossiped to the whole cluster, so a service that flaps is reported less often.
constexpr duration min_report_interval = 1s;

error stopping_error() { return {code::unavailable, "the node is stopping"}; }

}  // namespace

supervisor::supervisor(const runtime::node_context& shared, runtime::poster post, collaborators callbacks)
    : shared_(shared), post_(std::move(post)), callbacks_(std::move(callbacks)) {}

// --- Starting ------------------------------------------------------------------------------------------

void supervisor::host(service_spec spec, std::function<void(result<void>)> on_ready) {
  if (stopping_) return on_ready(stopping_error());
  if (services_.contains(spec.name))
    return on_ready(error{code::already_exists, "this node already hosts a service named " + spec.name +
                                                    "; service names must be unique within a node"});
  auto service = std::make_unique<hosted_service>(std::move(spec));
  service->on_ready = std::move(on_ready);
  auto& hosted = *services_.emplace(service->spec.name, std::move(service)).first->second;
  if (hosted.spec.has_start_hook)
    for (auto& instance : hosted.instances) instance.status = {ready_state::starting};
  launch(hosted, hosted.instances.front());
}

/// Starts one instance of a service. `supervisor::host` launches only the first instance, to find out whether
/// the service can be constructed; `on_instance_started` then launches the others.
void supervisor::launch(hosted_service& service, service_instance& instance) {
  const auto runs_on = shared_.engine.has_threads() ? service.spec.config.runs_on : placement::event_loop;
  os::executor* executor = &shared_.engine.loop();
  net::event_loop* loop_to_flush = &shared_.engine.loop();
  if (runs_on != placement::event_loop) {
    executor = &shared_.engine.pool();
    loop_to_flush = nullptr;
  }
  if (runs_on == placement::thread) {
    try {
      if (!instance.thread)
        instance.thread = std::make_unique<runtime::dedicated_thread>(shared_.engine.lag_monitor());
    } catch (const os::thread_error& failure) {
      instance.lifecycle.on_launch(runtime::now());
      return handle_failure(service, instance, failure.what());
    }
    executor = instance.thread.get();
  }
  instance.queue = shared_.engine.make_run_queue();
  instance.handler = nullptr;
  instance.lifecycle.on_launch(runtime::now());
  if (service.admission.lifecycle().current_phase() != phase::serving)
    service.admission.lifecycle().on_launch(runtime::now());
  auto factory = [factory = service.spec.make_handler, post = post_, name = service.spec.name,
                  has_start_hook = service.spec.has_start_hook, timeout = service.spec.config.start_timeout,
                  this, &instance] {
    auto handler = factory();
    post([this, name, &instance, constructed = handler.get()] {
      on_instance_started(name, instance, constructed);
    });
    const auto on_readiness = [this, post, name, &instance](readiness_status status) {
      post([this, name, &instance, status = std::move(status)] {
        on_readiness_changed(name, instance, status);
      });
    };
    handler->begin({has_start_hook, timeout, on_readiness});
    return handler;
  };
  instance.actor = std::make_shared<service_actor>(factory, service.spec.config.admission_options(),
                                                   service.shared_state, instance.queue, loop_to_flush);
  shared_.engine.start(instance.actor, *executor, [this, post = post_, &service, &instance](auto failure) {
    post([this, &service, &instance, failure] { on_instance_exited(service, instance, failure); });
  });
}

void supervisor::on_instance_started(const std::string& name, service_instance& instance,
                                     request_handler* handler) {
  auto* const service = find_service(services_, name);
  if (service == nullptr) return;  // The service was removed, so `instance` is dangling.
  instance.lifecycle.on_ready();
  instance.handler = handler;
  service->admission.lifecycle().on_ready();
  update_health(*service, runtime::now());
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

// --- Failure and restart -------------------------------------------------------------------------------

void supervisor::on_instance_exited(hosted_service& service, service_instance& instance,
                                    const std::string& failure) {
  instance.actor = nullptr;
  if (!stopping_)
    handle_failure(service, instance, failure);
  else if (service.on_ready)
    std::exchange(service.on_ready, nullptr)(stopping_error());
  callbacks_.on_instance_exited();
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
  instance.status = {};
  if (service.spec.has_start_hook)
    instance.status = {ready_state::starting, "it last failed with: " + reason};
  if (std::none_of(service.instances.begin(), service.instances.end(),
                   [](const auto& other) { return static_cast<bool>(other.actor); }))
    (void)service.admission.lifecycle().on_crash(now);
  shared_.log->error("service {} crashed ({}); restarting in {}", service.spec.name, reason,
                     format_duration(backoff));
  update_health(service, now);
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

// --- Health --------------------------------------------------------------------------------------------

void supervisor::on_readiness_changed(const std::string& name, service_instance& instance,
                                      readiness_status status) {
  auto* const service = find_service(services_, name);
  if (service == nullptr || !instance.actor) return;
  // The start hook's work must not count toward the execution time of the first request.
  if (instance.status.state == ready_state::starting)
    instance.queue->post(
        [&estimator = service->shared_state.estimator] { estimator.discard_pending_work(); });
  instance.status = std::move(status);
  update_health(*service, runtime::now());
}

void supervisor::update_health(hosted_service& service, time_point now) {
  service_health health{service.combined_status(), service.stuck};
  service.admission.set_readiness(health.status.state);
  if (health.status.state != service.reported.status.state && !service.on_ready) {
    if (now < service.next_report_at) {
      health.status = service.reported.status;
    } else {
      service.next_report_at = now + min_report_interval;
      if (health.status.state == ready_state::not_ready)
        shared_.log->warn("service {} is {}", service.spec.name, health.status.describe());
      else
        shared_.log->info("service {} is {}", service.spec.name, health.status.describe());
    }
  }
  if (health == service.reported) return;
  service.reported = std::move(health);
  if (callbacks_.on_health_changed) callbacks_.on_health_changed(service.spec.name, service.reported);
}

void supervisor::check_health(time_point now, duration threshold) {
  for (auto& [name, service] : services_) {
    if (service->on_ready) continue;  // The service is still being constructed, which has no time limit.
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
    service->stuck = stuck > 0 && stuck == live;
    update_health(*service, now);
  }
}

// --- Shutdown ------------------------------------------------------------------------------------------

void supervisor::wind_down(time_point deadline, const std::shared_ptr<void>& pending) {
  stopping_ = true;
  for (auto& [name, service] : services_)
    for (auto& instance : service->instances) {
      instance.lifecycle.on_stop();
      if (instance.actor && instance.handler != nullptr)
        instance.queue->post(
            [handler = instance.handler, deadline, pending] { handler->wind_down(deadline, pending); });
    }
}

void supervisor::stop() {
  stopping_ = true;
  for (auto& [name, service] : services_) {
    service->admission.lifecycle().on_stop();
    service->shared_state.stopping = true;
    for (auto& instance : service->instances) {
      instance.lifecycle.on_stop();
      if (instance.actor) instance.actor->request_exit();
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
