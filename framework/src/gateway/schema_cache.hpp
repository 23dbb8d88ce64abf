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
#include <string>
#include <vector>

#include <kj/async.h>
#include <kj/timer.h>

#include <troupe/gateway/interface/options.hpp>

#include "gateway/error_filter.hpp"
#include "gateway/exposed_service.hpp"
#include "gateway/node_interface.hpp"

namespace troupe::gateway {

class schema_cache final : private kj::TaskSet::ErrorHandler {
 public:
  /// The arguments must outlive the cache.
  schema_cache(const node_interface& node, const options& config, kj::Timer& timer)
      : node_(node), config_(config), timer_(timer), started_at_(timer.now()), refreshes_(*this) {}

  /// Returns the cached schema, or null if it is missing, stale or hidden.
  service_ptr find_fresh(const std::string& service) const;
  /// Returns the service's schema, and fetches or refreshes it if necessary. If a refresh fails, returns the
  /// cached schema, so an error means that the schema has never been fetched, or that the service is hidden
  /// (`not_found`). Errors are ready to be sent to the client that `errors` belongs to.
  kj::Promise<service_result> find(const std::string& service, error_filter errors);
  /// Returns the schemas of all exposed, live services sorted by name, omitting those that cannot be fetched.
  kj::Promise<std::vector<service_ptr>> find_all();
  /// Returns true if `service` has a live replica, whether or not it is exposed.
  kj::Promise<bool> is_live(const std::string& service);
  /// Returns true if `service` has a live replica and an exposed method.
  kj::Promise<bool> is_live_and_exposed(const std::string& service);
  /// Logs that a client asked for the hidden `method`, and how to expose it. Does nothing if `method` is
  /// null.
  void log_hidden(const reflection::method_view* method) const;

 private:
  struct entry {
    service_ptr schema;
    kj::TimePoint fetched_at;
    // The node's count of membership changes when `schema` was last fetched.
    std::uint64_t membership_version = 0;
  };

  const entry* fresh_entry(const std::string& service) const;
  /// Like `find`, but also returns hidden services.
  kj::Promise<service_result> find_any(const std::string& service);
  kj::Promise<std::vector<std::string>> live_names();
  kj::Promise<service_result> fetch(const std::string& service);
  void taskFailed(kj::Exception&&) override {}  // if a refresh fails, the cached schema stays in use

  const node_interface& node_;
  const options& config_;
  kj::Timer& timer_;
  const kj::TimePoint started_at_;
  std::map<std::string, entry> entries_;  // failed lookups are not cached
  kj::TaskSet refreshes_;
};

}  // namespace troupe::gateway
