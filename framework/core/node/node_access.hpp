// Gives Troupe's own components, tools and tests access to a node's internals. Do not use it from inside an
// actor or, unless noted otherwise, after the shutdown has begun.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/node.hpp>

#include "membership/swim/member.hpp"
#include "router/calls/recent_calls.hpp"
#include "runtime/actor_runtime.hpp"
#include "traffic_policy/policy_store.hpp"

namespace troupe {

class managed_node;

member_info member_info_of(const membership::member& member);

class node_access {
 public:
  explicit node_access(const node& target) : impl_(*target.impl_) {}

  node_impl& impl() const { return impl_; }

  /// Like `node::members`, but returns everything that the membership protocol knows.
  std::vector<membership::member> members() const;
  /// Returns the newest revision of each service's traffic policy.
  std::vector<policy_revision> traffic_policies() const;
  /// Gives each service in `text`, which has the format of a policy file, a new version of its policy.
  /// Returns the new revisions. Fails with `invalid_argument` if the text is invalid.
  result<std::vector<policy_revision>> apply_traffic_policies(std::string_view text) const;
  /// Returns the record of a recent call that this node made. `name` is the id from `call_error::call_id`.
  result<router::recent_call> find_call(const std::string& name) const;
  runtime::actor_runtime& engine() const;
  /// Blocks until each event loop has run everything that was posted to it before this call.
  void await_loops() const;
  std::shared_ptr<router::channel> channel() const;
  managed_node& managed() const;
  /// Returns why the node was asked to shut down, or an empty string if it was not.
  std::string shutdown_reason() const;

  /// Calls `add`, which may add extensions and host services, and delays the shutdown until it returns.
  /// Throws `start_error` if `add` fails, or if `node::host` could not be called now.
  void extend(const std::function<result<void>(node_impl&)>& add) const;
  /// Calls `use`, which must not block, and delays the shutdown until it returns. An actor may call this, at
  /// any time. Throws `start_error` if the shutdown has begun.
  void while_running(const std::function<void(managed_node&)>& use) const;

  // These two functions host schemas that were loaded at run time. They may be called while the node stops,
  // and then fail with `unavailable`. An interface must stay valid as long as the node, even if it is
  // replaced.

  /// Like `node::host`, for a service that overrides `on_start`.
  result<void> host(const interface_descriptor& interface, const service_config& config,
                    const std::function<std::unique_ptr<service>()>& factory) const;
  /// Gives a hosted service another version of its interface, without restarting it. If `interface` is null,
  /// the node stops advertising the service.
  result<void> replace_interface(const std::string& service, const interface_descriptor* interface) const;

 private:
  node_impl& impl_;
};

}  // namespace troupe
