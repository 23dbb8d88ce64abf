// The HTTP admin API, which exposes methods of `troupe.Admin` and `troupe.ActorAdmin` as JSON under /api.
// Read-only methods use GET. Commands use POST and require credentials.
//
//   GET  /api/members                                    queries the gateway's own node
//   GET  /api/services?node=cart-1                       queries the named node
//   GET  /api/explain?node=*&message={"service":"a.B"}   queries all live nodes; keyed by node name
//   GET  /api/watch                                      streams membership events
//   POST /api/drain?node=cart-1                          needs an operator's bearer token
//   GET  /api/dashboard/summary                          see dashboard/core/views.hpp
//
// If the gateway's node observes the cluster without being a member, a request without `node` goes to a live
// member instead.
#pragma once

#include <string>
#include <string_view>

#include <troupe/synchronization.hpp>
#include <troupe/task.hpp>

#include "gateway/dashboard_backend.hpp"
#include "gateway/http/proxied_call.hpp"
#include "http/port/port_state.hpp"

namespace troupe::gateway {

/// Checks that `principal` may use /api and /metrics, which name hidden services and the cluster's nodes.
/// Errors: `unauthenticated` for an anonymous client, and `permission_denied` for any other.
result<void> check_admin_access(const options& config, const std::string& principal);

/// Must be used on one `executor`.
class admin_api {
 public:
  /// `dashboard` is null if the dashboard is disabled. The arguments must outlive this object.
  admin_api(const http::port_state& port, dashboard_backend* dashboard, const async_event& draining);

  /// Serves a request for a `path` under /api/, or throws `request_failure`. The node that executes the admin
  /// call authorizes it with `principal` as the caller.
  task<> serve(http::client_request& request, call_protocol& protocol, std::string_view path,
               const std::string& principal);

 private:
  task<> serve_dashboard_view(http::client_request& request, std::string view);
  const reflection::method_view& find_method(const http::client_request& request, std::string_view path,
                                             const std::string& principal) const;
  const interface_ptr& interface_with(const std::string& method) const;

  const http::port_state& port_;
  const async_event& draining_;
  dashboard_backend* const dashboard_;
  interface_ptr admin_interface_, actor_admin_interface_;
};

}  // namespace troupe::gateway
