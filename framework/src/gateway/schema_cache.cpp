#include "gateway/schema_cache.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/did_you_mean.hpp"
#include "gateway/promise_adapter.hpp"

namespace troupe::gateway {

namespace {

constexpr auto refresh_interval = 5 * kj::SECONDS;
/// How long a call waits for a schema refresh before it falls back to the cached schema. Without this limit,
/// an unresponsive replica would delay the call.
constexpr auto refresh_timeout = 100 * kj::MILLISECONDS;
/// A node that has just joined may not know all services yet. For this long after startup, a lookup that
/// fails with `not_found` is retried.
constexpr auto startup_grace_period = 2 * kj::SECONDS;
constexpr auto retry_delay = 50 * kj::MILLISECONDS;

error unknown_service_error(const std::string& service, const std::vector<service_ptr>& exposed) {
  std::vector<std::string_view> names;
  for (const auto& schema : exposed) names.emplace_back(schema->service());
  auto hint = did_you_mean(service, names);
  if (hint.empty())
    for (const auto name : names) hint.append(hint.empty() ? "; the known services are " : ", ").append(name);
  return {code::not_found, "unknown service '" + service + "'" + hint};
}

bool is_exposed(const service_result& found) { return found && !(*found)->methods().empty(); }

}  // namespace

const schema_cache::entry* schema_cache::fresh_entry(const std::string& service) const {
  const auto position = entries_.find(service);
  if (position == entries_.end()) return nullptr;
  const auto& cached = position->second;
  const bool is_fresh = cached.membership_version == node_.membership_version() &&
                        timer_.now() - cached.fetched_at < refresh_interval;
  return is_fresh ? &cached : nullptr;
}

service_ptr schema_cache::find_fresh(const std::string& service) const {
  const auto* const cached = fresh_entry(service);
  return cached != nullptr && !cached->schema->methods().empty() ? cached->schema : nullptr;
}

kj::Promise<service_result> schema_cache::find(const std::string& service, error_filter errors) {
  return find_any(service).then([this, service, errors](service_result found) -> kj::Promise<service_result> {
    if (is_exposed(found)) return found;
    if (!found && found.error().code != code::not_found) return service_result(errors.apply(found.error()));
    if (found)
      node_.log_hidden("a client asked for " + service +
                       ", which has no exposed methods; to expose them, mark them with $Troupe.expose(true) "
                       "or add '" +
                       service + ".*' to gateway.expose");
    return find_all().then([service](const std::vector<service_ptr>& exposed) {
      return service_result(unknown_service_error(service, exposed));
    });
  });
}

void schema_cache::log_hidden(const reflection::method_view* method) const {
  if (method == nullptr) return;
  const auto name = method->info.service + "." + method->info.name;
  node_.log_hidden("a client asked for " + name + ", which is not exposed" +
                   (method->expose.has_value()
                        ? ", because $Troupe.expose(false) applies to it"
                        : "; to expose it, mark it with $Troupe.expose(true) or add it to gateway.expose"));
}

kj::Promise<service_result> schema_cache::find_any(const std::string& service) {
  if (const auto* const cached = fresh_entry(service)) return service_result(cached->schema);
  const auto position = entries_.find(service);
  if (position == entries_.end()) return fetch(service);
  auto& cached = position->second;
  auto refreshed = fetch(service).ignoreResult().fork();
  refreshes_.add(refreshed.addBranch());
  cached.fetched_at = timer_.now();
  if (cached.membership_version == node_.membership_version()) return service_result(cached.schema);
  cached.membership_version = node_.membership_version();
  return refreshed.addBranch().exclusiveJoin(timer_.afterDelay(refresh_timeout)).then([&cached] {
    return service_result(cached.schema);
  });
}

kj::Promise<service_result> schema_cache::fetch(const std::string& service) {
  return from_callback<interface_result>(
             [&](auto on_done) { node_.find_interface(service, std::move(on_done)); })
      .then([this, service, version = node_.membership_version()](
                const std::shared_ptr<interface_result>& found) -> kj::Promise<service_result> {
        if (*found) {
          const auto schema = std::make_shared<const exposed_service>(**found, config_.expose);
          entries_.insert_or_assign(service, entry{schema, timer_.now(), version});
          return service_result(schema);
        }
        if (found->error().code == code::not_found && timer_.now() - started_at_ < startup_grace_period)
          return timer_.afterDelay(retry_delay).then([this, service] { return fetch(service); });
        return service_result(found->error());
      });
}

kj::Promise<std::vector<std::string>> schema_cache::live_names() {
  using name_list = std::vector<std::string>;
  return from_callback<name_list>([&](auto on_done) { node_.list_services(std::move(on_done)); })
      .then([](const std::shared_ptr<name_list>& services) { return std::move(*services); });
}

kj::Promise<bool> schema_cache::is_live(const std::string& service) {
  return live_names().then([service](const std::vector<std::string>& names) {
    return std::binary_search(names.begin(), names.end(), service);
  });
}

kj::Promise<bool> schema_cache::is_live_and_exposed(const std::string& service) {
  return is_live(service).then([this, service](bool has_replica) -> kj::Promise<bool> {
    if (!has_replica) return false;
    return find_any(service).then([](const service_result& found) { return is_exposed(found); });
  });
}

kj::Promise<std::vector<service_ptr>> schema_cache::find_all() {
  return live_names().then([this](const std::vector<std::string>& names) {
    auto lookups = kj::heapArrayBuilder<kj::Promise<service_result>>(names.size());
    for (const auto& name : names) lookups.add(find_any(name));
    return kj::joinPromises(lookups.finish()).then([](const kj::Array<service_result>& outcomes) {
      std::vector<service_ptr> schemas;
      for (const auto& outcome : outcomes)
        if (is_exposed(outcome)) schemas.push_back(*outcome);
      return schemas;
    });
  });
}

}  // namespace troupe::gateway
