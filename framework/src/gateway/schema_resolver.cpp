#include "gateway/schema_resolver.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "base/did_you_mean.hpp"

namespace troupe {

namespace {

constexpr duration answers_within = std::chrono::seconds(1);
constexpr std::size_t asked_max = 3;

std::string_view admin_name() { return admin::AdminService::descriptor().service; }

error nobody_serves(const std::string& service, const std::vector<membership::member>& all) {
  for (const auto& one : all)
    for (const auto& offered : one.registration.services)
      if (offered.name == service)
        return {code::unavailable, "nobody serves '" + service + "' now: " + one.name + " is " +
                                       std::string(to_string(one.state))};
  const auto known = services_of(all);
  auto advice = did_you_mean(service, {known.begin(), known.end()});
  if (advice.empty())
    for (const auto& each : known) advice.append(advice.empty() ? "; there are " : ", ").append(each);
  return {code::not_found, "nobody serves '" + service + "'" + advice};
}

std::vector<node_id> serving_nodes(const std::vector<membership::member>& all, std::string_view service) {
  std::multimap<membership::interface_revision, node_id, std::greater<>> by_growth;
  for (const auto& one : all)
    if (one.state == membership::state::alive)
      for (const auto& offered : one.registration.services)
        if (offered.name == service) by_growth.emplace(interface_revision_of(one, service), one.id.node);
  std::vector<node_id> found;
  for (const auto& [growth, node] : by_growth) found.push_back(node);
  return found;
}

}  // namespace

std::vector<std::string> services_of(const std::vector<membership::member>& members) {
  std::set<std::string> names;
  for (const auto& one : members)
    if (one.state == membership::state::alive)
      for (const auto& offered : one.registration.services)
        if (offered.name != admin_name()) names.insert(offered.name);
  return {names.begin(), names.end()};
}

void schema_resolver::begin(membership::gossip_actor& members) {
  // What nodes are told by the command `troupe` takes a key, or a certificate; here nobody shows one.
  if (service_ == admin_name())
    return told_(error{code::permission_denied, "what nodes are asked and told goes by the command troupe"});
  members.inspect([self = shared_from_this()](const membership::gossip_actor::report& seen) {
    self->choose(seen.members);
    self->ask();
  });
}

void schema_resolver::choose(const std::vector<membership::member>& all) {
  serving_ = serving_nodes(all, service_);
  problem_ = nobody_serves(service_, all);
  if (serving_.size() > asked_max) serving_.resize(asked_max);
}

void schema_resolver::ask() {
  if (asked_ == serving_.size()) return told_(problem_);
  admin_.describe(service_)
      .to_node(serving_[asked_++])
      .timeout(answers_within)
      .then([self = shared_from_this()](const auto& told) {
        if (!told) {
          self->problem_ = {code::unavailable, "nobody who serves " + self->service_ +
                                                   " says what it offers: " + told.error().message};
          return self->ask();
        }
        auto view =
            reflection::interface_view::load(self->service_, told->getInterfaceId(), told->getNodes());
        if (!view) return self->told_(view.error());
        self->told_(std::make_shared<const reflection::interface_view>(*std::move(view)));
      });
}

}  // namespace troupe
