// The HTTP admin API, which exposes methods of `troupe.Admin` as JSON under /api. Read-only methods use GET.
// Commands use POST and require credentials.
//
//   GET  /api/members                                    queries the gateway's own node
//   GET  /api/services?node=cart-1                       queries the named node
//   GET  /api/explain?node=*&message={"service":"a.B"}   queries all live nodes; keyed by node name
//   GET  /api/watch                                      streams membership events
//   POST /api/drain?node=cart-1                          needs an operator's bearer token
//
// If the gateway's node observes the cluster without being a member, a request without `node` goes to a live
// member instead.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <capnp/message.h>
#include <kj/async.h>
#include <kj/common.h>
#include <kj/compat/http.h>
#include <kj/timer.h>

#include <troupe/gateway/interface/options.hpp>

#include "gateway/http/request.hpp"
#include "gateway/http/responder.hpp"
#include "gateway/node_interface.hpp"
#include "gateway/shutdown_signal.hpp"

namespace troupe::gateway {

/// Checks that `principal` may use /api and /metrics, which name hidden services and the cluster's nodes.
/// Errors: `unauthenticated` for an anonymous client, and `permission_denied` for any other.
result<void> check_admin_access(const options& config, const std::string& principal);

class admin_api {
 public:
  /// The arguments must outlive this object.
  admin_api(const node_interface& node, kj::Timer& timer, shutdown_signal& shutdown);

  /// Handles a request under /api/, or returns null for any other URL. The node that executes the admin call
  /// authorizes it with `principal` as the caller. `format` applies only to streaming methods.
  kj::Maybe<kj::Promise<void>> try_handle(kj::HttpMethod verb, kj::StringPtr url,
                                          const std::string& principal, request::stream_format format,
                                          const responder& output);

 private:
  struct admin_request {
    const reflection::method_view* method = nullptr;
    std::string principal;
    std::string node;  // The target: a node name, "*" for all nodes, or empty for the gateway's own node.
    capnp::MallocMessageBuilder message;
    capnp::DynamicStruct::Builder params;
  };
  using admin_request_ptr = std::shared_ptr<admin_request>;

  result<admin_request_ptr> parse_url(kj::StringPtr url,
                                      std::span<const std::string_view> allowed_methods) const;
  kj::Promise<void> dispatch(const admin_request_ptr& query, const std::vector<named_node>& members,
                             request::stream_format format, const responder& output);
  /// Returns the ID of the node that `query` is sent to. Errors: `not_found` if no live node has the
  /// requested name; `unavailable` if the cluster has no live member.
  result<node_id> resolve_target(const admin_request& query, const std::vector<named_node>& members) const;
  kj::Promise<reply> call_node(const admin_request_ptr& query, node_id target);
  kj::Promise<reply> call_all_nodes(const admin_request_ptr& query, const std::vector<named_node>& members);
  kj::Promise<void> stream_from_node(const admin_request_ptr& query, node_id target,
                                     request::stream_format format, const responder& output);

  const node_interface& node_;
  kj::Timer& timer_;
  shutdown_signal& shutdown_;
  interface_ptr admin_interface_;
};

}  // namespace troupe::gateway
