#include "policy_client.hpp"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "eventually.hpp"
#include "fan_out.hpp"
#include "node/admin/policy_manager.hpp"
#include "output.hpp"
#include "policy_checks.hpp"
#include "runtime/clock.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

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
                         wire::text_of(revision.getText()),
                         std::string(wire::bytes_of(revision.getSignature()))});
  return revisions;
}

std::string applied_text_of(const policy_revision& revision) {
  return revision.author == policy_file_author ? "" : revision.text;
}

/// Returns true if a node whose newest revisions are `known` has all of `applied`.
bool has_revisions(const std::vector<policy_revision>& known, const std::vector<policy_revision>& applied) {
  return std::ranges::all_of(applied, [&](const policy_revision& revision) {
    const auto newest = std::ranges::find(known, revision.service, &policy_revision::service);
    return newest != known.end() && newest->version == revision.version && newest->text == revision.text;
  });
}

/// The names of the members that have some revisions, and of those that do not.
struct policy_spread {
  std::vector<std::string> updated, pending;
  bool is_saved = false;  // on at least one member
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
      if (replies[i] && !replies[i]->getIsSaving() &&
          has_revisions(read_revisions(replies[i]->getRevisions()), applied)) {
        spread.updated.push_back(asked[i].name);
        spread.is_saved |= replies[i]->getIsSaved();
      } else {
        pending.push_back(asked[i]);
      }
    return pending.empty();
  });
  for (const auto& member : pending) spread.pending.push_back(member.name);
  std::ranges::sort(spread.updated);
  std::ranges::sort(spread.pending);
  return spread;
}

/// Returns the distinct revisions of `members`, latest first, and removes the members that do not respond.
std::vector<policy_revision> read_from_all(const connection& cluster,
                                           std::vector<membership::member>& members,
                                           const std::string& service) {
  const auto asked = std::exchange(members, {});
  if (asked.empty())
    throw command_error(exit_not_found, "no live members in cluster " + cluster.cluster_name());
  const auto replies =
      fan_out(asked, [&](const auto& member) { return request_revisions(cluster, member, service); });
  std::set<std::string> seen;
  std::vector<policy_revision> revisions;
  for (std::size_t i = 0; i < asked.size(); ++i) {
    if (!replies[i]) continue;
    members.push_back(asked[i]);
    for (auto& revision : read_revisions(replies[i]->getRevisions()))
      if (validate(revision) && seen.insert(encode_revision(revision)).second)
        revisions.push_back(std::move(revision));
  }
  if (members.empty()) throw command_error(exit_code_of(replies.front().error()), replies.front().error());
  std::ranges::sort(revisions, std::greater(), &policy_revision::wall_micros);
  return revisions;
}

/// Returns the policy as the nodes read it, so an invalid one has no settings.
rpc::traffic_policy policy_in(const policy_revision& revision) {
  const auto parsed = parse_service_policy(revision.service, revision.text, "", unknown_keys::ignored);
  auto policy = parsed ? parsed->policy : rpc::traffic_policy();
  policy.version = revision.author == policy_file_author ? 0 : revision.version;
  return policy;
}

command_error file_remains_error(const std::string& service) {
  return {exit_failed, "an empty policy does not override the policy file of the replicas of " + service +
                           "; edit that file, or apply a policy with at least one setting"};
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

std::pair<membership::member, rpc::traffic_policy> read_policy_in_effect(
    const connection& cluster, const std::vector<membership::member>& candidates,
    const std::string& service) {
  for (const auto& member : candidates) {
    const auto reply = request_revisions(cluster, member, service).result().wait();
    if (!reply && &member != &candidates.back()) continue;
    if (!reply) throw command_error(exit_code_of(reply.error()), reply.error());
    const auto used = read_revisions(reply->getInEffect());
    return {member, used.empty() ? rpc::traffic_policy() : policy_in(used.front())};
  }
  throw command_error(exit_not_found, "no live members in cluster " + cluster.cluster_name());
}

policy_client::policy_client(const connection& cluster)
    : cluster_(cluster), members_(cluster.live_members()), signer_(cluster.credentials()) {
  if (signer_) verifier_.emplace(signer_->roots);
  const auto revisions = read_from_all(cluster, members_, "");
  std::map<std::string, policy_revision> by_service;
  for (const auto& revision : revisions)
    if (!by_service.contains(revision.service) && is_authentic(revision))
      by_service[revision.service] = revision;
  for (const auto& revision : revisions) {
    if (revision.text.empty() || by_service.contains(revision.service)) continue;
    by_service[revision.service] = {
        .service = revision.service, .author = "(unverified)", .text = revision.text};
    unverified_.insert(revision.service);
    print_warning("a node has a policy of " + revision.service +
                  " that no trusted operator has signed; review "
                  "the output of 'troupe policy show', and apply it only if you recognize it");
  }
  for (const auto& member : cluster.live_members())
    for (const auto& hosted : member.registration.services) file_texts_.try_emplace(hosted.name);
  for (auto& [service, texts] : file_texts_) {
    const auto in_effect = policy_file_for_callers(cluster.replicas(), service);
    texts.insert(in_effect);
    for (const auto& version : cluster.serving_versions(service)) texts.insert(version.id.policy_file);
    if (in_effect.empty()) continue;
    if (auto& revision = by_service[service]; revision.text.empty())
      revision = {service, revision.version, 0, policy_file_author, in_effect};
  }
  for (auto& entry : by_service) newest_.push_back(std::move(entry.second));
}

policy_revision policy_client::newest_of(const std::string& service) const {
  const auto found = std::ranges::find(newest_, service, &policy_revision::service);
  return found == newest_.end() ? policy_revision{.service = service} : *found;
}

std::vector<policy_revision> policy_client::history(const std::string& service) const {
  auto members = members_;
  std::vector<policy_revision> revisions;
  for (const auto& revision : read_from_all(cluster_, members, service))
    if (revisions.size() < max_policy_history && revision.service == service && is_authentic(revision) &&
        (revisions.empty() || signed_bytes_of(revisions.back()) != signed_bytes_of(revision)))
      revisions.push_back(revision);
  return revisions;
}

std::set<std::string> policy_client::file_texts_of(const std::string& service) const {
  return file_texts_.contains(service) ? file_texts_.at(service) : std::set<std::string>();
}

bool policy_client::is_authentic(const policy_revision& revision) const {
  return !signer_ || check_policy_signature(revision, signer_->subject.cluster, *verifier_);
}

std::vector<policy_revision> policy_client::check_changes(const std::vector<policy_table>& tables) const {
  std::vector<policy_revision> revisions;
  for (const auto& proposed : tables) {
    const auto current = newest_of(proposed.service);
    const auto files = file_texts_of(proposed.service);
    const bool has_file = files.size() > files.count(""), is_applied = !applied_text_of(current).empty();
    if (has_file && !is_applied && proposed.text.empty()) throw file_remains_error(proposed.service);
    const bool returns_to_file =
        has_file && is_applied && (proposed.text.empty() || files == std::set{proposed.text});
    if (current.text != proposed.text || !is_applied) check_policy(cluster_, proposed, policy_in(current));
    const bool is_used_by_all = is_applied ? !unverified_.contains(proposed.service) : files.size() <= 1;
    if (current.text == proposed.text && is_used_by_all && !returns_to_file) continue;
    if (has_file)
      print_warning("the replicas of " + proposed.service + " have a policy file, " +
                    (returns_to_file ? "which applies again after this change"
                                     : "which this change overrides; later edits of it have no effect "
                                       "until you pass it to 'troupe policy apply'"));
    revisions.push_back({.service = proposed.service,
                         .version = current.version + 1,
                         .text = returns_to_file ? "" : proposed.text});
  }
  return revisions;
}

json policy_client::report_changes(const common_options& common, const std::vector<policy_table>& tables,
                                   const std::vector<policy_revision>& revisions,
                                   const std::string& verb) const {
  json services = json::array();
  for (const auto& proposed : tables) {
    const auto current = newest_of(proposed.service);
    const bool is_changed = std::ranges::count(revisions, proposed.service, &policy_revision::service) > 0;
    const auto version = current.version + (is_changed ? 1 : 0);
    const auto lines =
        diff_policies(unverified_.contains(proposed.service) ? "" : current.text, proposed.text);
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
  const auto revisions = check_changes(tables);
  const auto report = report_changes(common, tables, revisions, "would apply");
  if (common.format == format::json) print_json(report);
  return !revisions.empty();
}

void policy_client::apply(const common_options& common, const std::vector<policy_table>& tables) const {
  const auto revisions = check_changes(tables);
  // An earlier command may have stored an unchanged policy without getting all confirmations.
  std::vector<policy_revision> unchanged;
  for (const auto& proposed : tables) {
    const auto current = newest_of(proposed.service);
    if (current.version > 0 &&
        std::ranges::count(revisions, proposed.service, &policy_revision::service) == 0)
      unchanged.push_back(
          {.service = current.service, .version = current.version, .text = applied_text_of(current)});
  }
  send(common, revisions, unchanged, [&] { return report_changes(common, tables, revisions, "applied"); });
}

void policy_client::sign_all(const common_options& common) const {
  if (!signer_) throw command_error(exit_usage, "signing requires an operator's --certificate");
  std::vector<policy_revision> revisions;
  std::vector<policy_table> tables;
  for (const auto& current : newest_) {
    if (current.version == 0) continue;  // from a file, or unverified
    tables.push_back({.service = current.service, .text = current.text});
    revisions.push_back(
        {.service = current.service, .version = current.version + 1, .text = applied_text_of(current)});
  }
  send(common, revisions, {}, [&] { return report_changes(common, tables, revisions, "signed"); });
}

void policy_client::send(const common_options& common, std::vector<policy_revision> revisions,
                         std::vector<policy_revision> expected,
                         const std::function<json()>& make_report) const {
  if (signer_)
    for (auto& revision : revisions) {
      revision.author = short_name(signer_->subject);
      revision.wall_micros = runtime::wall_micros();
      revision.signature = security::sign(signed_bytes_of(revision), *signer_);
    }
  const auto fill_changes = [&](auto params) {
    auto changes = params.initChanges(static_cast<capnp::uint>(revisions.size()));
    for (capnp::uint i = 0; i < changes.size(); ++i) {
      changes[i].setService(revisions[i].service);
      changes[i].setBaseVersion(revisions[i].version - 1);
      changes[i].setText(revisions[i].text);
      changes[i].setUnixMicros(revisions[i].wall_micros);
      if (const auto& signature = revisions[i].signature; !signature.empty())
        changes[i].setSignature(kj::arrayPtr(signature.data(), signature.size()).asBytes());
    }
  };
  expected.insert(expected.end(), revisions.begin(), revisions.end());
  policy_spread spread;
  if (revisions.empty() && !expected.empty()) spread = wait_for_revisions(cluster_, expected);
  if (!revisions.empty()) {
    // A signed change is the same revision at every node, so another node can replace one that is faulty.
    constexpr std::size_t max_nodes_tried = 3;
    const auto attempts = signer_ ? std::min(members_.size(), max_nodes_tried) : 1;
    for (std::size_t i = 0; i < attempts; ++i) {
      auto reply =
          cluster_.admin().applyTrafficPolicies(fill_changes).to_node(members_[i].id.node).result().wait();
      if (!reply && (i + 1 < attempts || !spread.updated.empty())) continue;
      (void)response_or_throw(std::move(reply));
      spread = wait_for_revisions(cluster_, expected);
      if (spread.updated.size() > spread.pending.size()) break;
    }
  }
  auto report = make_report();
  report["nodes"] = spread.updated;
  report["pendingNodes"] = spread.pending;
  print_outcome(common,
                revisions.empty() ? "nothing to apply" : "in effect on " + join_strings(spread.updated),
                report);
  if (!spread.is_saved && !revisions.empty())
    print_warning(
        "no node has saved this change, so it is lost if all nodes stop; start nodes with a writable "
        "--state-directory, or put the policy into their --traffic-policy file");
  if (!spread.pending.empty())
    throw command_error(exit_failed, "the change is stored, but not confirmed within " +
                                         format_duration(policy_spread_timeout) + " by " +
                                         join_strings(spread.pending) +
                                         "; a node gets it once it is reachable, unless a concurrent change "
                                         "has won; check with 'troupe policy " +
                                         expected.back().service + "'");
}

void policy_client::edit(const common_options& common, const std::string& service,
                         const std::function<void(rpc::traffic_policy&)>& change) const {
  (void)cluster_.members_serving(service);
  const auto files = file_texts_of(service);
  if (unverified_.contains(service))
    throw command_error(exit_failed, "cannot edit the policy of " + service + "; apply a whole file instead");
  // Ignoring the keys of a newer release would remove them from the policy.
  auto current = parse_service_policy(service, newest_of(service).text, "", unknown_keys::rejected);
  if (!current)
    throw command_error(exit_failed, "cannot edit the policy of " + service + ": " + current.error().message);
  change(current->policy);
  const auto text = format_traffic_policy(service, current->policy);
  if (text.empty() && files.size() > files.count("")) throw file_remains_error(service);
  apply(common,
        {value_or_throw(parse_service_policy(service, text, "", unknown_keys::rejected), exit_usage)});
}

}  // namespace troupe::command
