// The part of `gossip_actor` that publishes this node's services.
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

}  // namespace troupe::membership
