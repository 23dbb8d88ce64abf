// What monitors ask a node for, whoever they are:
//
//   GET /live               200 as long as the gateway answers
//   GET /ready              200 while this node is a ready member of its cluster, or sees it
//   GET /ready/shop.Cart    200 while somebody who is alive serves that; /live/shop.Cart, too
//   GET /metrics            what it has counted, in Prometheus's text format
#pragma once

#include <string_view>

#include <kj/async.h>
#include <kj/common.h>

#include <troupe/gateway/interfaces.hpp>
#include <troupe/gateway/own_node.hpp>
#include <troupe/gateway/responder.hpp>

namespace troupe::gateway {

class monitor {
 public:
  /// Both outlive it.
  monitor(const own_node& node, interfaces& known) : node_(node), known_(known) {}

  /// Nothing where `path` is none of these.
  kj::Maybe<kj::Promise<void>> answer(std::string_view path, const responder& to);

 private:
  kj::Promise<void> say_ready(const responder& to);
  kj::Promise<void> say_ready(const std::string& service, const responder& to);
  kj::Promise<void> say_metrics(const responder& to);

  const own_node& node_;
  interfaces& known_;
};

}  // namespace troupe::gateway
