// Hosts the shop's virtual actors. The server and the simulation both use this function.
#pragma once

#include <memory>

#include "event.hpp"
#include "order.hpp"

namespace tickets {

inline void host_actors(troupe::node& node, const std::shared_ptr<troupe::storage::store>& store,
                        troupe::duration hold_time) {
  // A step of a checkout must never be given up, however long the provider is down.
  const troupe::service_config config{.actors = {.max_attempts = 0, .max_backoff = 4s}};
  troupe::host_virtual<event_actor>(node, config, store, hold_time);
  troupe::host_virtual<order_actor>(node, config, store);
}

}  // namespace tickets
