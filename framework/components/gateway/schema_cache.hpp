// A cache of service schemas. It hands out only exposed methods (exposed_service.hpp), and treats a service
// without any like one that does not exist.
//
// Replicas gossip a digest of their schema. The first call after a change of the membership compares the
// digests, and waits until each new version has been fetched. Calls use the union of the running versions.
// Entries are kept after the last replica is gone, so that calls during an outage still reach the router,
// which handles them and counts them in its metrics.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <troupe/task.hpp>

#include "gateway/error_filter.hpp"
#include "gateway/exposed_service.hpp"
#include "http/port/executor.hpp"
#include "http/port/port_state.hpp"
#include "http/port/shared_event.hpp"

namespace troupe::gateway {

/// Thread-safe. Its tasks may run on any `executor`.
class schema_cache {
 public:
  /// Schemas are fetched on `tasks`. The arguments must outlive the cache.
  schema_cache(const http::port_state& port, http::executor& tasks)
      : node_(port.node), config_(port.config), tasks_(tasks), log_hidden_(port.make_log()) {}

  /// Returns the cached schema, or null if it is missing, stale or hidden.
  service_ptr find_fresh(const std::string& service) const;
  /// Returns the service's schema, and fetches or refreshes it if necessary. If a refresh fails, returns the
  /// cached schema. A service that is hidden or has never run is `unavailable` if it may still start, and
  /// otherwise `not_found`. Errors are ready to be sent to the client that `errors` belongs to.
  task<service_result> find(std::string service, error_filter errors);
  /// Like `find`, for a client without valid credentials. Returns null unless the service exposes a method.
  task<service_result> find_anonymous(std::string service, error_filter errors);
  /// Returns the schemas of all exposed, live services sorted by name, omitting those that cannot be fetched.
  task<std::vector<service_ptr>> find_all();
  /// Returns true if `service` has an exposed method.
  task<bool> is_exposed(std::string service);
  /// Returns true if a lookup has found `service` in the member list, but no replica has provided its schema.
  bool lacks_schema_of(const std::string& service) const;
  /// Logs that a client asked for the hidden `method`, and how to expose it. Does nothing if `method` is
  /// null.
  void log_hidden(const reflection::method_view* method);

 private:
  struct entry {
    service_ptr schema;
    std::uint64_t generation = 0;  // the value of `current_generation` at which `schema` was up to date
  };
  /// A refresh in flight, which all requests for the same service share.
  struct pending_refresh {
    http::shared_event finished;
    std::optional<service_result> outcome;  // valid once `finished` is set
    std::uint64_t generation = 0;           // likewise
  };
  struct version {
    result<interface_ptr> schema = error{code::unavailable, "no replica with that version is left"};
    http::shared_event was_tried;
    bool is_fetching = true;
  };
  struct version_set {
    std::map<std::uint64_t, std::shared_ptr<version>> by_digest;
    std::vector<interface_ptr> merged_versions;
    service_ptr merged;
  };
  using replicas_by_digest = std::map<std::uint64_t, std::vector<node_id>>;

  std::uint64_t current_generation() const { return node_.router().membership_version() + fetch_count_; }
  /// Like `find`, but also returns hidden services.
  task<service_result> find_any(std::string service);
  /// Returns the refresh in flight, or a new one, or a finished one if the entry is up to date.
  std::shared_ptr<pending_refresh> start_refresh(const std::string& service);

  // These functions run on `tasks_`.
  task<> refresh(std::string service, std::shared_ptr<pending_refresh> pending);
  task<result<replicas_by_digest>> find_replicas(std::string service);
  bool has_fetched(const std::string& service, std::uint64_t digest) const;
  /// Keeps trying for as long as a replica announces `digest`.
  task<> fetch(std::string service, std::uint64_t digest, std::shared_ptr<version> target);
  service_result merge_versions(const std::string& service, const replicas_by_digest& replicas);
  /// Keeps the services up to date that have had a call, even while they get none.
  task<> watch_membership();

  managed_node& node_;
  const options& config_;
  http::executor& tasks_;
  const http::log_function log_hidden_;
  const time_point started_at_ = runtime::now();
  std::map<std::string, version_set> versions_;  // used only on `tasks_`
  std::atomic<std::uint64_t> fetch_count_ = 0;
  mutable std::mutex mutex_;              // guards the following members
  std::map<std::string, entry> entries_;  // failed lookups are not cached
  std::map<std::string, std::shared_ptr<pending_refresh>> refreshes_;
  std::set<std::string> announced_;
};

}  // namespace troupe::gateway
