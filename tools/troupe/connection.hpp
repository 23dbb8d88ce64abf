// The CLI's connection to a running cluster. It selects the cluster from the global options and joins it as
// an observer: a client that sees the membership and can call any node, but is not a member itself.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/actor_admin.troupe.hpp>
#include <troupe/admin.troupe.hpp>
#include <troupe/node.hpp>
#include <troupe/reflection/interface_view.hpp>

#include "base/admin_services.hpp"
#include "command.hpp"
#include "membership/swim/member.hpp"
#include "net/security/credentials.hpp"
#include "node/admin/replica_table.hpp"

namespace troupe::reflection {
class schema_resolver;
}

namespace troupe::command {

/// How long a command waits for each node's response when it queries the admin service of many nodes.
inline constexpr duration admin_call_timeout = std::chrono::milliseconds(700);

class connection {
 public:
  /// Joins the cluster at --address, or otherwise the local cluster. Throws `command_error` on failure.
  explicit connection(const common_options& common);

  node& observer() { return *observer_; }
  const std::string& cluster_name() const { return cluster_name_; }
  /// Returns true if the cluster's connections are neither encrypted nor authenticated.
  bool is_insecure() const { return !observer_->is_encrypted(); }
  /// Prints a warning to stderr if the cluster is insecure and has a member on a non-loopback address.
  void warn_if_insecure() const;
  /// The path of the cluster's keyring file, or an empty string if it is unknown.
  const std::string& keyring() const { return keyring_; }

  /// Returns all members in any state, sorted by name.
  std::vector<membership::member> members() const;
  /// Returns the members that are alive or suspected of having failed, except local processes that have
  /// exited. The members most likely to respond come first: the node at --address, then alive members, then
  /// suspected ones, then paused local processes.
  std::vector<membership::member> live_members() const;
  /// Returns a list with just the member named `node_name`, or all live members if `node_name` is empty.
  /// Throws `command_error` if the named member is not live.
  std::vector<membership::member> live_members(const std::string& node_name) const;
  /// Returns the id of the live node called `name`. Throws `command_error` if there is no such node.
  node_id require_node(const std::string& name) const;
  /// Returns the member to query: the one named `node_name`, or the first live member if the name is empty.
  /// Throws `command_error` if there is no such member.
  membership::member select_member(const std::string& node_name) const;
  /// Returns true if a live member hosts `service`.
  bool is_served(const std::string& service) const;
  /// Returns the live members that host `service`: those of the oldest serving version first, and
  /// otherwise in the order of `live_members`. Throws `command_error`,
  /// listing the available services, if there are none.
  std::vector<membership::member> members_serving(const std::string& service) const;

  const replica_table& replicas() const;
  /// Returns the versions of `service` that take its calls, oldest first; see `versions::best_versions`.
  std::vector<versions::service_version> serving_versions(const std::string& service) const;

  /// Like `members_serving`, but only the members to which `actor_admin` can send calls.
  std::vector<membership::member> actor_hosts(const std::string& service) const;

  /// A service, or one of its methods.
  struct target {
    std::string service;
    std::string method;  // empty for all methods
  };
  /// Resolves a name such as "shop.Cart" or "shop.Cart.get". Throws `command_error`, listing the available
  /// services, if no live member hosts the service.
  target resolve_target(const std::string& name) const;

  /// Fetches the schema of `service` as a gateway would, or that of the replica `node_name`. It stays valid
  /// as long as this object. Throws `command_error` if no replica returns it.
  const reflection::interface_view& describe(const std::string& service,
                                             const std::string& node_name = "") const;

  /// Returns the certificate with which this command has connected, if any.
  std::optional<security::credentials> credentials() const;

  troupe::client<admin::Admin> admin() const { return observer_->client<admin::Admin>(); }
  troupe::client<admin::ActorAdmin> actor_admin() const { return observer_->client<admin::ActorAdmin>(); }

 private:
  bool has_exited(const std::string& name) const;

  std::string cluster_name_;
  std::string address_;
  std::string keyring_;
  std::vector<std::string> paused_nodes_;  // local processes that are paused
  /// The names of the local nodes whose process has exited. The cluster may not have detected that yet and
  /// may still list them as alive.
  std::vector<std::string> exited_nodes_;
  std::optional<node> observer_;
  /// The results of `describe`. Their resolvers let calls reach replicas that start later.
  mutable std::vector<std::pair<std::shared_ptr<reflection::schema_resolver>,
                                std::shared_ptr<const reflection::interface_view>>>
      schemas_;
};

/// Returns the CLI's exit code for a failed call. A NOT_FOUND error maps to `exit_not_found` only if Troupe
/// itself (the router or an admin service) produced it. An application's NOT_FOUND may mean anything, so it
/// maps to `exit_failed`, like all other errors.
inline exit_code exit_code_of(const call_error& failure) {
  const bool is_from_framework =
      failure.attempts.empty() || is_admin_service(failure.target.substr(0, failure.target.rfind('.')));
  return failure.code == code::not_found && is_from_framework ? exit_not_found : exit_failed;
}

/// Returns `reply` if the call succeeded. Otherwise throws `command_error` with the call's full explanation.
template <class Results>
response<Results> response_or_throw(response<Results> reply) {
  if (!reply) throw command_error(exit_code_of(reply.error()), reply.error());
  return reply;
}

}  // namespace troupe::command
