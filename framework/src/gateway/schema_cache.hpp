// A cache of service schemas. The first call to a service fetches its schema from a replica, and later calls
// use the cached copy.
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

#include "gateway/node_interface.hpp"

namespace troupe::gateway {

class schema_cache final : private kj::TaskSet::ErrorHandler {
 public:
  /// The arguments must outlive the cache.
  schema_cache(const node_interface& node, kj::Timer& timer)
      : node_(node), timer_(timer), started_at_(timer.now()), refreshes_(*this) {}

  /// Returns the cached schema, or null if it is missing or stale.
  interface_ptr find_fresh(const std::string& service) const;
  /// Returns the service's schema, and fetches or refreshes it if necessary. If a refresh fails, returns the
  /// cached schema, so an error means that the schema has never been fetched.
  kj::Promise<interface_result> find(const std::string& service);
  /// Returns the sorted names of the services that have a live replica.
  kj::Promise<std::vector<std::string>> service_names();
  /// Returns the schemas of all live services, omitting those that cannot be fetched.
  kj::Promise<std::vector<interface_ptr>> find_all();

 private:
  struct entry {
    interface_ptr schema;
    kj::TimePoint fetched_at;
    // The node's count of membership changes when `schema` was last fetched.
    std::uint64_t membership_version = 0;
  };

  kj::Promise<interface_result> fetch(const std::string& service);
  void taskFailed(kj::Exception&&) override {}  // if a refresh fails, the cached schema stays in use

  const node_interface& node_;
  kj::Timer& timer_;
  const kj::TimePoint started_at_;
  std::map<std::string, entry> entries_;  // failed lookups are not cached
  kj::TaskSet refreshes_;
};

}  // namespace troupe::gateway
