// A membership update for the router: a node's current state and the address that it listens on.
#pragma once

#include <troupe/endpoint.hpp>

#include "router/calls/router_core.hpp"

namespace troupe::router {

struct node_change {
  router::node_view view;
  endpoint address;
};

}  // namespace troupe::router
