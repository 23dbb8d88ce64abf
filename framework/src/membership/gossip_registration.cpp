// The part of `gossip_actor` that publishes this node's services.
#include <string>
#include <utility>
#include <vector>

#include "membership/gossip_actor.hpp"
#include "runtime/clock.hpp"

namespace troupe::membership {

namespace {

void mark_stuck(std::vector<membership::service_entry>& services, const std::string& name, bool stuck) {
  for (auto& entry : services)
    if (entry.name == name) entry.stuck = stuck;
}

}  // namespace

void gossip_actor::publish(std::vector<membership::service_entry> services) {
  post([this, services = std::move(services)]() mutable {
    if (options_.role != role::member) return;
    if (const auto& published = swim_.self().registration)
      for (const auto& previous : published->services)
        if (previous.stuck) mark_stuck(services, previous.name, true);
    swim_.publish(std::move(services), shared_.zone, runtime::now(), actions_);
  });
}

void gossip_actor::set_stuck(std::string service, bool stuck) {
  post([this, service = std::move(service), stuck] {
    if (!swim_.self().registration) return;
    auto services = swim_.self().registration->services;
    mark_stuck(services, service, stuck);
    swim_.publish(std::move(services), shared_.zone, runtime::now(), actions_);
  });
}

}  // namespace troupe::membership
