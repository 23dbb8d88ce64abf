#include "connection.hpp"

#include <algorithm>
#include <cstdio>

#include "local_cluster/readiness.hpp"
#include "local_clusters.hpp"
#include "node/admin/managed_node.hpp"
#include "node/keyring_loader.hpp"
#include "node/node_access.hpp"
#include "output.hpp"
#include "reflection/schema_resolver.hpp"
#include "runtime/blocking.hpp"

namespace troupe::command {

namespace {

bool is_live_member(const membership::member& member) {
  return member.state == membership::state::alive || member.state == membership::state::suspect;
}

/// Returns the keyring and certificate paths from the global options. A path that was not specified is taken
/// from the local cluster `local_state`, unless `local_state` is null.
local::observer_credentials credential_files(const common_options& common,
                                             const local::local_cluster* local_state) {
  return {
      common.keyring.empty() && local_state != nullptr ? local_state->keyring() : common.keyring,
      common.certificate.empty() && local_state != nullptr ? local_state->certificate() : common.certificate,
      common.certificate_key, common.certificate_authority, common.served_by};
}

}  // namespace

connection::connection(const common_options& common) : address_(common.address) {
  if (!address_.empty()) {
    if (const auto parts = split_host_port(address_); !parts)
      throw command_error(exit_usage, parts.error().message);
    const auto local_state = find_local_cluster_at(address_);
    const auto credentials = credential_files(common, local_state ? &*local_state : nullptr);
    keyring_ = credentials.keyring;
    observer_.emplace(
        value_or_throw(local::observe(common.cluster, {address_}, credentials), exit_not_found));
    cluster_name_ = observer_->cluster();
    return;
  }
  const auto local_state = open_local_cluster(common);
  cluster_name_ = local_state.name();
  for (const auto& node : local_state.nodes()) {
    if (node.state == local::process_state::exited) exited_nodes_.push_back(node.name);
    if (node.state == local::process_state::paused) paused_nodes_.push_back(node.name);
  }
  const auto addresses = local_state.addresses();
  if (addresses.empty())
    throw command_error(exit_not_found,
                        "cluster " + cluster_name_ +
                            " has no running nodes; check 'troupe ps' and run 'troupe restart NODE'");
  const auto credentials = credential_files(common, &local_state);
  keyring_ = credentials.keyring;
  observer_.emplace(value_or_throw(local::observe(cluster_name_, addresses, credentials)));
}

void connection::warn_if_insecure() const {
  if (!is_insecure()) return;
  // Loopback addresses are reachable only from this machine, so they need no warning.
  const auto all_members = members();
  const bool is_reachable = std::any_of(all_members.begin(), all_members.end(),
                                        [](const auto& member) { return !member.address.is_loopback(); });
  if (is_reachable)
    std::fprintf(stderr,
                 "troupe: cluster %s is insecure: anyone who can reach its nodes can read its data, call its "
                 "services and stop it\n",
                 cluster_name_.c_str());
}

bool connection::has_exited(const std::string& name) const {
  return std::find(exited_nodes_.begin(), exited_nodes_.end(), name) != exited_nodes_.end();
}

std::vector<membership::member> connection::members() const {
  auto sorted = node_access(*observer_).members();
  std::sort(sorted.begin(), sorted.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
  return sorted;
}

std::vector<membership::member> connection::live_members() const {
  auto live = members();
  std::erase_if(live,
                [this](const auto& member) { return !is_live_member(member) || has_exited(member.name); });
  const auto rank = [&](const membership::member& member) {
    if (!address_.empty() && to_string(member.address) == address_) return 0;
    if (std::find(paused_nodes_.begin(), paused_nodes_.end(), member.name) != paused_nodes_.end()) return 3;
    return member.state == membership::state::alive ? 1 : 2;
  };
  std::stable_sort(live.begin(), live.end(), [&](const auto& a, const auto& b) { return rank(a) < rank(b); });
  return live;
}

node_id connection::require_node(const std::string& name) const {
  std::vector<std::string> names;
  for (const auto& member : members()) {
    if (member.name == name && is_live_member(member)) return member.id.node;
    if (member.name == name)
      throw command_error(exit_not_found, "node " + name + " is " + std::string(to_string(member.state)) +
                                              "; see troupe members");
    if (is_live_member(member)) names.push_back(member.name);
  }
  throw command_error(exit_not_found, "cluster " + cluster_name_ + " has no node '" + name + "'" +
                                          format_alternatives(name, names));
}

membership::member connection::select_member(const std::string& node_name) const {
  const auto live = live_members();
  if (!node_name.empty()) {
    const auto id = require_node(node_name);
    for (const auto& member : live)
      if (member.id.node == id) return member;
    throw command_error(exit_not_found, node_name + " is no longer running; see troupe members");
  }
  if (live.empty()) throw command_error(exit_not_found, "no live members in cluster " + cluster_name_);
  return live.front();
}

std::vector<membership::member> connection::live_members(const std::string& node_name) const {
  return node_name.empty() ? live_members() : std::vector{select_member(node_name)};
}

bool connection::is_served(const std::string& service) const {
  for (const auto& member : live_members())
    for (const auto& hosted : member.registration.services)
      if (hosted.name == service) return true;
  return false;
}

std::vector<membership::member> connection::members_serving(const std::string& service) const {
  std::vector<membership::member> found;
  std::vector<std::string> service_names;
  for (auto& member : live_members())
    for (const auto& hosted : member.registration.services) {
      if (hosted.name == service) found.push_back(member);
      if (std::find(service_names.begin(), service_names.end(), hosted.name) == service_names.end())
        service_names.push_back(hosted.name);
    }
  const auto serving = serving_versions(service);
  std::ranges::stable_sort(found, {}, [&](const membership::member& member) {
    return std::ranges::find_if(serving,
                                [&](const auto& version) { return version.has_replica(member.name); });
  });
  if (!found.empty()) return found;
  std::sort(service_names.begin(), service_names.end());
  std::vector<std::string> dead;
  for (const auto& member : members())
    if (member.state == membership::state::dead || has_exited(member.name)) dead.push_back(member.name);
  throw command_error(exit_not_found, "no node in cluster " + cluster_name_ + " serves '" + service + "'" +
                                          (dead.empty() ? "" : "; dead nodes: " + join_strings(dead)) +
                                          format_alternatives(service, service_names));
}

const replica_table& connection::replicas() const { return node_access(*observer_).managed().replicas; }

std::vector<versions::service_version> connection::serving_versions(const std::string& service) const {
  return versions::best_versions(replicas().versions_of(service));
}

std::vector<membership::member> connection::actor_hosts(const std::string& service) const {
  auto hosts = members_serving(service);
  std::erase_if(hosts, [](const membership::member& host) {
    return std::ranges::count(host.registration.services, actor_admin_service_name,
                              &membership::service_entry::name) == 0;
  });
  if (hosts.empty()) throw command_error(exit_not_found, service + " is not a virtual actor service");
  return hosts;
}

connection::target connection::resolve_target(const std::string& name) const {
  const auto dot = name.find_last_of("./");
  if (!is_served(name) && dot != std::string::npos && is_served(name.substr(0, dot)))
    return {name.substr(0, dot), name.substr(dot + 1)};
  (void)members_serving(name);
  return {name, ""};
}

const reflection::interface_view& connection::describe(const std::string& service,
                                                       const std::string& node_name) const {
  const auto replicas = members_serving(service);
  if (!node_name.empty() &&
      std::ranges::count(replicas, select_member(node_name).name, &membership::member::name) == 0)
    throw command_error(exit_not_found, "node " + node_name + " does not serve " + service);
  if (is_admin_service(service)) {
    const auto& compiled = service == admin_service_name ? admin::AdminService::descriptor()
                                                         : admin::ActorAdminService::descriptor();
    auto schema = value_or_throw(reflection::interface_view::load(service, compiled.schema()));
    return *schemas_
                .emplace_back(nullptr, std::make_shared<const reflection::interface_view>(std::move(schema)))
                .second;
  }
  auto resolver = reflection::schema_resolver::create(node_access(*observer_).managed(), service,
                                                      {.node_name = node_name});
  auto schema = runtime::block_on_callback<reflection::schema_resolver::outcome>(
      [&](auto respond) { resolver->resolve(respond); });
  if (!schema) throw command_error(exit_failed, schema.error().message);
  if (const auto conflicts = resolver->conflicts(); !conflicts.empty())
    print_warning("the schemas of " + service + " differ: " + conflicts);
  return *schemas_.emplace_back(std::move(resolver), *std::move(schema)).second;
}

std::optional<security::credentials> connection::credentials() const {
  const auto& trust = node_access(*observer_).managed().options.trust;
  if (trust.certificate.empty()) return std::nullopt;
  return value_or_throw(security::read_credentials(certificate_files_of(trust)));
}

}  // namespace troupe::command
