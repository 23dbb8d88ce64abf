// The control messages of the router actor. `router_group` sends them, and documents most.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "router/router_actor.hpp"
#include "runtime/caf/messages.hpp"

namespace troupe::router::messages {

/// The membership or the traffic policies have changed. The changes themselves are not in the message,
/// because a call must not overtake a change that its caller has seen, and calls do not pass through the
/// mailbox.
struct apply_changes {};
struct set_policy {
  using response = result<void>;
  std::string service;
  std::shared_ptr<balancing::policy> policy;
  std::vector<weight_setting> weights;
};
struct explain {
  using response = result<router_actor::service_view>;
  std::string service;
  std::optional<method_id> method;
  std::optional<std::uint64_t> key;
  std::string declared_policy;
};
struct find_call {
  using response = std::optional<recent_call>;
  call_id id;
};
struct list_calls {
  using response = std::vector<recent_call>;
  router_actor::call_selector selector;
};
struct open_tap {
  tap filter;
};
struct get_stats {
  using response = router_actor::stats_snapshot;
};
/// Fails all calls, closes all connections and ends the actor.
struct stop {};

}  // namespace troupe::router::messages

CAF_BEGIN_TYPE_ID_BLOCK(troupe_router, troupe::caf_adapter::router_types)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_router, troupe::router::messages::apply_changes)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_router, troupe::router::messages::set_policy)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_router, troupe::router::messages::explain)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_router, troupe::router::messages::find_call)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_router, troupe::router::messages::list_calls)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_router, troupe::router::messages::open_tap)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_router, troupe::router::messages::get_stats)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_router, troupe::router::messages::stop)
CAF_END_TYPE_ID_BLOCK(troupe_router)
