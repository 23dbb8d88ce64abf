// Reads and changes a cluster's traffic policies through the admin services of its members.
//
// With a certificate, the command builds only on revisions whose signature it has checked itself. Otherwise a
// node could get its own settings signed.
#pragma once

#include <functional>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "connection.hpp"
#include "net/security/signature.hpp"
#include "node/config/traffic_policy_file.hpp"
#include "traffic_policy/policy_store.hpp"

namespace troupe::command {

/// Returns the lines that only one of two canonical texts has: the removed ones after "- ", and then the
/// added ones after "+ ".
std::vector<std::string> diff_policies(std::string_view before, std::string_view after);

/// Returns the first of `candidates` that responds, and the policy that it uses. Throws `command_error`.
std::pair<membership::member, rpc::traffic_policy> read_policy_in_effect(
    const connection& cluster, const std::vector<membership::member>& candidates, const std::string& service);

/// All functions throw `command_error` on failure.
class policy_client {
 public:
  /// Reads the policies from all members. `cluster` must outlive this object.
  explicit policy_client(const connection& cluster);

  /// Returns the newest revision of each service. If that has no settings, it gets those of the replicas'
  /// file.
  const std::vector<policy_revision>& newest() const { return newest_; }
  /// Returns an empty revision with version 0 if the service has none.
  policy_revision newest_of(const std::string& service) const;
  /// Fetches the revisions of `service`, newest first.
  std::vector<policy_revision> history(const std::string& service) const;

  /// Prints how `tables` differ from the cluster's policies, and checks those that do. Returns true if any
  /// does.
  bool diff(const common_options& common, const std::vector<policy_table>& tables) const;
  /// Checks and applies those of `tables` that differ from the cluster's policies, waits for up to 5 s until
  /// all members have them, and prints the outcome. Fails if one of them has changed since this object read
  /// it, or if a live member does not confirm all of `tables`, even those that were stored earlier.
  void apply(const common_options& common, const std::vector<policy_table>& tables) const;
  /// Lets `change` modify the policy of a running service, and applies the result.
  void edit(const common_options& common, const std::string& service,
            const std::function<void(rpc::traffic_policy&)>& change) const;
  /// Gives each policy that an operator has applied a new version with the same settings.
  void sign_all(const common_options& common) const;

 private:
  /// Returns false if this command has a certificate, and no trusted operator has signed `revision`.
  bool is_authentic(const policy_revision& revision) const;
  /// Signs and sends `revisions`, waits until all members have them and the earlier revisions `expected`, and
  /// prints the outcome with `make_report()`.
  void send(const common_options& common, std::vector<policy_revision> revisions,
            std::vector<policy_revision> expected,
            const std::function<nlohmann::ordered_json()>& make_report) const;
  /// Returns the distinct tables in the policy files of the serving replicas, where "" stands for none.
  std::set<std::string> file_texts_of(const std::string& service) const;
  /// Checks `tables`, and returns a revision for each that is not in effect yet. If all replicas
  /// have the same settings in their files, the revision is empty, so that later edits of those files take
  /// effect.
  std::vector<policy_revision> check_changes(const std::vector<policy_table>& tables) const;
  /// Prints the changes of `tables`. `verb` is "applied" or "would apply". Returns the same data as JSON, and
  /// prints nothing if that format is selected.
  nlohmann::ordered_json report_changes(const common_options& common, const std::vector<policy_table>& tables,
                                        const std::vector<policy_revision>& revisions,
                                        const std::string& verb) const;

  const connection& cluster_;
  std::vector<membership::member> members_;  // those that have responded
  std::set<std::string> unverified_;         // services whose newest revision is not authentic
  std::vector<policy_revision> newest_;
  std::map<std::string, std::set<std::string>> file_texts_;
  std::optional<security::credentials> signer_;
  mutable std::optional<security::signature_verifier> verifier_;
};

}  // namespace troupe::command
