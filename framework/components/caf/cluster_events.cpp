// Turns the changes that gossip reports into the events of `subscribe_to_members` and
// `subscribe_to_replicas`.
#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include <troupe/caf.hpp>

#include "node/node_access.hpp"
#include "node/node_impl.hpp"

namespace troupe::detail {

namespace {

[[maybe_unused]] const bool has_event_types = caf_adapter::register_types<caf::id_block::troupe_events>();

bool is_member_up(const member_info& member) { return membership::is_live(member.state); }

/// Sends `make_event(true, member)` when `is_up` becomes true for a run of a node, and `make_event(false,
/// member)` when it no longer is.
void subscribe(node& observer, const caf::actor& subscriber,
               const std::function<bool(const member_info&)>& is_up,
               const std::function<caf::message(bool, const member_info&)>& make_event) {
  if (!subscriber) throw start_error({code::invalid_argument, "the subscriber's CAF actor handle is null"});
  auto on_changes = [=, up = std::map<node_id, member_info>()](const auto& changes) mutable {
    for (const auto& change : changes) {
      const auto member = member_info_of(change);
      const auto known = up.find(member.id.node);
      if (known != up.end() && (known->second.id != member.id || !is_up(member))) {
        caf_adapter::send(subscriber,
                          make_event(false, known->second.id == member.id ? member : known->second));
        up.erase(known);
      }
      if (is_up(member) && up.insert_or_assign(member.id.node, member).second)
        caf_adapter::send(subscriber, make_event(true, member));
    }
    return !subscriber->getf(caf::abstract_actor::is_terminated_flag);
  };
  node_access(observer).while_running([&](managed_node& running) { running.gossip().subscribe(on_changes); });
}

}  // namespace

void subscribe_to_members(node& observer, const caf::actor& subscriber) {
  subscribe(observer, subscriber, is_member_up, [](bool is_up, const member_info& member) {
    return is_up ? caf::make_message(member_up{member}) : caf::make_message(member_down{member});
  });
}

void subscribe_to_replicas(node& observer, const std::string& service, const caf::actor& subscriber) {
  const auto takes_calls = [service](const member_info& member) {
    const auto replica = std::ranges::find(member.services, service, &service_info::name);
    return is_member_up(member) && member.mode != member_mode::draining && replica != member.services.end() &&
           replica->readiness == ready_state::ready;
  };
  subscribe(observer, subscriber, takes_calls, [service](bool is_up, const member_info& member) {
    return is_up ? caf::make_message(replica_up{service, member})
                 : caf::make_message(replica_down{service, member});
  });
}

}  // namespace troupe::detail
