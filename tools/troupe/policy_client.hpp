// Reads and changes a cluster's traffic policies through the admin service of one node.
#pragma once

#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "connection.hpp"
#include "membership/swim/policy_store.hpp"
#include "node/config/traffic_policy_file.hpp"

namespace troupe::command {

/// Returns the lines that only one of two canonical texts has: the removed ones after "- ", and then the
/// added ones after "+ ".
std::vector<std::string> diff_policies(std::string_view before, std::string_view after);

/// All functions throw `command_error` on failure.
class policy_client {
 public:
  /// Reads the policies from the first of `candidates` that responds. `cluster` must outlive this object.
  policy_client(const connection& cluster, const std::vector<membership::member>& candidates);
  explicit policy_client(const connection& cluster) : policy_client(cluster, cluster.live_members()) {}

  /// Returns the node that has responded.
  const membership::member& source() const { return source_; }
  /// Returns the newest revision of each service.
  const std::vector<membership::policy_revision>& newest() const { return newest_; }
  /// Returns an empty revision with version 0 if the service has none.
  membership::policy_revision newest_of(const std::string& service) const;
  /// Returns the policy of `service` as the nodes read it, so an invalid one has no settings.
  rpc::traffic_policy policy_of(const std::string& service) const;
  /// Fetches the revisions of `service`, newest first.
  std::vector<membership::policy_revision> history(const std::string& service) const;

  /// Prints how `tables` differ from the cluster's policies, and checks those that do. Returns true if any
  /// does.
  bool diff(const common_options& common, const std::vector<policy_table>& tables) const;
  /// Checks and applies those of `tables` that differ from the cluster's policies, waits for up to 5 s until
  /// all members have them, and prints the outcome. Fails if one of them has changed since this object read
  /// it.
  void apply(const common_options& common, const std::vector<policy_table>& tables) const;
  /// Lets `change` modify the policy of a running service, and applies the result.
  void edit(const common_options& common, const std::string& service,
            const std::function<void(rpc::traffic_policy&)>& change) const;

 private:
  /// Checks the tables that differ from the cluster's policies, and returns their next revisions.
  std::vector<membership::policy_revision> check_changes(const std::vector<policy_table>& tables) const;
  /// Prints the changes of `tables`. `verb` is "applied" or "would apply". Returns the same data as JSON, and
  /// prints nothing if that format is selected.
  nlohmann::ordered_json report_changes(const common_options& common, const std::vector<policy_table>& tables,
                                        const std::string& verb) const;

  const connection& cluster_;
  membership::member source_;
  std::vector<membership::policy_revision> newest_;
};

}  // namespace troupe::command
