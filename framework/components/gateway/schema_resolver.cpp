#include "gateway/schema_resolver.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <string_view>
#include <utility>

#include "base/admin_services.hpp"

namespace troupe {

namespace {

constexpr duration describe_timeout = std::chrono::seconds(1);
constexpr std::size_t max_replicas_queried = 3;

error no_replica_error(const std::string& service, const std::vector<membership::member>& members) {
  for (const auto& member : members)
    for (const auto& entry : member.registration.services)
      if (entry.name == service)
        return {code::unavailable, "no live node serves '" + service + "': node " + member.name + " is " +
                                       std::string(to_string(member.state))};
  return {code::not_found, "unknown service '" + service + "'"};
}

std::vector<node_id> serving_nodes(const std::vector<membership::member>& members, std::string_view service) {
  std::multimap<membership::interface_revision, node_id, std::greater<>> by_revision;
  for (const auto& member : members)
    if (member.state == membership::state::alive)
      for (const auto& entry : member.registration.services)
        if (entry.name == service)
          by_revision.emplace(interface_revision_of(member, service), member.id.node);
  std::vector<node_id> nodes;
  for (const auto& [revision, node] : by_revision) nodes.push_back(node);
  return nodes;
}

}  // namespace

void schema_resolver::start(membership::gossip_actor& gossip) {
  // An admin service is not exposed as an ordinary service, because it is meant for callers that hold the
  // cluster key or a certificate.
  if (is_admin_service(service_))
    return on_done_(error{code::permission_denied,
                          service_ + " cannot be called directly through the gateway; use the troupe "
                                     "command or the /api endpoints"});
  gossip.inspect([self = shared_from_this()](const membership::gossip_actor::report& report) {
    self->choose_replicas(report.members);
    if (!report.joined)
      self->last_error_ = {code::unavailable, "cannot look up the service '" + self->service_ +
                                                  "', because this node has not joined its cluster yet"};
    self->query_next_replica();
  });
}

void schema_resolver::choose_replicas(const std::vector<membership::member>& members) {
  replicas_ = serving_nodes(members, service_);
  last_error_ = no_replica_error(service_, members);
  if (replicas_.size() > max_replicas_queried) replicas_.resize(max_replicas_queried);
}

void schema_resolver::query_next_replica() {
  if (next_replica_ == replicas_.size()) return on_done_(last_error_);
  const auto replica = replicas_[next_replica_++];
  admin_.describe(service_)
      .to_node(replica)
      .timeout(describe_timeout)
      .then([self = shared_from_this(), replica](const auto& response) {
        if (!response) {
          self->last_error_ = {code::unavailable, "cannot fetch the schema of " + self->service_ +
                                                      " from its replicas: " + response.error().message};
          return self->query_next_replica();
        }
        auto view = reflection::interface_view::load(self->service_, response->getInterfaceId(),
                                                     response->getNodes());
        if (!view) return self->on_done_(view.error());
        self->on_done_(gateway::found_interface{
            std::make_shared<const reflection::interface_view>(*std::move(view)), replica});
      });
}

}  // namespace troupe
