// What monitors ask a node for, whoever they are:
//
//   GET /live               200 as long as the gateway answers
//   GET /ready              200 while this node is a ready member or observer, and no service is stuck
//   GET /live/shop.Cart     200 while a live node serves that service
//   GET /ready/shop.Cart    200 while a live node serves that service and is not stuck in it
//   GET /metrics            what it has counted, in Prometheus's text format
//
// All but the first need the node's event loop, and are 503 while that is stuck. During a drain, everything
// under /ready is 503.
#pragma once

#include <string_view>

#include <kj/async.h>
#include <kj/common.h>
#include <kj/timer.h>

#include "gateway/http/responder.hpp"
#include "gateway/node_interface.hpp"
#include "gateway/schema_cache.hpp"
#include "gateway/shutdown_signal.hpp"

namespace troupe::gateway {

class health_endpoints {
 public:
  /// All arguments must outlive it.
  health_endpoints(const node_interface& node, schema_cache& known, kj::Timer& timer,
                   const shutdown_signal& closing)
      : node_(node), known_(known), timer_(timer), closing_(closing) {}

  /// Nothing where `path` is none of these.
  kj::Maybe<kj::Promise<void>> answer(std::string_view path, const responder& to);

 private:
  kj::Maybe<kj::Promise<reply>> query_node(std::string_view path);
  kj::Promise<reply> check_ready();
  kj::Promise<reply> check_service_ready(const std::string& service);
  kj::Promise<reply> check_service_live(const std::string& service);
  kj::Promise<reply> collect_metrics();

  const node_interface& node_;
  schema_cache& known_;
  kj::Timer& timer_;
  const shutdown_signal& closing_;
};

}  // namespace troupe::gateway
