// The part of `gossip_actor` that publishes this node's services, version label and canary rules.
#include <utility>
#include <vector>

#include "membership/gossip_actor.hpp"
#include "runtime/clock.hpp"

namespace troupe::membership {

void gossip_actor::publish(std::vector<membership::service_entry> services) {
  post([this, services = std::move(services)]() mutable {
    if (options_.role != role::member) return;
    swim_.publish(std::move(services), shared_.zone, runtime::now(), actions_);
  });
}

void gossip_actor::set_version_label(std::string label) {
  post([this, label = std::move(label)] {
    if (options_.role != role::member) return;
    auto updated = swim_.own_registration();
    updated.version_label = label;
    swim_.publish(std::move(updated), runtime::now(), actions_);
  });
}

void gossip_actor::set_canary(membership::canary_rule rule, std::function<void(result<void>)> on_done) {
  post([this, rule = std::move(rule), on_done = std::move(on_done)] {
    auto updated = swim_.own_registration();
    std::erase_if(updated.canaries, [&](const membership::canary_rule& previous) {
      return previous.service == rule.service && previous.version == rule.version &&
             previous.is_override == rule.is_override;
    });
    updated.canaries.push_back(rule);
    if (updated.canaries.size() > max_canary_rules ||
        size_bound(updated) > options_.protocol.max_registration_bytes)
      return on_done(
          error{code::resource_exhausted, "node " + shared_.name +
                                              " has no space for another canary percentage (the limits are " +
                                              std::to_string(max_canary_rules) +
                                              " per node and membership.max_registration_bytes); remove old "
                                              "ones with 'troupe canary SERVICE --reset'"});
    swim_.publish(std::move(updated), runtime::now(), actions_);
    on_done({});
  });
}

void gossip_actor::clear_canary_overrides(std::string service) {
  post([this, service = std::move(service)] {
    auto updated = swim_.own_registration();
    std::erase_if(updated.canaries,
                  [&](const auto& rule) { return rule.is_override && rule.service == service; });
    swim_.publish(std::move(updated), runtime::now(), actions_);
  });
}

}  // namespace troupe::membership
