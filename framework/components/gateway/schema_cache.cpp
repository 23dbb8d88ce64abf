#include "gateway/schema_cache.hpp"

#include <string_view>
#include <utility>

#include <troupe/combinators.hpp>
#include <troupe/timer.hpp>

#include "actors/clock.hpp"
#include "base/did_you_mean.hpp"
#include "http/port/executor.hpp"

namespace troupe::gateway {

namespace {

constexpr duration refresh_interval = 5s;
/// How long a call waits for a schema refresh before it falls back to the cached schema. Without this limit,
/// an unresponsive replica would delay the call.
constexpr duration refresh_timeout = 100ms;
/// A node that is joining may not know all services yet. For this long after startup, a lookup that finds no
/// replica is retried.
constexpr duration startup_grace_period = 2s;
constexpr duration retry_delay = 50ms;

error unknown_service_error(const std::string& service, const std::vector<service_ptr>& exposed) {
  std::vector<std::string_view> names;
  for (const auto& schema : exposed) names.emplace_back(schema->service());
  auto hint = did_you_mean(service, names);
  if (hint.empty())
    for (const auto name : names) hint.append(hint.empty() ? "; the known services are " : ", ").append(name);
  return {code::not_found, "unknown service '" + service + "'" + hint};
}

bool has_exposed_methods(const service_result& found) { return found && !(*found)->methods().empty(); }

}  // namespace

schema_cache::schema_cache(const node_interface& node, const options& config, http::executor& tasks)
    : node_(node),
      config_(config),
      tasks_(tasks),
      log_hidden_(node.make_throttled_log()),
      started_at_(runtime::now()) {}

const schema_cache::entry* schema_cache::fresh_entry(const std::string& service) const {
  const auto position = entries_.find(service);
  if (position == entries_.end()) return nullptr;
  const auto& cached = position->second;
  const bool is_fresh = cached.membership_version == node_.membership_version() &&
                        runtime::now() - cached.fetched_at < refresh_interval;
  return is_fresh ? &cached : nullptr;
}

service_ptr schema_cache::find_fresh(const std::string& service) const {
  const std::lock_guard lock(mutex_);
  const auto* const cached = fresh_entry(service);
  return cached != nullptr && !cached->schema->methods().empty() ? cached->schema : nullptr;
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
  co_return unknown_service_error(service, exposed);
}

task<service_result> schema_cache::find_anonymous(std::string service, error_filter errors) {
  auto found = co_await find_any(std::move(service));
  if (!found && found.error().code == code::unavailable) co_return errors.apply(found.error());
  if (found && std::ranges::any_of((*found)->methods(), &reflection::method_view::allows_anonymous))
    co_return found;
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

schema_cache::cache_lookup schema_cache::look_up(const std::string& service) {
  const std::lock_guard lock(mutex_);
  if (const auto* const cached = fresh_entry(service)) return {cached->schema, nullptr};
  const auto pending = start_fetch(service);
  const auto position = entries_.find(service);
  if (position == entries_.end()) return {nullptr, pending};
  auto& cached = position->second;
  cached.fetched_at = runtime::now();
  const auto version = node_.membership_version();
  const bool has_membership_changed = std::exchange(cached.membership_version, version) != version;
  return {cached.schema, has_membership_changed ? pending : nullptr};
}

task<service_result> schema_cache::find_any(std::string service) {
  const auto cached = look_up(service);
  if (!cached.fetch) co_return cached.schema;
  auto fetched = cached.fetch->finished.wait();
  if (!cached.schema) {
    co_await std::move(fetched);
    co_return *cached.fetch->outcome;
  }
  const auto in_time = co_await with_timeout(refresh_timeout, std::move(fetched));
  if (in_time && *cached.fetch->outcome) co_return *cached.fetch->outcome;
  co_return cached.schema;
}

std::shared_ptr<schema_cache::pending_fetch> schema_cache::start_fetch(const std::string& service) {
  if (const auto found = fetches_.find(service); found != fetches_.end()) return found->second;
  auto pending = fetches_[service] = std::make_shared<pending_fetch>();
  tasks_.queue()->post([this, service, pending] { tasks_.spawn(complete_fetch(service, pending)); });
  return pending;
}

task<> schema_cache::complete_fetch(std::string service, std::shared_ptr<pending_fetch> pending) {
  auto outcome = co_await fetch(service);
  pending->outcome = std::move(outcome);
  const std::lock_guard lock(mutex_);
  fetches_.erase(service);
  pending->finished.set();
}

task<service_result> schema_cache::fetch(std::string service) {
  while (true) {
    const auto version = node_.membership_version();
    const auto found = co_await http::await_callback<interface_result>(
        [&](auto on_done) { node_.find_interface(service, on_done); });
    if (found) {
      auto schema = std::make_shared<const exposed_service>(found->schema, config_.expose, found->replica,
                                                            config_.is_outbound);
      const std::lock_guard lock(mutex_);
      entries_.insert_or_assign(service, entry{schema, runtime::now(), version});
      co_return schema;
    }
    const bool has_no_replica =
        found.error().code == code::not_found || found.error().code == code::unavailable;
    if (!has_no_replica || runtime::now() - started_at_ >= startup_grace_period) co_return found.error();
    co_await sleep(retry_delay);
  }
}

task<bool> schema_cache::is_exposed(std::string service) {
  const auto found = co_await find_any(std::move(service));
  co_return has_exposed_methods(found);
}

task<std::vector<service_ptr>> schema_cache::find_all() {
  const auto names = co_await http::await_callback<std::vector<std::string>>(node_.list_services);
  std::vector<task<service_result>> lookups;
  for (const auto& name : names) lookups.push_back(find_any(name));
  const auto outcomes = co_await when_all(std::move(lookups));
  std::vector<service_ptr> schemas;
  for (const auto& outcome : outcomes)
    if (has_exposed_methods(outcome)) schemas.push_back(*outcome);
  co_return schemas;
}

}  // namespace troupe::gateway
