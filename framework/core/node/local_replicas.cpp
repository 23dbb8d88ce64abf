#include "node/local_replicas.hpp"

#include <algorithm>
#include <utility>

#include <fmt/ranges.h>

#include <troupe/timer.hpp>

#include "base/admin_services.hpp"
#include "node/config/missing_component.hpp"
#include "node/config/options.hpp"
#include "runtime/blocking.hpp"
#include "runtime/clock.hpp"
#include "wire/message_converter.hpp"
#include "wire/schema_nodes.hpp"
#include "wire/schemas/misreads.hpp"

namespace troupe {

namespace {

std::vector<server::request_format> request_formats_of(const interface_descriptor& interface) {
  std::vector<server::request_format> formats;
  for (const auto& method : interface.methods)
    formats.push_back({interface.loaded != nullptr ? interface.loaded->cost_function_of(method) : method.cost,
                       method.layout});
  return formats;
}

/// Describes the first misread in a method that both this replica and one with `digest` implement. A retired
/// method may thus lose its parameters. Returns an empty string if there is none.
std::string first_that_matters(const std::vector<reflection::misread>& misreads,
                               const method_set& own_methods,
                               const std::vector<versions::service_version>& ordered, std::uint64_t digest) {
  for (const auto& found : misreads) {
    const auto implements = [&](const versions::service_version& version) {
      return version.id.schema_digest == digest &&
             std::ranges::any_of(version.replicas,
                                 [&](const auto& other) { return !other.methods.lacks(*found.method_key); });
    };
    if (!found.method_key ||
        (!own_methods.lacks(*found.method_key) && std::ranges::any_of(ordered, implements)))
      return found.description;
  }
  return "";
}

std::string policy_of(const std::string& service, const policy_manager::texts_by_service& policy_files) {
  const auto found = policy_files.find(service);
  return found != policy_files.end() ? found->second : "";
}

}  // namespace

// --- Hosting -------------------------------------------------------------------------------------------

result<local_replicas::record> local_replicas::make_record(const std::string& service,
                                                           const interface_descriptor& interface,
                                                           std::uint32_t weight) const {
  const auto is_imported = [](const auto& method) { return !method.layout.empty(); };
  if (wire::make_message_converter == nullptr && std::ranges::any_of(interface.methods, is_imported))
    return error{code::unimplemented,
                 missing_component_message("the imported service " + service, "proto_layout")};
  auto rules = authorization_.authorizer_for(service, interface);
  if (!rules) return rules.error();
  membership::service_entry entry{service, interface.id, weight, interface.implemented()};
  // Each node's admin services are its own, and not replicas of one service.
  if (!is_admin_service(service)) {
    entry.access_rules = rules->announcement();
    if (interface.loaded != nullptr || interface.schema != nullptr)
      entry.schema_digest = reflection::schema_digest(schema_of(interface));
  }
  auto entries = hosted_services();
  std::erase_if(entries, [&](const auto& other) { return other.name == service; });
  entries.push_back(entry);
  if (const auto status = check_registration_size(std::move(entries), policy_files_); !status)
    return error{status.error().code, "cannot host " + service + ": " + status.error().message};
  return record{.interface = &interface,
                .entry = std::move(entry),
                .own_rules = *std::move(rules),
                .methods = {.name = service, .formats = request_formats_of(interface)}};
}

result<void> local_replicas::add(const interface_descriptor& interface, server::service_spec& spec) {
  const std::lock_guard lock(mutex_);
  if (records_.contains(spec.name)) return server::duplicate_service_error(spec.name);
  auto created = make_record(spec.name, interface, spec.config.weight);
  if (!created) return created.error();
  auto& replica = records_.emplace(spec.name, *std::move(created)).first->second;
  replica.listener = std::make_shared<const replica_table::listener>(
      std::bind_front(&local_replicas::refresh, this, spec.name));
  node_.replicas.watch(spec.name, replica.listener);
  follow_versions(replica);
  spec.authorizer = replica.methods.authorizer;
  spec.formats = replica.methods.formats;
  spec.methods_version = replica.methods.methods_version;
  spec.is_withheld = replica.methods.is_withheld;
  return {};
}

void local_replicas::announce(const std::string& service) {
  const std::lock_guard lock(mutex_);
  auto& replica = records_.at(service);
  replica.has_started = true;
  node_.server().set_methods(replica.methods);  // They may have changed while the service started.
  update(replica);
}

void local_replicas::remove(const std::string& service) {
  const std::lock_guard lock(mutex_);
  records_.erase(service);
  node_.health.set_schema_status(service, {});
}

result<void> local_replicas::replace_interface(const std::string& service,
                                               const interface_descriptor* interface) {
  std::unique_lock lock(mutex_);
  auto& replica = records_.at(service);
  if (interface == replica.interface) return {};
  auto replacement = interface != nullptr
                         ? make_record(service, *interface, replica.entry.weight)
                         : record{.entry = {.name = service, .weight = replica.entry.weight}};
  if (!replacement) return replacement.error();
  replacement->has_started = true;
  replacement->listener = replica.listener;
  replica = *std::move(replacement);
  follow_versions(replica);
  return runtime::block_on_callback<result<void>>([&](auto respond) {
    if (interface != nullptr)
      node_.server().set_methods(replica.methods, [respond] { respond({}); });
    else
      respond({});
    publish();
    lock.unlock();
  });
}

void local_replicas::refresh(const std::string& service) {
  const std::lock_guard lock(mutex_);
  if (const auto found = records_.find(service); found != records_.end()) update(found->second);
}

void local_replicas::on_joined() {
  const std::lock_guard lock(mutex_);
  has_joined_ = true;
  update_all();
}

result<void> local_replicas::set_policy_files(const policy_manager::texts_by_service& texts) {
  const std::lock_guard lock(mutex_);
  if (auto status = check_registration_size(hosted_services(), texts); !status) return status;
  policy_files_ = texts;
  update_all();  // The policy file is part of a replica's version.
  return {};
}

// --- Other versions ------------------------------------------------------------------------------------

void local_replicas::update(record& replica) {
  if (follow_versions(replica)) node_.server().set_methods(replica.methods);
  publish();
}

void local_replicas::update_all() {
  // No service may be announced as ready before its own gate has been checked.
  for (auto& [name, replica] : records_)
    if (follow_versions(replica)) node_.server().set_methods(replica.methods);
  publish();
}

bool local_replicas::follow_versions(record& replica) {
  auto& entry = replica.entry;
  const auto ordered = node_.replicas.versions_of(entry.name);
  const bool is_open = apply_gate(replica, ordered);
  const auto methods_version = add_older_rules(replica, ordered);
  if (replica.interface == nullptr) return false;
  entry.serving_since = versions::next_serving_since(ordered, node_.shared->name, version_of(replica),
                                                     entry.serving_since, runtime::wall_micros());
  const bool has_changed =
      replica.methods.methods_version != methods_version || replica.methods.is_withheld == is_open;
  replica.methods.methods_version = methods_version;
  replica.methods.is_withheld = !is_open;
  return has_changed;
}

bool local_replicas::apply_gate(record& replica, const ordered_versions& ordered) {
  const auto& service = replica.entry.name;
  for (const auto digest : replica.gate.update(ordered, runtime::now()))
    node_.run_task(
        "the comparison of the schemas of " + service,
        [this, service, own = replica.interface, digest](context&) {
          return fetch_schema(node_, service, digest,
                              std::bind_front(&local_replicas::compare_schema, this, service, own, digest));
        },
        never);
  // Virtual actors have no canaries, and take shards as soon as they have confirmed their store.
  const bool has_store = node_.health.get(service).has_store;
  const bool is_canary = !has_store && node_.replicas.is_canary(service, node_.options.version_label);
  const auto verdict = replica.gate.decide(ordered, is_canary, runtime::now());
  if (std::exchange(replica.verdict_expires_at, verdict.expires_at) != verdict.expires_at &&
      verdict.expires_at != never)
    node_.run_task(
        "the end of the refusal of " + service,
        [this, service, time = verdict.expires_at](context&) { return refresh_at(service, time); }, never);
  const auto previous = node_.health.set_schema_status(service, {verdict.state, verdict.reason});
  auto& log = *node_.shared->log;
  if (verdict.state == ready_state::refused && previous != ready_state::refused)
    log.error("service {} is refused: {}", service, verdict.reason);
  if (verdict.state == ready_state::ready && previous == ready_state::refused)
    log.info("service {} is no longer refused, because the conflicting version has stopped serving", service);
  const bool is_open = verdict.state == ready_state::ready;
  if (is_open && has_joined_ && replica.has_started &&
      (has_store || node_.health.get(service).status.state == ready_state::ready))
    replica.gate.admit();
  node_.disagreements.set({service, "versions"}, verdict.warning, log);
  return is_open;
}

task<> local_replicas::refresh_at(std::string service, time_point time) {
  while (runtime::now() < time) co_await sleep(time - runtime::now());
  if (!node_.stopped()) refresh(service);
}

bool local_replicas::compare_schema(const std::string& service, const interface_descriptor* own,
                                    std::uint64_t digest, const result<fetched_schema>& other) {
  const auto misreads = other ? reflection::find_misreads(other->interface, schema_of(*own))
                              : std::vector<reflection::misread>();
  const std::lock_guard lock(mutex_);
  const auto found = records_.find(service);
  if (found == records_.end() || found->second.interface != own || node_.stopped()) return false;
  auto& replica = found->second;
  if (other)
    replica.gate.on_compared(digest, first_that_matters(misreads, replica.entry.methods,
                                                        node_.replicas.versions_of(service), digest));
  else
    replica.gate.on_fetch_failed(digest, other.error().message, runtime::now());
  update(replica);
  return replica.gate.awaits(digest);
}

std::uint64_t local_replicas::add_older_rules(record& replica, const ordered_versions& ordered) {
  auto& rules = replica.methods.authorizer = replica.own_rules;
  auto hash = mix(reinterpret_cast<std::uintptr_t>(replica.interface));
  std::string report;
  for (const auto& older : versions::older_versions(ordered, version_of(replica))) {
    const auto methods = rules.add_rules_of_replica(older.id.access_rules);
    if (methods.empty()) continue;
    hash = hash_of(older.id.access_rules, hash);
    report = fmt::format(
        "this node also enforces the rules of an older version for as long as that serves, "
        "which affects {}",
        fmt::join(methods, ", "));
  }
  node_.disagreements.set({replica.entry.name, "access rules"}, report, *node_.shared->log);
  return hash;
}

// --- Announcements -------------------------------------------------------------------------------------

versions::version_id local_replicas::version_of(const record& replica) const {
  const auto& entry = replica.entry;
  return {entry.schema_digest, entry.access_rules, policy_of(entry.name, policy_files_),
          node_.options.version_label};
}

std::vector<membership::service_entry> local_replicas::hosted_services() const {
  std::vector<membership::service_entry> entries;
  for (const auto& [name, replica] : records_)
    if (replica.interface != nullptr) entries.push_back(replica.entry);
  return entries;
}

std::vector<membership::service_entry> local_replicas::advertised_services() const {
  std::vector<membership::service_entry> entries;
  for (const auto& [name, replica] : records_) {
    if (replica.interface == nullptr || !replica.has_started) continue;
    const auto health = node_.health.get(name);
    auto& entry = entries.emplace_back(replica.entry);
    entry.config = policy_of(name, policy_files_);
    entry.stuck = health.stuck;
    entry.readiness = has_joined_ || is_admin_service(name) ? health.status.state : ready_state::starting;
  }
  return entries;
}

result<void> local_replicas::check_registration_size(
    std::vector<membership::service_entry> services,
    const policy_manager::texts_by_service& policy_files) const {
  for (auto& entry : services) entry.config = policy_of(entry.name, policy_files);
  const membership::registration registration{1, node_.options.zone, std::move(services),
                                              node_.options.version_label};
  const auto max_bytes = effective_membership_options(node_.options).max_registration_bytes;
  const auto bytes = membership::size_bound(registration);
  if (bytes <= max_bytes && registration.services.size() <= membership::max_services) return {};
  return error{
      code::resource_exhausted,
      "too many services on this node: " + std::to_string(registration.services.size()) +
          " services with their access rules and policies need a registration of " + std::to_string(bytes) +
          " bytes, but the limits are " + std::to_string(max_bytes) + " bytes and " +
          std::to_string(membership::max_services) +
          " services; host fewer, use patterns in the rules, or move large policies from the policy file "
          "to 'troupe policy apply'"};
}

void local_replicas::publish() {
  auto entries = advertised_services();
  if (std::exchange(published_, entries) != entries) node_.gossip().publish(std::move(entries));
}

// --- Queries -------------------------------------------------------------------------------------------

const interface_descriptor* local_replicas::interface_of(std::string_view service) const {
  const std::lock_guard lock(mutex_);
  const auto found = records_.find(service);
  return found == records_.end() ? nullptr : found->second.interface;
}

std::map<std::string, const interface_descriptor*> local_replicas::interfaces() const {
  const std::lock_guard lock(mutex_);
  std::map<std::string, const interface_descriptor*> advertised;
  for (const auto& [name, replica] : records_)
    if (replica.interface != nullptr) advertised.emplace(name, replica.interface);
  return advertised;
}

bool local_replicas::has_joined() const {
  const std::lock_guard lock(mutex_);
  return has_joined_;
}

bool local_replicas::may_serve(const std::string& service) const {
  const std::lock_guard lock(mutex_);
  const auto found = records_.find(service);
  return has_joined_ && found != records_.end() && !found->second.methods.is_withheld;
}

access_explanation local_replicas::explain_access(std::string_view principal, const end_user* user,
                                                  const std::string& service,
                                                  const method_descriptor& method) const {
  const std::lock_guard lock(mutex_);
  const auto replica = records_.find(service);
  const auto* const found = replica != records_.end()
                                ? replica->second.methods.authorizer.find(method.interface_id, method.ordinal)
                                : nullptr;
  if (found == nullptr) return {false, "this node no longer has the method"};
  return authorization_.explain(principal, user, service, found->policy);
}

}  // namespace troupe
