// `troupe idl check` detects breaking schema changes. It compares schema files with older files, with a git
// revision, or with the schemas of a running cluster.
#include <algorithm>
#include <array>
#include <cstdio>
#include <filesystem>
#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include <troupe/reflection/interface_view.hpp>

#include "commands.hpp"
#include "connection.hpp"
#include "fan_out.hpp"
#include "idl_check/changes.hpp"
#include "idl_check/git_revision.hpp"
#include "output.hpp"
#include "wire/annotations.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

struct detected_change : idl_check::change {
  std::vector<std::string> nodes;  // The nodes that run the old schema. Empty when comparing files.

  std::string kind() const {
    return std::array{"wire", "behaviour", "protobuf", "source", "nothing"}[static_cast<std::size_t>(breaks)];
  }
  std::vector<std::string> affected_parties() const {
    std::vector<std::string> names;
    if (affects & idl_check::old_callers) names.emplace_back("old callers");
    if (affects & idl_check::new_callers) names.emplace_back("new callers");
    if (affects & idl_check::stored_data) names.emplace_back("stored data");
    if (breaks == idl_check::breaks::protobuf) names.emplace_back("gRPC clients");
    if (breaks == idl_check::breaks::source) names.emplace_back("code");
    return names;
  }
};

std::vector<std::filesystem::path> schema_paths(const std::vector<std::string>& names) {
  return {names.begin(), names.end()};
}

std::vector<detected_change> compare_with_files(const idl_check_options& options,
                                                const idl_check::release& after) {
  constexpr std::string_view git_prefix = "git:";
  const idl::schema_source source{schema_paths(options.import_dirs)};
  const auto before =
      value_or_throw(options.against.size() == 1 && options.against[0].starts_with(git_prefix)
                         ? idl_check::read_release_at(options.against[0].substr(git_prefix.size()),
                                                      schema_paths(options.files), source)
                         : idl_check::read_release(schema_paths(options.against), source),
                     exit_usage);
  std::vector<detected_change> changes;
  for (auto& change : value_or_throw(changes_between(before, after))) changes.push_back({std::move(change)});
  return changes;
}

/// Loads the schema that a replica returned, and names it after the service name declared in that schema. The
/// replica may host the service under an alias (`hosted_name`), which would not match the name in the schema
/// files that it is compared with.
reflection::interface_view load_under_declared_name(const std::string& hosted_name,
                                                    admin::Admin::DescribeResults::Reader description) {
  const auto view = value_or_throw(
      reflection::interface_view::load(hosted_name, description.getInterfaceId(), description.getNodes()));
  const auto name =
      wire::text_annotation(view.schema().getProto().getAnnotations(), wire::service_annotation.id);
  return value_or_throw(
      reflection::interface_view::load(std::string(name.value_or(hosted_name)), view.schema()));
}

/// Compares the new schema in `release`, which must hold exactly one service, with the schema that each
/// replica of that service runs. Replicas may run different versions, so `changes` receives each difference
/// once, with the nodes that it applies to. Returns false if the service has no replica.
bool compare_with_replicas(const connection& cluster, const idl_check::release& release,
                           std::vector<detected_change>& changes) {
  const auto& after = release.services.front();
  const auto hosted_name_on = [&](const membership::member& member) {
    std::string name;
    for (const auto& offered : member.registration.services) {
      if (offered.name == after.service()) return offered.name;
      if (offered.interface_id == after.schema().getProto().getId()) name = offered.name;
    }
    return name;
  };
  auto replicas = cluster.live_members();
  std::erase_if(replicas, [&](const auto& member) {
    // A refused release must not keep this check from passing for its rollback.
    const auto& offered = member.registration.services;
    const auto entry = std::ranges::find(offered, hosted_name_on(member), &membership::service_entry::name);
    return entry == offered.end() || entry->readiness == ready_state::refused;
  });
  const auto responses = fan_out(replicas, [&](const auto& member) {
    return cluster.admin().describe(hosted_name_on(member)).to_node(member.id.node);
  });
  for (std::size_t i = 0; i < replicas.size(); ++i) {
    if (!responses[i])
      throw command_error(exit_failed,
                          replicas[i].name + " did not return its schema: " + responses[i].error().message);
    idl_check::release before;
    before.services.push_back(load_under_declared_name(hosted_name_on(replicas[i]), *responses[i]));
    for (const auto& change : value_or_throw(changes_between(before, release))) {
      auto existing = std::find(changes.begin(), changes.end(), change);
      if (existing == changes.end()) existing = changes.insert(existing, {change});
      if (std::count(existing->nodes.begin(), existing->nodes.end(), replicas[i].name) == 0)
        existing->nodes.push_back(replicas[i].name);
    }
  }
  return !replicas.empty();
}

/// Returns the schemas in all actor stores of the cluster.
std::multimap<std::string, reflection::schema_history> fetch_stored_schemas(const connection& cluster) {
  // One replica of each service that may have actors. One that is not ready may have the wrong store.
  std::map<std::string, node_id> replicas;
  for (const auto& member : cluster.live_members()) {
    const auto& services = member.registration.services;
    if (std::ranges::count(services, actor_admin_service_name, &membership::service_entry::name) == 0)
      continue;
    for (const auto& offered : services)
      if (offered.readiness == ready_state::ready || !replicas.contains(offered.name))
        replicas[offered.name] = member.id.node;
  }
  std::set<std::pair<std::string, std::string>> rows;  // without the repeats from services that share a store
  for (const auto& [service, node] : replicas) {
    auto reply = cluster.actor_admin().storedSchemas(service).to_node(node).result().wait();
    if (!reply && reply.error().code == code::not_found) continue;  // an ordinary service
    reply = response_or_throw(std::move(reply));
    for (const auto schema : reply->getSchemas())
      rows.emplace(wire::text_of(schema.getName()), wire::bytes_of(schema.getHistory()));
  }
  std::multimap<std::string, reflection::schema_history> histories;
  for (const auto& [name, bytes] : rows)
    histories.emplace(name, value_or_throw(reflection::schema_history::parse(bytes)));
  return histories;
}

std::vector<detected_change> compare_with_stores(const connection& cluster, const idl_check::release& after) {
  const auto histories = fetch_stored_schemas(cluster);
  std::vector<std::uint64_t> interfaces;
  for (const auto& entry : after.actors) interfaces.push_back(entry.second.interface_id);
  std::vector<detected_change> changes;
  for (const auto& [name, history] : histories) {
    for (auto& change : idl_check::changes_to_store(name, history, after))
      changes.push_back({std::move(change)});
    for (const auto& [service, data] : after.actors)
      if (!histories.contains(service) && history.is_renamed_by(data.interface_id, data.file_id, interfaces))
        changes.push_back({idl_check::orphaned_actors(name)});
  }
  return changes;
}

/// Warns about what the check does not cover: running services that are not in the files, and dead nodes.
void warn_about_unchecked(const connection& cluster, const idl_check::release& after) {
  std::set<std::string> services, dead;
  for (const auto& member : cluster.members()) {
    if (member.state == membership::state::dead) dead.insert(member.name);
    if (member.state != membership::state::alive) continue;
    for (const auto& offered : member.registration.services)
      if (!is_admin_service(offered.name) &&
          std::none_of(after.services.begin(), after.services.end(), [&](const auto& service) {
            return service.service() == offered.name ||
                   service.schema().getProto().getId() == offered.interface_id;
          }))
        services.insert(offered.name);
  }
  for (const auto& [reason, names] :
       {std::pair{"running services that are not in these files", services}, {"dead nodes", dead}})
    if (!names.empty())
      std::fprintf(stderr, "troupe: skipped %s: %s\n", reason,
                   join_strings({names.begin(), names.end()}).c_str());
}

std::vector<detected_change> compare_with_cluster(const common_options& common, idl_check::release after) {
  const connection cluster(common);
  warn_about_unchecked(cluster, after);
  auto changes = compare_with_stores(cluster, after);
  bool any_running = !changes.empty();
  for (auto& interface : after.services) {
    idl_check::release release;
    const auto& service = release.services.emplace_back(std::move(interface));
    if (compare_with_replicas(cluster, release, changes))
      any_running = true;
    else
      changes.push_back({{.location = service.service(), .description = "is not running on any node"}});
  }
  if (!any_running)
    throw command_error(exit_not_found, "cluster " + cluster.cluster_name() +
                                            " runs none of the services in these files; see troupe services");
  std::stable_sort(changes.begin(), changes.end(),
                   [](const auto& a, const auto& b) { return a.breaks < b.breaks; });
  return changes;
}

}  // namespace

void check_idl(const common_options& common, idl_check_options options) {
  if (std::erase(options.against, "--running") > 0) options.running = true;  // Accept "--against --running".
  if (options.running != options.against.empty())
    throw command_error(exit_usage,
                        "idl check requires exactly one of --against FILE, --against git:REV or --running");
  auto after = value_or_throw(
      idl_check::read_release(schema_paths(options.files), {schema_paths(options.import_dirs)}), exit_usage);
  const auto changes =
      options.running ? compare_with_cluster(common, std::move(after)) : compare_with_files(options, after);
  json changes_json = json::array();
  table output({{"BREAKAGE"}, {"AFFECTED"}, {"LOCATION"}, {"DESCRIPTION"}});
  std::size_t breaking_count = 0;
  for (const auto& change : changes) {
    const bool is_allowed =
        change.breaks == idl_check::breaks::nothing ||
        std::any_of(options.allowed.begin(), options.allowed.end(), [&](const auto& exemption) {
          return exemption == change.kind() || exemption == change.location;
        });
    breaking_count += is_allowed ? 0 : 1;
    changes_json.push_back(json::object({{"breaks", change.kind()},
                                         {"affects", change.affected_parties()},
                                         {"location", change.location},
                                         {"description", change.description},
                                         {"nodes", change.nodes},
                                         {"passed", is_allowed}}));
    output.add_row({{change.kind(), is_allowed ? color::dim : color::red},
                    change.affected_parties().empty() ? "-" : join_strings(change.affected_parties()),
                    change.location,
                    change.description +
                        (change.nodes.empty() ? "" : " (compared with " + join_strings(change.nodes) + ")")});
  }
  if (common.format == format::json)
    print_json(json::object({{"changes", std::move(changes_json)}, {"breaking", breaking_count}}));
  else
    changes.empty() ? print_line("no changes found") : output.print();
  std::fflush(stdout);
  if (breaking_count > 0)
    throw command_error(exit_failed, "breaking changes found: " + std::to_string(breaking_count) +
                                         "; accept an intended change with --allow LOCATION");
}

}  // namespace troupe::command
