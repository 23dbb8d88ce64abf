// The replicas that one node hosts: what it announces about them, and how other versions affect them.
//
// Whenever the versions of a hosted service change, this class compares schemas (versions/schema_gate.hpp),
// adds the access rules of older versions, and passes the outcome to the server and to gossip.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/task.hpp>

#include "node/admin/fetch_schema.hpp"
#include "node/admin/managed_node.hpp"
#include "node/admin/policy_manager.hpp"
#include "node/node_authorization.hpp"
#include "node/versions/schema_gate.hpp"

namespace troupe {

/// Thread-safe.
class local_replicas {
 public:
  /// `node` and `authorization` must outlive this object.
  local_replicas(managed_node& node, const node_authorization& authorization,
                 policy_manager::texts_by_service policy_files)
      : node_(node),
        authorization_(authorization),
        policy_files_(std::move(policy_files)),
        has_joined_(node.options.join.empty()) {}

  /// Adds a service that is about to start, and fills in the methods of `spec`. Call `announce` or `remove`
  /// next. Fails if the name is taken, if this node may not serve it, or if its announcement is too large.
  result<void> add(const interface_descriptor& interface, server::service_spec& spec);
  void announce(const std::string& service);
  void remove(const std::string& service);
  /// See `node_access::replace_interface`. Blocks until the server uses the new interface.
  result<void> replace_interface(const std::string& service, const interface_descriptor* interface);

  /// Call this after each change of the service's entry in `managed_node::health`.
  void refresh(const std::string& service);
  /// Until this is called, the services are announced as starting, because the other versions are unknown.
  void on_joined();
  /// Fails, and changes nothing, if the announcement of the hosted services would become too large.
  result<void> set_policy_files(const policy_manager::texts_by_service& texts);

  /// Returns null if the service is not advertised.
  const interface_descriptor* interface_of(std::string_view service) const;
  std::map<std::string, const interface_descriptor*> interfaces() const;
  bool has_joined() const;
  /// Returns true if the node has joined, and no other version keeps `service` from becoming ready.
  bool may_serve(const std::string& service) const;
  /// See `managed_node::explain_access`.
  access_explanation explain_access(std::string_view principal, const end_user* user,
                                    const std::string& service, const method_descriptor& method) const;

 private:
  using ordered_versions = std::vector<versions::service_version>;
  struct record {
    const interface_descriptor* interface = nullptr;  // null if the service is not advertised
    membership::service_entry entry;                  // without the health and the policy file
    security::authorizer own_rules{};
    versions::schema_gate gate{entry.schema_digest};
    time_point verdict_expires_at = never;
    server::service_spec methods{};  // the argument of `server_group::set_methods`
    bool has_started = false;
    std::shared_ptr<const replica_table::listener> listener{};
  };

  task<> refresh_at(std::string service, time_point time);
  /// Handles an attempt to fetch the schema with `digest`. Returns true if another one is needed.
  bool compare_schema(const std::string& service, const interface_descriptor* own, std::uint64_t digest,
                      const result<fetched_schema>& other);

  // The caller of these functions must hold `mutex_`.

  result<record> make_record(const std::string& service, const interface_descriptor& interface,
                             std::uint32_t weight) const;
  /// Brings `replica` up to date with the other versions. Returns true if its `methods` have changed.
  bool follow_versions(record& replica);
  /// Returns true if the gate is open.
  bool apply_gate(record& replica, const ordered_versions& ordered);
  /// Sets the authorizer in `methods`, and returns a hash of the rules that it has added.
  std::uint64_t add_older_rules(record& replica, const ordered_versions& ordered);
  /// Calls `follow_versions`, and informs the server and gossip.
  void update(record& replica);
  void update_all();
  versions::version_id version_of(const record& replica) const;
  /// Returns the services that are advertised, or will be once they have started.
  std::vector<membership::service_entry> hosted_services() const;
  std::vector<membership::service_entry> advertised_services() const;
  /// Fails with `resource_exhausted` if `services` and their policies are too large for the registration that
  /// this node gossips.
  result<void> check_registration_size(std::vector<membership::service_entry> services,
                                       const policy_manager::texts_by_service& policy_files) const;
  void publish();

  managed_node& node_;
  const node_authorization& authorization_;
  mutable std::mutex mutex_;
  std::map<std::string, record, std::less<>> records_;
  policy_manager::texts_by_service policy_files_;
  std::vector<membership::service_entry> published_;
  bool has_joined_;
};

}  // namespace troupe
