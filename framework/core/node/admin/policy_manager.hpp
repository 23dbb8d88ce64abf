// Decides which traffic policy a node uses for each service. The first of these that exists applies:
//
// 1. The policy that an operator has applied. Membership replicates it, and the node saves it to disk.
// 2. The entry in the node's own policy file, which the node reloads when it changes.
// 3. If the node is only a caller, the entry in the file of the service's oldest serving version.
//
// A file thus never affects other nodes' calls to a service that its node does not host. If the cluster
// requires certificates, each node checks that an operator has signed a revision, however it has arrived.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <spdlog/logger.h>

#include "base/os/background_writer.hpp"
#include "base/rpc/traffic_policy.hpp"
#include "net/security/signature.hpp"
#include "net/timer.hpp"
#include "runtime/rate_limited_logger.hpp"
#include "traffic_policy/policy_store.hpp"

namespace troupe {

class managed_node;
class replica_table;

/// Fails with `failed_precondition` unless the author of `revision` has signed it as an operator of
/// `cluster`.
result<void> check_policy_signature(const policy_revision& revision, const std::string& cluster,
                                    security::signature_verifier& verifier);

/// Returns the entry of the replicas' policy files that the callers of `service` use, which may be empty.
std::string policy_file_for_callers(const replica_table& replicas, const std::string& service);

/// Turns the texts of revisions into the policies that a node's routers and servers use. Not thread-safe.
class traffic_policy_loader {
 public:
  /// Returns the policies in `current`, which has the newest revision of each service. Parses and logs only
  /// the revisions that have changed, so an unchanged policy keeps its address. An invalid revision counts as
  /// no policy.
  std::shared_ptr<const rpc::traffic_policies> update(const std::vector<policy_revision>& current,
                                                      spdlog::logger& log);

 private:
  struct loaded_revision {
    policy_revision revision;
    std::shared_ptr<const rpc::traffic_policy> policy;  // null if the revision is empty or invalid
  };

  std::map<std::string, loaded_revision> loaded_;
};

/// Once the node has started, only its first event loop may call the functions, unless noted otherwise.
class policy_manager {
 public:
  using texts_by_service = std::map<std::string, std::string>;

  /// Reads the policy file and the saved revisions. `node` needs only its options until `start`.
  static result<std::unique_ptr<policy_manager>> create(
      managed_node& node, std::shared_ptr<spdlog::logger> log,
      const std::optional<security::credentials>& credentials);
  /// Puts the policies into effect. `announce` receives the entries of the file at each reload. If it fails,
  /// the node keeps the old entries.
  void start(std::function<result<void>(const texts_by_service&)> announce);
  void stop();

  const texts_by_service& file_texts() const { return file_texts_; }
  const std::shared_ptr<policy_store>& store() const { return store_; }
  void on_replicas_changed(const std::set<std::string>& services);
  void set_trust_anchors(std::vector<security::certificate> roots);

  struct report {
    std::vector<policy_revision> revisions;
    std::optional<policy_revision> in_effect{};  // for one service; its author may be `policy_file_author`
    bool is_saving = false, is_saved = false;
  };
  /// Reports the history of `service`, or the newest revision of each service if it is empty. Thread-safe.
  void list(std::string service, std::function<void(report)> on_result);
  /// See `policy_store::add` and `gossip_actor::change_value`. Thread-safe.
  void add(std::vector<policy_revision> revisions, std::function<void(result<void>)> on_done);
  /// Returns the number of revisions from peers that were malformed or lacked a valid signature. Thread-safe.
  std::uint64_t rejected_count() const { return rejected_count_; }

 private:
  /// The entry of a policy file that the callers of a service use.
  struct replica_file {
    std::string text;
    bool includes_this_node = false;  // this node is a replica of the service
    friend bool operator==(const replica_file&, const replica_file&) = default;
  };

  policy_manager(managed_node& node, std::shared_ptr<spdlog::logger> log);
  result<void> read_file();
  result<void> restore();
  void save();
  void poll_file();
  std::vector<policy_revision> policies_in_effect() const;
  void publish();
  std::string find_disagreement(const std::string& service) const;
  void report_soon();
  void report_disagreements();

  managed_node& node_;
  std::shared_ptr<spdlog::logger> log_;
  runtime::rate_limited_logger log_rejection_;
  std::optional<security::signature_verifier> verifier_;  // set if revisions must be signed
  std::shared_ptr<policy_store> store_;
  traffic_policy_loader loader_;
  texts_by_service file_texts_;
  std::string loaded_file_version_, polled_file_version_, file_error_;
  std::map<std::string, replica_file> replica_files_;              // without the services that have no entry
  std::function<result<void>(const texts_by_service&)> announce_;  // empty until `start`
  std::unique_ptr<net::timer> timer_;
  time_point report_at_ = never;
  std::string saved_path_;  // empty without a state directory
  std::atomic<bool> is_saved_ = false;
  std::atomic<std::uint64_t> rejected_count_ = 0;
  os::background_writer writer_;
};

}  // namespace troupe
