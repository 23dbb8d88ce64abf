#include "policy_client.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "eventually.hpp"
#include "fan_out.hpp"
#include "output.hpp"
#include "policy_checks.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
using membership::policy_revision;

constexpr duration policy_spread_timeout = std::chrono::seconds(5);

auto request_revisions(const connection& cluster, const membership::member& member,
                       const std::string& service) {
  return cluster.admin().trafficPolicies(service).to_node(member.id.node).timeout(admin_call_timeout);
}

std::vector<policy_revision> read_revisions(capnp::List<admin::PolicyRevision>::Reader list) {
  std::vector<policy_revision> revisions;
  for (const auto revision : list)
    revisions.push_back({wire::text_of(revision.getService()), revision.getVersion(),
                         revision.getUnixMicros(), wire::text_of(revision.getAuthor()),
                         wire::text_of(revision.getText())});
  return revisions;
}

/// Returns true if a node whose newest revisions are `known` has all of `applied`, or later versions.
bool has_revisions(const std::vector<policy_revision>& known, const std::vector<policy_revision>& applied) {
  return std::ranges::all_of(applied, [&](const policy_revision& revision) {
    const auto newest = std::ranges::find(known, revision.service, &policy_revision::service);
    return newest != known.end() && (newest->version > revision.version ||
                                     (newest->version == revision.version && newest->text == revision.text));
  });
}

/// The names of the members that have some revisions, and of those that do not.
struct policy_spread {
  std::vector<std::string> updated, pending;
};

policy_spread wait_for_revisions(const connection& cluster, const std::vector<policy_revision>& applied) {
  auto pending = cluster.live_members();
  // A draining node rejects all calls.
  std::erase_if(pending, [](const auto& member) { return member.mode == membership::mode::draining; });
  policy_spread spread;
  (void)eventually(policy_spread_timeout, [&] {
    const auto asked = std::exchange(pending, {});
    const auto replies =
        fan_out(asked, [&](const auto& member) { return request_revisions(cluster, member, ""); });
    for (std::size_t i = 0; i < asked.size(); ++i)
      if (replies[i] && has_revisions(read_revisions(replies[i]->getRevisions()), applied))
        spread.updated.push_back(asked[i].name);
      else
        pending.push_back(asked[i]);
    return pending.empty();
  });
  for (const auto& member : pending) spread.pending.push_back(member.name);
  std::ranges::sort(spread.updated);
  std::ranges::sort(spread.pending);
  return spread;
}

}  // namespace

std::vector<std::string> diff_policies(std::string_view before, std::string_view after) {
  const auto old_settings = policy_settings_of(before), new_settings = policy_settings_of(after);
  std::vector<std::string> lines;
  for (const auto& setting : old_settings)
    if (std::ranges::count(new_settings, setting) == 0) lines.push_back("- " + setting);
  for (const auto& setting : new_settings)
    if (std::ranges::count(old_settings, setting) == 0) lines.push_back("+ " + setting);
  return lines;
}

policy_client::policy_client(const connection& cluster, const std::vector<membership::member>& candidates)
    : cluster_(cluster) {
  for (const auto& member : candidates) {
    const auto reply = request_revisions(cluster, member, "").wait();
    if (!reply && &member != &candidates.back()) continue;
    if (!reply) throw command_error(exit_code_of(reply.error()), reply.error());
    newest_ = read_revisions(reply->getRevisions());
    source_ = member;
    return;
  }
  throw command_error(exit_not_found, "no live members in cluster " + cluster.cluster_name());
}

policy_revision policy_client::newest_of(const std::string& service) const {
  const auto found = std::ranges::find(newest_, service, &policy_revision::service);
  return found == newest_.end() ? policy_revision{.service = service} : *found;
}

rpc::traffic_policy policy_client::policy_of(const std::string& service) const {
  const auto revision = newest_of(service);
  const auto parsed = parse_service_policy(service, revision.text, "", unknown_keys::ignored);
  auto policy = parsed ? parsed->policy : rpc::traffic_policy();
  policy.version = revision.version;
  return policy;
}

std::vector<policy_revision> policy_client::history(const std::string& service) const {
  const auto reply = response_or_throw(request_revisions(cluster_, source_, service).wait());
  return read_revisions(reply->getRevisions());
}

std::vector<policy_revision> policy_client::check_changes(const std::vector<policy_table>& tables) const {
  std::vector<policy_revision> revisions;
  for (const auto& proposed : tables) {
    const auto current = newest_of(proposed.service);
    if (current.text == proposed.text) continue;
    check_policy(cluster_, proposed, policy_of(proposed.service));
    revisions.push_back({.service = proposed.service, .version = current.version + 1, .text = proposed.text});
  }
  return revisions;
}

json policy_client::report_changes(const common_options& common, const std::vector<policy_table>& tables,
                                   const std::string& verb) const {
  json services = json::array();
  for (const auto& proposed : tables) {
    const auto current = newest_of(proposed.service);
    const bool is_changed = current.text != proposed.text;
    const auto version = current.version + (is_changed ? 1 : 0);
    const auto lines = diff_policies(current.text, proposed.text);
    services.push_back(json::object(
        {{"service", proposed.service}, {"version", version}, {"changed", is_changed}, {"diff", lines}}));
    if (common.format == format::json) continue;
    print_line(proposed.service + ": " + (is_changed ? verb : "unchanged at") + " version " +
               std::to_string(version));
    for (const auto& line : lines) print_line(line);
  }
  return json::object({{"services", std::move(services)}});
}

bool policy_client::diff(const common_options& common, const std::vector<policy_table>& tables) const {
  const auto report = report_changes(common, tables, "would apply");
  if (common.format == format::json) print_json(report);
  return !check_changes(tables).empty();
}

void policy_client::apply(const common_options& common, const std::vector<policy_table>& tables) const {
  const auto revisions = check_changes(tables);
  const auto fill_changes = [&](auto params) {
    auto changes = params.initChanges(static_cast<capnp::uint>(revisions.size()));
    for (capnp::uint i = 0; i < changes.size(); ++i) {
      changes[i].setService(revisions[i].service);
      changes[i].setBaseVersion(revisions[i].version - 1);
      changes[i].setText(revisions[i].text);
    }
  };
  policy_spread spread;
  if (!revisions.empty()) {
    (void)response_or_throw(
        cluster_.admin().applyTrafficPolicies(fill_changes).to_node(source_.id.node).wait());
    spread = wait_for_revisions(cluster_, revisions);
  }
  auto report = report_changes(common, tables, "applied");
  report["nodes"] = spread.updated;
  report["pendingNodes"] = spread.pending;
  print_outcome(common,
                revisions.empty() ? "nothing to apply" : "in effect on " + join_strings(spread.updated),
                report);
  if (!spread.pending.empty())
    print_warning("not confirmed within " + format_duration(policy_spread_timeout) + " by " +
                  join_strings(spread.pending) +
                  "; a node gets the change once it is reachable, unless a concurrent change has won (see "
                  "troupe policy history)");
}

void policy_client::edit(const common_options& common, const std::string& service,
                         const std::function<void(rpc::traffic_policy&)>& change) const {
  (void)cluster_.members_serving(service);
  // Ignoring the keys of a newer release would remove them from the policy.
  auto current = parse_service_policy(service, newest_of(service).text, "", unknown_keys::rejected);
  if (!current)
    throw command_error(exit_failed, "cannot edit the policy of " + service + ": " + current.error().message);
  change(current->policy);
  const auto text = format_traffic_policy(service, current->policy);
  apply(common,
        {value_or_throw(parse_service_policy(service, text, "", unknown_keys::rejected), exit_usage)});
}

}  // namespace troupe::command
