// What the router is told of a node: who it is, and where it listens.
#pragma once

#include <troupe/base/endpoint.hpp>

#include "router/core/router_core.hpp"

namespace troupe::router {

struct node_change {
  router::node_view view;
  endpoint address;
};

}  // namespace troupe::router
