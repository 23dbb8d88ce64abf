// A cache of service schemas. The first call to a service fetches its schema from a replica, and later calls
// use the cached copy. The cache hands out only exposed methods (exposed_service.hpp), and treats a service
// without any like one that does not exist.
//
// An entry is refreshed when the cluster's membership changes, because a new node may run a release with more
// methods. An entry older than five seconds is used as it is and refreshed in the background
// (stale-while-revalidate). Entries are kept after the last replica is gone, so that calls during an outage
// still reach the router, which handles them and counts them in its metrics.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include <troupe/task.hpp>

#include "gateway/error_filter.hpp"
#include "gateway/exposed_service.hpp"
#include "gateway/node_interface.hpp"
#include "gateway/shared_event.hpp"
#include "http/port/executor.hpp"
#include "node/config/gateway_options.hpp"

namespace troupe::gateway {

/// Thread-safe. Its tasks may run on any `executor`.
class schema_cache {
 public:
  /// Schemas are fetched on `tasks`. The arguments must outlive the cache.
  schema_cache(const node_interface& node, const options& config, http::executor& tasks);

  /// Returns the cached schema, or null if it is missing, stale or hidden.
  service_ptr find_fresh(const std::string& service) const;
  /// Returns the service's schema, and fetches or refreshes it if necessary. If a refresh fails, returns the
  /// cached schema, so an error means that the schema has never been fetched, or that the service is hidden
  /// (`not_found`). Errors are ready to be sent to the client that `errors` belongs to.
  task<service_result> find(std::string service, error_filter errors);
  /// Like `find`, for a client without valid credentials. Returns null unless the service exposes a method
  /// that is marked as anonymous.
  task<service_result> find_anonymous(std::string service, error_filter errors);
  /// Returns the schemas of all exposed, live services sorted by name, omitting those that cannot be fetched.
  task<std::vector<service_ptr>> find_all();
  /// Returns true if `service` has an exposed method.
  task<bool> is_exposed(std::string service);
  /// Logs that a client asked for the hidden `method`, and how to expose it. Does nothing if `method` is
  /// null.
  void log_hidden(const reflection::method_view* method);

 private:
  struct entry {
    service_ptr schema;
    time_point fetched_at;
    // The node's count of membership changes when `schema` was last fetched.
    std::uint64_t membership_version = 0;
  };
  /// A fetch in flight, which all requests for the same service share.
  struct pending_fetch {
    shared_event finished;
    std::optional<service_result> outcome;  // valid once `finished` is set
  };
  struct cache_lookup {
    service_ptr schema;                    // null if it has never been fetched
    std::shared_ptr<pending_fetch> fetch;  // null if the request need not wait for a fetch
  };

  // These two functions require `mutex_` to be held.
  const entry* fresh_entry(const std::string& service) const;
  std::shared_ptr<pending_fetch> start_fetch(const std::string& service);

  /// Returns the cached schema, and starts a fetch unless it is fresh.
  cache_lookup look_up(const std::string& service);
  /// Like `find`, but also returns hidden services.
  task<service_result> find_any(std::string service);
  task<> complete_fetch(std::string service, std::shared_ptr<pending_fetch> pending);
  task<service_result> fetch(std::string service);

  const node_interface& node_;
  const options& config_;
  http::executor& tasks_;
  const http::log_function log_hidden_;
  const time_point started_at_;
  mutable std::mutex mutex_;              // guards the following members
  std::map<std::string, entry> entries_;  // failed lookups are not cached
  std::map<std::string, std::shared_ptr<pending_fetch>> fetches_;
};

}  // namespace troupe::gateway
