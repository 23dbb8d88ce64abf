#include "server/supervisor.hpp"

#include <algorithm>
#include <utility>

#include <caf/actor_system.hpp>

#include "os/thread.hpp"
#include "runtime/clock.hpp"
#include "server/service_actor.hpp"

namespace troupe::server {

namespace {

using phase = admission::lifecycle::phase;

error stopping() { return {code::unavailable, "the node is stopping"}; }

}  // namespace

supervisor::supervisor(runtime::pinned_actor& by, const runtime::node_context& shared)
    : by_(by), shared_(shared) {}

// --- Starting ------------------------------------------------------------------------------------------

void supervisor::host(service_spec what, std::function<void(result<void>)> ready) {
  if (stopping_) return ready(stopping());
  if (services_.contains(what.name))
    return ready(error{code::already_exists,
                       "this node hosts " + what.name + " already: one service of a name a node"});
  auto service = std::make_unique<hosted_service>(std::move(what));
  service->ready = std::move(ready);
  auto& placed = *services_.emplace(service->spec.name, std::move(service)).first->second;
  launch(placed, placed.instances.front());
}

/// The first one alone, at first: a service that cannot be constructed is found out by it.
void supervisor::launch(hosted_service& service, service_instance& one) {
  const auto runs_on = shared_.engine.has_threads() ? service.spec.how.runs_on : placement::event_loop;
  auto* unit = shared_.engine.loop_unit();
  net::event_loop* flushed = &shared_.engine.loop();
  if (runs_on != placement::event_loop) {
    unit = nullptr;
    flushed = nullptr;
  }
  if (runs_on == placement::thread) {
    try {
      if (!one.thread)
        one.thread = std::make_unique<runtime::dedicated_thread>(by_.system(), shared_.engine.workers());
    } catch (const os::thread_error& failure) {
      one.life.launched(runtime::now());
      return handle_failure(service, one, failure.what());
    }
    unit = one.thread.get();
  }
  one.queue = std::make_shared<runtime::run_queue>();
  one.queue->offers_pool(
      [&engine = shared_.engine](std::function<void()> work) { engine.run_on_pool(std::move(work)); });
  one.queue->set_blocking_executor([&engine = shared_.engine](std::function<void()> work) {
    return engine.run_blocking(std::move(work));
  });
  one.life.launched(runtime::now());
  if (service.core.life().now() != phase::serving) service.core.life().launched(runtime::now());
  auto make = [make = service.spec.make, commands = by_.commands(), name = service.spec.name, this, &one] {
    auto made = make();
    commands->post([this, name, &one] { note_begun(name, one); });
    return made;
  };
  one.actor = runtime::spawn_pinned<service_actor>(by_.system(), unit, request_handler_factory(make),
                                                   service.spec.how.admission_options(), service.gauges,
                                                   one.queue, flushed);
  by_.monitor(one.actor);
}

void supervisor::note_begun(const std::string& name, service_instance& one) {
  auto* const service = find_service(services_, name);
  if (service == nullptr) return;  // and `one` is gone with it
  one.life.began();
  service->core.life().began();
  if (!service->ready) return;
  const auto ready = std::exchange(service->ready, nullptr);
  if (!stopping_)
    for (auto& other : service->instances)
      if (!other.actor) launch(*service, other);
  ready({});
}

result<void> supervisor::set_fault(std::string_view service, const admission::injected_fault& fault) {
  auto* const found = find_service(services_, service);
  if (found == nullptr)
    return error{code::not_found, "node " + shared_.name + " does not serve " + std::string(service)};
  found->core.set_fault(fault);
  return {};
}

// --- Ending, and starting again ------------------------------------------------------------------------

service_instance* supervisor::find(const caf::actor_addr& which, hosted_service*& of) {
  for (auto& [name, service] : services_)
    for (auto& one : service->instances)
      if (one.actor && one.actor.address() == which) return of = service.get(), &one;
  return nullptr;
}

void supervisor::ended(const caf::actor_addr& which, const caf::error& reason) {
  hosted_service* of = nullptr;
  auto* const one = find(which, of);
  if (one == nullptr) return;
  auto& service = *of;
  one->actor = nullptr;
  if (stopping_) {
    if (service.ready) std::exchange(service.ready, nullptr)(stopping());
    return;
  }
  handle_failure(service, *one, runtime::reason_text(reason));
}

void supervisor::handle_failure(hosted_service& service, service_instance& instance,
                                const std::string& reason) {
  if (!service.ready) return note_death(service, instance, reason);
  const auto ready = std::exchange(service.ready, nullptr);
  const auto name = service.spec.name;
  services_.erase(name);  // with no request left: it has refused all of them
  ready(error{code::internal, name + " could not be constructed: " + reason});
}

/// The service is down only while all of them are.
void supervisor::note_death(hosted_service& service, service_instance& one, const std::string& why) {
  const auto now = runtime::now();
  const auto wait = one.life.died(now);
  if (std::none_of(service.instances.begin(), service.instances.end(),
                   [](const auto& each) { return static_cast<bool>(each.actor); }))
    (void)service.core.life().died(now);
  shared_.log->error("service {} died ({}): started again in {}", service.spec.name, why,
                     format_duration(wait));
}

void supervisor::restart_due(time_point now) {
  for (auto& [name, service] : services_)
    for (auto& one : service->instances)
      if (one.life.restart_at() <= now) {
        shared_.log->info("service {} is started again", name);
        launch(*service, one);
      }
}

time_point supervisor::next_restart() const {
  auto next = never;
  for (const auto& [name, service] : services_)
    for (const auto& one : service->instances) next = std::min(next, one.life.restart_at());
  return next;
}

void supervisor::detect_stuck_services(time_point now, duration threshold, const stuck_listener& on_change) {
  for (auto& [name, service] : services_) {
    if (service->ready) continue;  // the first constructor may take as long as it needs
    std::size_t live = 0, stuck = 0;
    for (auto& instance : service->instances) {
      const bool is_live = static_cast<bool>(instance.actor);
      instance.progress.observe(is_live ? instance.queue->steps() : 0, is_live && instance.queue->has_work(),
                                now);
      const bool was_stuck = std::exchange(instance.stuck, instance.progress.is_stuck(threshold));
      if (instance.stuck && !was_stuck)
        shared_.log->error(
            "an instance of service {} is stuck: it has work, but made no progress for {} "
            "(server.stuck_timeout); "
            "look for a handler that blocks or loops, here or in a service that shares the pool",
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
    service->core.life().stopped();
    service->gauges.stopping = true;
    for (auto& one : service->instances) {
      one.life.stopped();
      if (one.actor) by_.send_exit(one.actor, caf::exit_reason::user_shutdown);
    }
  }
}

bool supervisor::all_ended() const {
  return std::all_of(services_.begin(), services_.end(), [](const auto& entry) {
    return std::none_of(entry.second->instances.begin(), entry.second->instances.end(),
                        [](const auto& one) { return static_cast<bool>(one.actor); });
  });
}

void supervisor::collect_stats(std::vector<service_report>& services, time_point now) const {
  for (const auto& [name, service] : services_) services.push_back(report_of(*service, now));
}

}  // namespace troupe::server
