#include "server/hosted_service.hpp"

#include <algorithm>
#include <utility>

#include <troupe/ids.hpp>

#include "wire/message_converter.hpp"

namespace troupe::server {

hosted_service::hosted_service(service_spec specification, std::size_t loop_count)
    : spec(std::move(specification)),
      admission(admission_options_of(spec.config, spec.tuning)),
      instances(spec.config.instances),
      mutex_(loop_count > 1 ? std::make_unique<runtime::adaptive_mutex>() : nullptr) {
  set_methods(spec);
  auto options = admission_options_of(spec.config, spec.tuning);
  if (spec.choose_instance) {
    options.workers = 1;
    // The timeouts of one busy virtual actor must not limit the calls to all others.
    options.has_adaptive_limit = false;
  }
  for (std::size_t i = 0; i < instances.size(); ++i) {
    if (i % options.workers == 0) queues.emplace_back(options, shared_state);
    instances[i].requests = {&queues.back(), i % options.workers};
  }
}

bool hosted_service::is_serving() const {
  const auto guard = lock();
  return admission.phase == admission::service_phase::serving;
}

readiness_status hosted_service::combined_status() const {
  const readiness_status* unready = nullptr;
  for (const auto& instance : instances) {
    if (instance.status.state == ready_state::ready) {
      if (instance.actor) return {};
    } else if (unready == nullptr || instance.status.state == ready_state::not_ready) {
      unready = &instance.status;
    }
  }
  // If all instances are down and have no start hook, admission control rejects requests as `restarting`.
  return unready != nullptr ? *unready : readiness_status();
}

const hosted_method* hosted_service::find_method(method_id id) const {
  for (const auto& method : *methods_.load(std::memory_order_acquire))
    if (method.ordinal == id.ordinal && method.interface_id == id.interface_id) return &method;
  return nullptr;
}

const hosted_method* hosted_service::find_imported_method(std::string_view signature) const {
  for (const auto& method : *methods_.load(std::memory_order_acquire))
    if (!method.layout.empty() && wire::signature_of(method.layout) == signature) return &method;
  return nullptr;
}

void hosted_service::set_methods(const service_spec& source) {
  admission.is_withheld = source.is_withheld;
  const auto [entry, is_new] =
      method_versions_.try_emplace(source.methods_version, source.authorizer.methods().size());
  auto& methods = entry->second;
  for (std::uint32_t i = 0; is_new && i < methods.size(); ++i) {
    static_cast<security::authorizer::method&>(methods[i]) = source.authorizer.methods()[i];
    methods[i].service = spec.name;
    methods[i].number = i + 1;
    if (i < source.formats.size()) static_cast<request_format&>(methods[i]) = source.formats[i];
    methods[i].hash = mix(mix(methods[i].interface_id) + methods[i].ordinal);
  }
  methods_.store(&methods, std::memory_order_release);
}

hosted_service* find_service(const service_table& services, std::uint64_t key) {
  const auto found = services.find(key);
  return found == services.end() ? nullptr : found->second.get();
}

hosted_service* find_service(const service_table& services, std::string_view name) {
  auto* const service = find_service(services, wire::service_key_of(name));
  return service != nullptr && service->spec.name == name ? service : nullptr;
}

service_report make_report(const hosted_service& service, time_point now) {
  const auto guard = service.lock();
  const auto recent = service.admission.overall_averages();
  const auto unfinished = service.admission.in_flight() + service.admission.overdue();
  const auto running =
      static_cast<std::uint32_t>(service.shared_state.running.load(std::memory_order_relaxed));
  std::uint32_t restarts = 0;
  for (const auto& instance : service.instances) restarts += instance.backoff.restarts();
  return {.name = service.spec.name,
          .interface_id = service.spec.interface_id,
          .runs_on = service.spec.config.runs_on,
          .in_flight = service.admission.in_flight(),
          .overdue = service.admission.overdue(),
          .streams = service.shared_state.streams,
          .limit = service.spec.config.max_in_flight,
          .queued = unfinished - std::min(unfinished, running) + service.shared_state.stream_waits,
          .congested = now <= service.shared_state.congested_until.load(std::memory_order_relaxed),
          .timeout_warning = service.timeout_warning.text_at(now, service.spec.choose_instance != nullptr),
          .counters = service.admission.counters(),
          .restarts = restarts,
          .queue_delay = recent.queue_delay,
          .service_time = recent.service_time,
          .methods = service.method_stats.methods(),
          .callers = service.callers.entries()};
}

}  // namespace troupe::server
