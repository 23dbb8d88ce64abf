#include "connection.hpp"

#include <algorithm>
#include <cstdio>
#include <map>

#include "fan_out.hpp"
#include "local_cluster/readiness.hpp"
#include "output.hpp"
#include "processes.hpp"

namespace troupe::command {

namespace {

constexpr duration describe_within = std::chrono::milliseconds(1000);
constexpr std::size_t describers_max = 3;

bool should_answer(const membership::member& one) {
  return one.state == membership::state::alive || one.state == membership::state::suspect;
}

/// What is said, else what the local state has.
local::shown_files shown_by(const common_options& common, const local::local_cluster* here) {
  return {common.keyring.empty() && here != nullptr ? here->keyring() : common.keyring,
          common.certificate.empty() && here != nullptr ? here->certificate() : common.certificate,
          common.certificate_key, common.certificate_authority, common.served_by};
}

}  // namespace

connection::connection(const common_options& common) : address_(common.address) {
  if (!address_.empty()) {
    if (const auto parts = split_host_port(address_); !parts)
      throw stopped(usage_error, parts.error().message);
    const auto here = local_cluster_at(address_);
    const auto by = shown_by(common, here ? &*here : nullptr);
    keyring_ = by.keyring;
    observer_.emplace(take(local::observe(common.cluster, {address_}, by), nothing_there));
    cluster_ = observer_->cluster();
    return;
  }
  const auto here = local_cluster_of(common);
  cluster_ = here.name();
  for (const auto& node : here.nodes()) {
    if (node.state == local::process_state::exited) ended_.push_back(node.name);
    if (node.state == local::process_state::paused) silent_.push_back(node.name);
  }
  const auto addresses = here.addresses();
  if (addresses.empty())
    throw stopped(nothing_there,
                  "no node of cluster " + cluster_ + " runs: troupe ps, then troupe restart NODE");
  const auto by = shown_by(common, &here);
  keyring_ = by.keyring;
  observer_.emplace(take(local::observe(cluster_, addresses, by)));
}

void connection::warn_if_insecure() const {
  if (!is_insecure()) return;
  // Whoever reaches a loopback address is on this machine already.
  const auto all = members();
  const bool is_reachable =
      std::any_of(all.begin(), all.end(), [](const auto& one) { return !one.address.is_loopback(); });
  if (is_reachable)
    std::fprintf(
        stderr,
        "troupe: cluster %s is insecure: whoever reaches its nodes may read, call and stop what is there\n",
        cluster_.c_str());
}

bool connection::has_ended(const std::string& name) const {
  return std::find(ended_.begin(), ended_.end(), name) != ended_.end();
}

std::vector<membership::member> connection::members() const {
  auto all = observer_->members();
  std::sort(all.begin(), all.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
  return all;
}

std::vector<membership::member> connection::answering() const {
  auto all = members();
  std::erase_if(all, [this](const auto& one) { return !should_answer(one) || has_ended(one.name); });
  const auto rank = [&](const membership::member& one) {
    if (!address_.empty() && to_string(one.address) == address_) return 0;
    if (std::find(silent_.begin(), silent_.end(), one.name) != silent_.end()) return 3;
    return one.state == membership::state::alive ? 1 : 2;
  };
  std::stable_sort(all.begin(), all.end(), [&](const auto& a, const auto& b) { return rank(a) < rank(b); });
  return all;
}

node_id connection::require(const std::string& name) const {
  std::vector<std::string> names;
  for (const auto& one : members()) {
    if (one.name == name && should_answer(one)) return one.id.node;
    if (one.name == name)
      throw stopped(nothing_there,
                    "node " + name + " is " + std::string(to_string(one.state)) + ": see troupe members");
    if (should_answer(one)) names.push_back(one.name);
  }
  throw stopped(nothing_there,
                "cluster " + cluster_ + " has no node '" + name + "'" + instead_of(name, names));
}

membership::member connection::asked(const std::string& from) const {
  const auto all = answering();
  if (!from.empty()) {
    const auto id = require(from);
    for (const auto& one : all)
      if (one.id.node == id) return one;
    throw stopped(nothing_there, from + " is not there any more: see troupe members");
  }
  if (all.empty()) throw stopped(nothing_there, "nobody is alive in cluster " + cluster_);
  return all.front();
}

std::vector<membership::member> connection::answering(const std::string& only) const {
  return only.empty() ? answering() : std::vector{asked(only)};
}

bool connection::is_served(const std::string& service) const {
  for (const auto& one : answering())
    for (const auto& offered : one.registration.services)
      if (offered.name == service) return true;
  return false;
}

std::vector<membership::member> connection::serving(const std::string& service) const {
  std::vector<membership::member> found;
  std::vector<std::string> known;
  for (auto& one : answering())
    for (const auto& offered : one.registration.services) {
      if (offered.name == service) found.push_back(one);
      if (std::find(known.begin(), known.end(), offered.name) == known.end()) known.push_back(offered.name);
    }
  if (!found.empty()) return found;
  std::sort(known.begin(), known.end());
  std::vector<std::string> dead;
  for (const auto& one : members())
    if (one.state == membership::state::dead || has_ended(one.name)) dead.push_back(one.name);
  throw stopped(nothing_there, "nobody in cluster " + cluster_ + " serves '" + service + "'" +
                                   (dead.empty() ? "" : "; dead are " + joined(dead)) +
                                   instead_of(service, known));
}

connection::target connection::target_of(const std::string& name) const {
  const auto dot = name.rfind('.');
  if (!is_served(name) && dot != std::string::npos && is_served(name.substr(0, dot)))
    return {name.substr(0, dot), name.substr(dot + 1)};
  (void)serving(name);
  return {name, ""};
}

reflection::interface_view connection::describe(const std::string& service) const {
  std::map<membership::interface_revision, std::vector<membership::member>, std::greater<>> by_growth;
  for (const auto& one : serving(service)) by_growth[interface_revision_of(one, service)].push_back(one);
  std::string problem;
  for (auto& [growth, asked] : by_growth) {
    if (asked.size() > describers_max) asked.resize(describers_max);
    const auto told = first_success(asked, [&](const auto& one) {
      return admin().describe(service).to_node(one.id.node).timeout(describe_within);
    });
    if (told)
      return take(reflection::interface_view::load(service, told->getInterfaceId(), told->getNodes()));
    problem = told.error().message;
  }
  throw stopped(failed, "nobody who serves " + service + " tells its schema: " + problem);
}

}  // namespace troupe::command
