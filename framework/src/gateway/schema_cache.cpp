#include "gateway/schema_cache.hpp"

#include <utility>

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

}  // namespace

interface_ptr schema_cache::find_fresh(const std::string& service) const {
  const auto position = entries_.find(service);
  if (position == entries_.end()) return nullptr;
  const auto& [schema, fetched_at, version] = position->second;
  return version == node_.membership_version() && timer_.now() - fetched_at < refresh_interval ? schema
                                                                                               : nullptr;
}

kj::Promise<interface_result> schema_cache::find(const std::string& service) {
  if (auto schema = find_fresh(service)) return interface_result(std::move(schema));
  const auto position = entries_.find(service);
  if (position == entries_.end()) return fetch(service);
  auto& cached = position->second;
  auto refreshed = fetch(service).ignoreResult().fork();
  refreshes_.add(refreshed.addBranch());
  cached.fetched_at = timer_.now();
  if (cached.membership_version == node_.membership_version()) return interface_result(cached.schema);
  cached.membership_version = node_.membership_version();
  return refreshed.addBranch().exclusiveJoin(timer_.afterDelay(refresh_timeout)).then([&cached] {
    return interface_result(cached.schema);
  });
}

kj::Promise<interface_result> schema_cache::fetch(const std::string& service) {
  return from_callback<interface_result>(
             [&](auto on_done) { node_.find_interface(service, std::move(on_done)); })
      .then([this, service, version = node_.membership_version()](
                const std::shared_ptr<interface_result>& found) -> kj::Promise<interface_result> {
        if (*found)
          entries_.insert_or_assign(service, entry{**found, timer_.now(), version});
        else if (found->error().code == code::not_found && timer_.now() - started_at_ < startup_grace_period)
          return timer_.afterDelay(retry_delay).then([this, service] { return fetch(service); });
        return *found;
      });
}

kj::Promise<std::vector<std::string>> schema_cache::service_names() {
  using name_list = std::vector<std::string>;
  return from_callback<name_list>([&](auto on_done) { node_.list_services(std::move(on_done)); })
      .then([](const std::shared_ptr<name_list>& services) { return std::move(*services); });
}

kj::Promise<std::vector<interface_ptr>> schema_cache::find_all() {
  return service_names().then([this](const std::vector<std::string>& names) {
    auto lookups = kj::heapArrayBuilder<kj::Promise<interface_result>>(names.size());
    for (const auto& name : names) lookups.add(find(name));
    return kj::joinPromises(lookups.finish()).then([](const kj::Array<interface_result>& outcomes) {
      std::vector<interface_ptr> schemas;
      for (const auto& outcome : outcomes)
        if (outcome) schemas.push_back(*outcome);
      return schemas;
    });
  });
}

}  // namespace troupe::gateway
