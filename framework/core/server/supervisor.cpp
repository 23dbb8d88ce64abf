#include "server/supervisor.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include "base/os/thread.hpp"
#include "runtime/clock.hpp"
#include "server/messages.hpp"

namespace troupe::server {

namespace {

using phase = admission::service_phase;

// Each change of readiness is gossiped to the whole cluster, so a service that flaps is reported less often.
constexpr duration min_report_interval = 1s;

bool has_running_actor(const hosted_service& service) {
  return std::ranges::any_of(service.instances,
                             [](const auto& instance) { return instance.actor != nullptr; });
}

error stopping_error() { return {code::unavailable, "the node is stopping"}; }

}  // namespace

error duplicate_service_error(const std::string& name) {
  return {code::already_exists,
          "this node already hosts a service named " + name + "; service names must be unique within a node"};
}

supervisor::supervisor(const runtime::node_context& shared, net::event_loop& loop, collaborators callbacks)
    : shared_(shared), loop_(loop), callbacks_(std::move(callbacks)) {}

caf::behavior supervisor::make_behavior(caf::event_based_actor& self) {
  self_ = &self;
  runtime::set_down_handler(self, [this](const caf::actor_addr& exited, const std::string& failure) {
    for (auto& [key, service] : services_)
      for (auto& instance : service->instances)
        if (instance.actor && instance.actor->address().get().weak == exited)
          return on_instance_exited(*service, instance, failure);
  });
  return runtime::behavior_of(
      self,
      [this](messages::attach& message) {
        reachable_.emplace(wire::service_key_of(message.service->spec.name), message.service);
      },
      [this](messages::detach& message) {
        std::erase_if(reachable_, [&](const auto& entry) { return entry.second == message.service; });
      },
      [this](messages::host& message, runtime::responder<messages::host> respond) {
        host(message.service, std::move(respond));
      },
      [this](messages::set_methods& message) {
        update(message.spec.name, [&](hosted_service& record) { record.set_methods(message.spec); });
      },
      [this](messages::set_rate_limiter& message) {
        update(message.service,
               [&](hosted_service& record) { record.admission.set_rate_limiter(message.limiter); });
      },
      [this](messages::set_fault& message) { return set_fault(message.service, message.fault); },
      [this](messages::find_instances& message, runtime::responder<messages::find_instances> respond) {
        instance_queries_.emplace(message.service, std::move(respond));
        answer_instance_queries();
      },
      [this](messages::wind_down& message) { wind_down(message.deadline, message.pending); },
      [this](messages::instance_started& message) {
        on_instance_started(*message.service, *message.instance, message.handler);
      },
      [this](messages::readiness_changed& message) {
        on_readiness_changed(*message.service, *message.instance, std::move(message.status));
      });
}

// --- Starting ------------------------------------------------------------------------------------------

void supervisor::host(const std::shared_ptr<hosted_service>& service,
                      std::function<void(result<void>)> on_ready) {
  const auto& spec = service->spec;
  if (stopping_) return on_ready(stopping_error());
  const auto key = wire::service_key_of(spec.name);
  if (services_.contains(key)) return on_ready(duplicate_service_error(spec.name));
  service->on_ready = std::move(on_ready);
  reachable_.emplace(key, service);
  auto& hosted = *services_.emplace(key, service).first->second;
  if (hosted.spec.has_start_hook)
    for (auto& instance : hosted.instances) instance.status = {ready_state::starting};
  launch(hosted, hosted.instances.front());
}

/// Starts one instance of a service. `supervisor::host` launches only the first instance, to find out whether
/// the service can be constructed; `on_instance_started` then launches the others.
void supervisor::launch(hosted_service& service, service_instance& instance) {
  instance.backoff.on_launch(runtime::now());
  instance.handler = nullptr;
  auto* loop = is_event_loop(service.spec.config.runs_on) ? &loop_ : nullptr;
  const auto queue = shared_.engine.make_run_queue(loop);
  if (loop == nullptr && !shared_.engine.has_threads()) loop = &shared_.engine.loop(queue->loop_index());
  os::executor* executor = loop;
  if (loop == nullptr && service.spec.config.runs_on == placement::thread) {
    try {
      if (!instance.thread) instance.thread = std::make_unique<runtime::dedicated_thread>();
    } catch (const os::thread_error& failure) {
      return handle_failure(service, instance, failure.what());
    }
    executor = instance.thread.get();
  }
  instance.requests.queue->set_readiness(instance.requests.instance, instance.status.state);
  auto actor =
      std::make_shared<service_actor>(make_factory(service, instance), instance.requests, queue, loop);
  {
    const auto guard = service.lock();
    instance.queue = queue;
    instance.actor = std::move(actor);
    if (service.admission.phase == phase::down) service.admission.phase = phase::serving;
  }
  if (executor == nullptr) return shared_.engine.start_on_pool(instance.actor, *queue, self_);
  shared_.engine.start(instance.actor, *executor, self_);
}

service_actor::handler_factory supervisor::make_factory(hosted_service& service, service_instance& instance) {
  const auto index = static_cast<std::size_t>(&instance - service.instances.data());
  // The factory is copied, so that instances do not share the arguments of their constructor.
  return [parent = runtime::address_of(self_->address()), factory = service.spec.make_handler, index,
          &service, &instance] {
    auto handler = factory(index);
    runtime::send(parent, messages::instance_started{&service, &instance, handler.get()});
    const auto on_readiness = [&, parent](const readiness_status& status) {
      runtime::send(parent, messages::readiness_changed{&service, &instance, status});
    };
    handler->begin({service.spec.has_start_hook, service.spec.config.start_timeout, on_readiness,
                    &service.shared_state.load_metrics});
    return handler;
  };
}

std::string supervisor::log_name(const hosted_service& service) const {
  const bool is_per_loop =
      service.spec.config.runs_on == placement::per_loop && shared_.engine.loop_count() > 1;
  return service.spec.name + (is_per_loop ? " on event loop " + std::to_string(loop_.index()) : "");
}

void supervisor::on_instance_started(hosted_service& service, service_instance& instance,
                                     request_handler* handler) {
  instance.handler = handler;
  update_health(service, runtime::now());
  {
    const auto guard = service.lock();
    if (service.admission.phase == phase::starting) service.admission.phase = phase::serving;
  }
  if (service.on_ready) finish_hosting(service);
  answer_instance_queries();
}

void supervisor::answer_instance_queries() {
  std::erase_if(instance_queries_, [this](const auto& query) {
    const auto* const service = find_service(services_, query.first);
    if (service != nullptr && !has_running_actor(*service) && !stopping_) return false;
    std::vector<runtime::actor_address> running;
    for (std::size_t i = 0; service != nullptr && i < service->instances.size(); ++i)
      if (const auto& actor = service->instances[i].actor) running.push_back(actor->address());
    query.second(std::move(running));
    return true;
  });
}

void supervisor::finish_hosting(hosted_service& service) {
  const auto on_ready = std::exchange(service.on_ready, nullptr);
  if (!stopping_)
    for (auto& other : std::span(service.instances).subspan(1)) launch(service, other);
  on_ready({});
}

bool supervisor::update(std::string_view service, const std::function<void(hosted_service&)>& change) {
  auto* const found = find_service(reachable_, service);
  if (found == nullptr) return false;
  const auto guard = found->lock();
  change(*found);
  return true;
}

result<void> supervisor::set_fault(std::string_view service, const admission::injected_fault& fault) {
  if (update(service, [&](hosted_service& record) { record.admission.fault = fault; })) return {};
  return error{code::not_found, "node " + shared_.name + " does not serve " + std::string(service)};
}

// --- Failure and restart -------------------------------------------------------------------------------

void supervisor::on_instance_exited(hosted_service& service, service_instance& instance,
                                    const std::string& failure) {
  {
    const auto guard = service.lock();
    instance.actor = nullptr;
  }
  if (!stopping_)
    handle_failure(service, instance, failure);
  else if (service.on_ready)
    std::exchange(service.on_ready, nullptr)(stopping_error());
  callbacks_.on_instance_exited();
}

void supervisor::handle_failure(hosted_service& service, service_instance& instance,
                                const std::string& reason) {
  if (!service.on_ready) return schedule_restart(service, instance, reason);
  if (loop_.index() != 0) {
    schedule_restart(service, instance, reason);
    return finish_hosting(service);
  }
  const auto on_ready = std::exchange(service.on_ready, nullptr);
  const auto name = service.spec.name;
  const auto key = wire::service_key_of(name);
  reachable_.erase(key);
  services_.erase(key);  // Safe, because a service that never started has admitted no requests.
  on_ready(error{code::internal, name + " could not be constructed: " + reason});
}

/// Marks `instance` as crashed, so that `restart_due` restarts it after a backoff. The service as a whole
/// counts as down only if all of its instances are down.
void supervisor::schedule_restart(hosted_service& service, service_instance& instance,
                                  const std::string& reason) {
  const auto now = runtime::now();
  const auto backoff = instance.backoff.on_crash(now);
  {
    const auto guard = service.lock();
    instance.status = {};
    if (service.spec.has_start_hook)
      instance.status = {ready_state::starting, "it last failed with: " + reason, true};
    if (!has_running_actor(service)) service.admission.phase = phase::down;
  }
  shared_.log->error("service {} crashed ({}); restarting in {}", log_name(service), reason,
                     format_duration(backoff));
  update_health(service, now);
}

void supervisor::restart_due(time_point now) {
  for (auto& [key, service] : services_)
    for (auto& instance : service->instances)
      if (instance.backoff.restart_at() <= now) {
        shared_.log->info("restarting service {}", log_name(*service));
        launch(*service, instance);
      }
}

time_point supervisor::next_restart() const {
  auto next = never;
  for (const auto& [key, service] : services_)
    for (const auto& instance : service->instances) next = std::min(next, instance.backoff.restart_at());
  return next;
}

// --- Health --------------------------------------------------------------------------------------------

void supervisor::on_readiness_changed(hosted_service& service, service_instance& instance,
                                      readiness_status status) {
  if (!instance.actor) return;
  {
    const auto guard = service.lock();
    instance.status = std::move(status);
  }
  instance.requests.queue->set_readiness(instance.requests.instance, instance.status.state);
  update_health(service, runtime::now());
}

void supervisor::update_health(hosted_service& service, time_point now) {
  service_health health{service.combined_status(), service.stuck};
  {
    const auto guard = service.lock();
    service.admission.readiness = health.status.state;
  }
  if (health.status.state != service.reported.status.state && !service.on_ready) {
    if (now < service.next_report_at) {
      health.status = service.reported.status;
    } else {
      service.next_report_at = now + min_report_interval;
      shared_.log->log(
          health.status.state == ready_state::not_ready ? spdlog::level::warn : spdlog::level::info,
          "service {} is {}", log_name(service), health.status.describe());
    }
  }
  if (health == service.reported) return;
  service.reported = std::move(health);
  if (callbacks_.on_health_changed) callbacks_.on_health_changed(service.spec.name, service.reported);
}

void supervisor::check_health(time_point now, duration threshold) {
  for (auto& [key, service] : services_) {
    if (service->on_ready) continue;  // The service is still being constructed, which has no time limit.
    std::size_t live = 0, stuck = 0;
    for (auto& instance : service->instances) {
      const bool is_live = static_cast<bool>(instance.actor);
      instance.progress.observe(is_live ? instance.queue->steps() : 0, is_live && instance.queue->has_work(),
                                now);
      const auto guard = service->lock();
      const bool was_stuck = std::exchange(instance.stuck, instance.progress.is_stuck(threshold));
      if (instance.stuck && !was_stuck)
        shared_.log->error(
            "an instance of service {} is stuck: it has work, but made no progress for {} "
            "(server.stuck_timeout); look for a handler that blocks or loops, in this service or in one that "
            "shares the thread pool",
            service->spec.name, format_duration(threshold));
      if (was_stuck && !instance.stuck)
        shared_.log->info("an instance of service {} is no longer stuck", service->spec.name);
      live += is_live ? 1 : 0;
      stuck += instance.stuck ? 1 : 0;
    }
    // If each request needs a particular instance, the others cannot stand in for a stuck one.
    service->stuck = stuck > 0 && (stuck == live || service->spec.choose_instance);
    update_health(*service, now);
  }
}

// --- Shutdown ------------------------------------------------------------------------------------------

void supervisor::wind_down(time_point deadline, const std::shared_ptr<void>& pending) {
  stopping_ = true;
  for (auto& [key, service] : services_)
    for (auto& instance : service->instances) {
      instance.backoff.cancel_restart();
      if (instance.actor && instance.handler != nullptr)
        instance.queue->post(
            [handler = instance.handler, deadline, pending] { handler->wind_down(deadline, pending); });
    }
}

void supervisor::stop() {
  stopping_ = true;
  for (auto& [key, service] : services_) {
    const auto guard = service->lock();
    service->admission.phase = phase::down;
    service->shared_state.stopping = true;
    for (auto& instance : service->instances) {
      instance.backoff.cancel_restart();
      if (instance.actor) instance.actor->request_exit();
    }
  }
  answer_instance_queries();
}

bool supervisor::have_all_exited() const {
  return std::ranges::none_of(services_, [](const auto& entry) { return has_running_actor(*entry.second); });
}

void supervisor::collect_stats(std::vector<service_report>& services, time_point now) const {
  for (const auto& [key, service] : services_) services.push_back(make_report(*service, now));
  std::ranges::sort(services, {}, &service_report::name);
}

}  // namespace troupe::server
