#include "gateway/schema_cache.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include <troupe/combinators.hpp>
#include <troupe/timer.hpp>

#include "base/admin_services.hpp"
#include "base/did_you_mean.hpp"
#include "base/escape.hpp"
#include "base/strings.hpp"
#include "http/port/executor.hpp"
#include "monitoring/health_endpoints.hpp"
#include "runtime/clock.hpp"

namespace troupe::gateway {

namespace {

/// A node that is joining may not know all services yet. For this long after startup, a lookup that finds no
/// replica is retried.
constexpr duration startup_grace_period = 2s;
constexpr duration retry_delay = 50ms;
constexpr duration route_check_interval = 100ms;
/// How long a service that is down keeps a route that another service declares too.
constexpr duration route_retention = 10min;

/// Returns true if clients should retry a call to an unknown service. The result does not depend on hidden
/// services, so it cannot reveal them.
bool may_start_later(const std::string& service, const options& config) {
  // Clients probe for gRPC's optional services, and fall back only after UNIMPLEMENTED.
  if (service.starts_with("grpc.")) return false;
  // Without a package, a path such as /static/logo is probably not a call.
  return config.is_outbound || service.find('.') != std::string::npos ||
         std::ranges::any_of(config.expose,
                             [&](const auto& pattern) { return pattern.starts_with(service + "."); });
}

error unknown_service_error(const std::string& service, const std::vector<service_ptr>& exposed,
                            const options& config) {
  std::vector<std::string_view> names;
  for (const auto& schema : exposed) names.emplace_back(schema->service());
  auto hint = did_you_mean(service, names);
  if (hint.empty() && !names.empty()) hint = "; the known services are " + strings::join(names, ", ");
  if (may_start_later(service, config))
    return {code::unavailable, "the service '" + service + "' has not started yet, or is not exposed" + hint};
  return {code::not_found, "unknown service '" + service + "'" + hint};
}

bool has_exposed_methods(const service_result& found) { return found && !(*found)->methods().empty(); }

bool has_protobuf_mapping(const reflection::interface_view& view) {
  return view.methods().empty() || view.methods().front().proto_name.empty() ||
         protobuf::service_mapping::create(view.service(), view.methods());
}

}  // namespace

service_ptr schema_cache::find_fresh(const std::string& service) const {
  const std::lock_guard lock(mutex_);
  const auto cached = entries_.find(service);
  if (cached == entries_.end()) return nullptr;
  const auto& [resolver, schema] = cached->second;
  const auto latest = resolver->current();
  const bool is_fresh = schema && latest && *latest && (*latest)->get() == &schema->full_schema();
  return is_fresh && !schema->methods().empty() ? schema : nullptr;
}

task<service_result> schema_cache::find(std::string service, error_filter errors) {
  auto found = co_await find_any(service);
  if (has_exposed_methods(found)) co_return found;
  if (!found && found.error().code != code::not_found) co_return errors.apply(found.error());
  if (found)
    log_hidden_(
        "a client asked for " + service +
        ", which has no exposed methods; to expose them, mark them with $Troupe.expose(true) or add '" +
        service + ".*' to gateway.expose");
  const auto exposed = co_await find_all();
  co_return unknown_service_error(service, exposed, config_);
}

task<service_result> schema_cache::find_anonymous(std::string service, error_filter errors) {
  auto found = co_await find_any(std::move(service));
  if (!found && found.error().code == code::unavailable) co_return errors.apply(found.error());
  if (has_exposed_methods(found)) co_return found;
  co_return service_ptr();
}

void schema_cache::log_hidden(const reflection::method_view* method) {
  if (method == nullptr) return;
  const auto name = method->info.service + "." + method->info.name;
  log_hidden_("a client asked for " + name + ", which is not exposed" +
              (method->expose.has_value()
                   ? ", because $Troupe.expose(false) applies to it"
                   : "; to expose it, mark it with $Troupe.expose(true) or add it to gateway.expose"));
}

task<service_result> schema_cache::find_any(std::string service) {
  // An admin service is meant for callers that hold the cluster key or a certificate.
  if (is_admin_service(service))
    co_return error{
        code::permission_denied,
        service +
            " cannot be called directly through the gateway; use the troupe command or the /api endpoints"};
  auto resolver = resolver_of(service);
  for (; !resolver && runtime::now() - started_at_ < startup_grace_period; resolver = resolver_of(service))
    co_await sleep(retry_delay);
  if (!resolver) co_return co_await explain_absence(std::move(service));
  const auto resolved = co_await http::await_callback<reflection::schema_resolver::outcome>(
      [&](auto on_resolved) { resolver->resolve(std::move(on_resolved)); });
  if (!resolved) co_return resolved.error();
  co_return expose(service, *resolved);
}

service_ptr schema_cache::expose(const std::string& service, const interface_ptr& resolved) {
  const std::lock_guard lock(mutex_);
  auto& schema = entries_.at(service).schema;
  if (!schema || &schema->full_schema() != resolved.get())
    schema = std::make_shared<const exposed_service>(resolved, config_.expose, config_.is_outbound);
  return schema;
}

std::shared_ptr<reflection::schema_resolver> schema_cache::resolver_of(const std::string& service) {
  const std::lock_guard lock(mutex_);
  if (const auto known = entries_.find(service); known != entries_.end()) return known->second.resolver;
  if (node_.replicas.versions_of(service).empty()) return nullptr;
  reflection::resolver_options rules{.is_usable = has_protobuf_mapping};
  if (!config_.is_outbound)
    rules.is_exposed = [patterns = config_.expose](const auto& method) {
      return gateway::is_exposed(method, patterns);
    };
  return entries_[service].resolver = reflection::schema_resolver::create(node_, service, std::move(rules));
}

task<error> schema_cache::explain_absence(std::string service) {
  const auto report = co_await http::inspect_membership(node_);
  if (!report.joined)
    co_return error{code::unavailable, "cannot look up the service '" + service +
                                           "', because this node has not joined its cluster yet"};
  for (const auto& member : report.members) {
    if (std::ranges::count(member.registration.services, service, &membership::service_entry::name) == 0)
      continue;
    const std::lock_guard lock(mutex_);
    departed_.insert(service);
    co_return error{code::unavailable, "no live node serves '" + service + "': node " + member.name + " is " +
                                           std::string(to_string(member.state))};
  }
  co_return error{code::not_found, "unknown service '" + service + "'"};
}

bool schema_cache::lacks_schema_of(const std::string& service) const {
  const std::lock_guard lock(mutex_);
  const auto known = entries_.find(service);
  return known != entries_.end() ? !known->second.schema : departed_.contains(service);
}

task<bool> schema_cache::is_exposed(std::string service) {
  const auto found = co_await find_any(std::move(service));
  co_return has_exposed_methods(found);
}

task<std::vector<service_ptr>> schema_cache::find_all() {
  const auto report = co_await http::inspect_membership(node_);
  const auto outcomes = co_await when_all(monitoring::live_service_names(report.members),
                                          [this](const std::string& name) { return find_any(name); });
  std::vector<service_ptr> schemas;
  for (const auto& outcome : outcomes)
    if (has_exposed_methods(outcome)) schemas.push_back(*outcome);
  co_return schemas;
}

task<std::shared_ptr<const route_table>> schema_cache::find_routes(std::string_view path) {
  std::unique_lock lock(routes_mutex_);
  if (routes_ && !routes_->sources().empty()) {
    if (runtime::now() < routes_checked_at_ + route_check_interval && routes_->find("", path))
      co_return routes_;
    update_routes();
    if (!is_schema_pending_ || routes_->find("", path)) co_return routes_;
  }
  lock.unlock();
  (void)co_await find_all();
  lock.lock();
  update_routes();
  co_return routes_;
}

void schema_cache::update_routes() {
  routes_checked_at_ = runtime::now();
  if (auto sources = collect_route_sources(); !routes_ || sources != routes_->sources()) {
    const auto previous =
        std::exchange(routes_, std::make_shared<const route_table>(std::move(sources), routes_.get()));
    const auto& problems = routes_->problems();
    for (const auto& problem : problems)
      if (!previous || std::ranges::count(previous->problems(), problem) == 0)
        node_.shared->log->error("gateway: {}", escape_log_entry(problem));
    const auto summary = problems.empty() ? "" : "some are not served, as the log shows: " + problems.front();
    node_.disagreements.set({"gateway", "routes"}, summary, *node_.shared->log);
  }
}

std::vector<route_table::source> schema_cache::collect_route_sources() {
  for (const auto& name : node_.replicas.service_names())
    if (!is_admin_service(name)) (void)resolver_of(name);
  std::unique_lock lock(mutex_);
  const auto known = entries_;
  lock.unlock();
  std::vector<route_table::source> sources;
  is_schema_pending_ = false;
  for (const auto& [name, cached] : known) {
    const auto latest = cached.resolver->current();
    is_schema_pending_ |= !latest;
    const auto schema = latest && *latest ? expose(name, **latest) : cached.schema;
    if (!schema || schema->methods().empty()) continue;
    const bool is_serving =
        std::ranges::any_of(node_.replicas.versions_of(name), &versions::service_version::is_serving);
    const auto absence = runtime::now() - absent_since_.try_emplace(name, runtime::now()).first->second;
    if (is_serving) absent_since_.erase(name);
    sources.push_back({schema, is_serving, !is_serving && absence > route_retention});
  }
  return sources;
}

}  // namespace troupe::gateway
