#include "gateway/schema_cache.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include <troupe/admin.troupe.hpp>
#include <troupe/combinators.hpp>
#include <troupe/timer.hpp>

#include "actors/clock.hpp"
#include "base/admin_services.hpp"
#include "base/did_you_mean.hpp"
#include "base/strings.hpp"
#include "membership/swim/precedence.hpp"
#include "monitoring/health_endpoints.hpp"

namespace troupe::gateway {

namespace {

constexpr duration describe_timeout = 1s;
constexpr duration describe_retry_delay = 250ms;
/// Without an earlier schema to fall back on, calls wait until an attempt fails after this time.
constexpr duration first_fetch_period = 3s;
/// A node that is joining may not know all services yet. For this long after startup, a lookup that finds no
/// replica is retried.
constexpr duration startup_grace_period = 2s;
constexpr duration retry_delay = 50ms;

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

task<result<interface_ptr>> fetch_schema(client<admin::Admin> admin, std::string service,
                                         std::uint64_t digest, node_id replica) {
  const auto reply = co_await admin.describe(service).to_node(replica).timeout(describe_timeout).result();
  if (!reply || reply->getDigest() != digest)
    co_return error{code::unavailable, "cannot fetch the schema of " + service + " from its replicas: " +
                                           (reply ? "it has just changed" : reply.error().message)};
  auto view = reflection::interface_view::load(service, reply->getInterfaceId(), reply->getNodes());
  if (!view) co_return view.error();
  co_return std::make_shared<const reflection::interface_view>(*std::move(view));
}

result<interface_ptr> union_of(const std::vector<interface_ptr>& versions) {
  if (versions.size() == 1) return versions.front();
  std::vector<const reflection::interface_view*> views;
  for (const auto& view : versions) views.push_back(view.get());
  auto merged = reflection::interface_view::merge(views, [](const auto& view) {
    return view.methods().empty() || view.methods().front().proto_name.empty() ||
           protobuf::service_mapping::create(view.service(), view.methods());
  });
  if (!merged) return merged.error();
  return std::make_shared<const reflection::interface_view>(*std::move(merged));
}

}  // namespace

service_ptr schema_cache::find_fresh(const std::string& service) const {
  const std::lock_guard lock(mutex_);
  const auto cached = entries_.find(service);
  if (cached == entries_.end() || cached->second.generation != current_generation()) return nullptr;
  return cached->second.schema->methods().empty() ? nullptr : cached->second.schema;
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
  for (const auto generation = current_generation();;) {
    const auto pending = start_refresh(service);
    co_await pending->finished.wait();
    if (pending->generation >= generation) co_return *pending->outcome;
  }
}

std::shared_ptr<schema_cache::pending_refresh> schema_cache::start_refresh(const std::string& service) {
  const std::lock_guard lock(mutex_);
  if (const auto found = refreshes_.find(service); found != refreshes_.end()) return found->second;
  auto pending = std::make_shared<pending_refresh>();
  if (const auto cached = entries_.find(service);
      cached != entries_.end() && cached->second.generation == current_generation()) {
    pending->outcome = cached->second.schema;
    pending->generation = cached->second.generation;
    pending->finished.set();
    return pending;
  }
  tasks_.queue()->post([this, service, pending] { tasks_.spawn(refresh(service, pending)); });
  return refreshes_[service] = pending;
}

task<> schema_cache::refresh(std::string service, std::shared_ptr<pending_refresh> pending) {
  pending->generation = current_generation();
  auto replicas = co_await find_replicas(service);
  while (!replicas && !versions_.contains(service) && runtime::now() - started_at_ < startup_grace_period) {
    co_await sleep(retry_delay);
    replicas = co_await find_replicas(service);
  }
  if (replicas) {
    if (versions_.empty()) tasks_.spawn(watch_membership());
    auto& known = versions_[service].by_digest;
    const auto must_fetch = [](const std::shared_ptr<version>& target) {
      return !target ||
             (!target->is_fetching && !target->schema && target->schema.error().code == code::unavailable);
    };
    for (const auto& [digest, nodes] : *replicas)
      if (auto& target = known[digest]; must_fetch(target))
        tasks_.spawn(fetch(service, digest, target = std::make_shared<version>()));
    for (const auto& announced : *replicas) co_await known[announced.first]->was_tried.wait();
    // A version whose last replica has gone in the meantime must not fail the calls to the other versions.
    const auto has_gone = [&](const auto& announced) { return must_fetch(known[announced.first]); };
    if (std::ranges::any_of(*replicas, has_gone)) co_return tasks_.spawn(refresh(service, pending));
    pending->outcome = merge_versions(service, *replicas);
  } else {
    pending->outcome = replicas.error();
    if (versions_.contains(service)) node_.disagreements.set({service, "schemas"}, "", *node_.shared->log);
  }
  const std::lock_guard lock(mutex_);
  if (!*pending->outcome && entries_.contains(service)) pending->outcome = entries_[service].schema;
  if (*pending->outcome) entries_[service] = {**pending->outcome, pending->generation};
  refreshes_.erase(service);
  pending->finished.set();
}

task<result<schema_cache::replicas_by_digest>> schema_cache::find_replicas(std::string service) {
  const auto report = co_await http::inspect_membership(node_);
  replicas_by_digest replicas;
  std::set<std::uint64_t> serving;
  error absence{code::not_found, "unknown service '" + service + "'"};
  for (const auto& member : report.members)
    for (const auto& hosted : member.registration.services) {
      if (hosted.name != service) continue;
      const std::lock_guard lock(mutex_);
      announced_.insert(service);
      if (membership::is_live(member.state)) {
        auto& nodes = replicas[hosted.schema_digest];
        const bool is_healthy = member.state == member_state::alive && member.mode != member_mode::draining;
        nodes.insert(is_healthy ? nodes.begin() : nodes.end(), member.id.node);
        if (member.mode != member_mode::draining) serving.insert(hosted.schema_digest);
      } else {
        absence = {code::unavailable, "no live node serves '" + service + "': node " + member.name + " is " +
                                          std::string(to_string(member.state))};
      }
    }
  // A draining replica soon rejects all calls, even the one for its schema, so no call must wait for that.
  if (!serving.empty())
    std::erase_if(replicas, [&](const auto& announced) {
      return !serving.contains(announced.first) && !has_fetched(service, announced.first);
    });
  if (!replicas.empty()) co_return replicas;
  if (report.joined) co_return absence;
  co_return error{code::unavailable, "cannot look up the service '" + service +
                                         "', because this node has not joined its cluster yet"};
}

bool schema_cache::has_fetched(const std::string& service, std::uint64_t digest) const {
  const auto known = versions_.find(service);
  return known != versions_.end() && known->second.by_digest.contains(digest) &&
         known->second.by_digest.at(digest)->schema;
}

task<> schema_cache::fetch(std::string service, std::uint64_t digest, std::shared_ptr<version> target) {
  constexpr std::size_t max_awaited_attempts = 3;
  const auto awaited_until = runtime::now() + first_fetch_period;
  for (std::size_t attempt = 0;; ++attempt) {
    const auto replicas = co_await find_replicas(service);
    if (!replicas || !replicas->contains(digest)) break;
    const auto& nodes = replicas->at(digest);
    target->schema = co_await fetch_schema(client<admin::Admin>(node_.port), service, digest,
                                           nodes[attempt % nodes.size()]);
    if (target->schema || target->schema.error().code != code::unavailable) break;
    if (attempt + 1 < std::min(nodes.size(), max_awaited_attempts)) continue;
    if (versions_[service].merged || runtime::now() >= awaited_until) target->was_tried.set();
    co_await sleep(describe_retry_delay);
  }
  ++fetch_count_;
  target->is_fetching = false;
  target->was_tried.set();
}

service_result schema_cache::merge_versions(const std::string& service, const replicas_by_digest& replicas) {
  auto& known = versions_[service];
  std::optional<error> failure;
  for (const auto& [digest, nodes] : replicas)
    if (const auto& schema = known.by_digest[digest]->schema; !schema) failure = schema.error();
  // An unknown version may hide any method, so nothing that was hidden is exposed until it is known.
  if (!failure)
    std::erase_if(known.by_digest, [&](const auto& old) { return !replicas.contains(old.first); });
  std::vector<interface_ptr> schemas;
  for (const auto& [digest, fetched] : known.by_digest)
    if (fetched->schema) schemas.push_back(*fetched->schema);
  if ((known.merged || !failure) && schemas != known.merged_versions) {
    if (const auto merged = union_of(schemas)) {
      known.merged = std::make_shared<const exposed_service>(*merged, config_.expose, config_.is_outbound);
      known.merged_versions = std::move(schemas);
    } else {
      failure = merged.error();
    }
  }
  const auto conflicts = failure ? "one version is unknown; repair or stop its replicas: " + failure->message
                                 : known.merged->full_schema().conflicts();
  node_.disagreements.set({service, "schemas"}, conflicts, *node_.shared->log);
  if (!known.merged) return *failure;
  return known.merged;
}

task<> schema_cache::watch_membership() {
  while (true) {
    co_await sleep(1s);
    for (const auto& known : versions_) start_refresh(known.first);
  }
}

bool schema_cache::lacks_schema_of(const std::string& service) const {
  const std::lock_guard lock(mutex_);
  return announced_.contains(service) && !entries_.contains(service);
}

task<bool> schema_cache::is_exposed(std::string service) {
  const auto found = co_await find_any(std::move(service));
  co_return has_exposed_methods(found);
}

task<std::vector<service_ptr>> schema_cache::find_all() {
  const auto report = co_await http::inspect_membership(node_);
  std::vector<task<service_result>> lookups;
  for (const auto& name : monitoring::live_service_names(report.members)) lookups.push_back(find_any(name));
  const auto outcomes = co_await when_all(std::move(lookups));
  std::vector<service_ptr> schemas;
  for (const auto& outcome : outcomes)
    if (has_exposed_methods(outcome)) schemas.push_back(*outcome);
  co_return schemas;
}

}  // namespace troupe::gateway
