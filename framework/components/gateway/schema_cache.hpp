// A cache of service schemas. It hands out only exposed methods (exposed_service.hpp), and treats a service
// without any like one that does not exist.
//
// Each service that a client has asked for gets a `reflection::schema_resolver`, which keeps its schema up to
// date from then on.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include <troupe/task.hpp>

#include "gateway/error_filter.hpp"
#include "gateway/exposed_service.hpp"
#include "gateway/route_table.hpp"
#include "http/port/port_state.hpp"

namespace troupe::gateway {

/// Thread-safe. Its tasks may run on any `executor`.
class schema_cache {
 public:
  /// `port` must outlive the cache.
  explicit schema_cache(const http::port_state& port)
      : node_(port.node), config_(port.config), log_hidden_(port.make_log()) {}

  /// Returns the cached schema, or null if it is missing, stale or hidden.
  service_ptr find_fresh(const std::string& service) const;
  /// Returns the service's schema, and waits for it if necessary. A service that is hidden or has never run
  /// is `unavailable` if it may still start, and otherwise `not_found`. Errors are ready to be sent to the
  /// client that `errors` belongs to.
  task<service_result> find(std::string service, error_filter errors);
  /// Like `find`, for a client without valid credentials. Returns null unless the service exposes a method.
  task<service_result> find_anonymous(std::string service, error_filter errors);
  /// Returns the schemas of all exposed, live services sorted by name, omitting those that cannot be fetched.
  task<std::vector<service_ptr>> find_all();
  /// Returns the routes of all services. It includes those that have left, so that their requests fail with
  /// `unavailable`. It waits for schemas only for the first table, and if no route matches `path`. A table
  /// that has a match is at most 100 ms out of date.
  task<std::shared_ptr<const route_table>> find_routes(std::string_view path);
  /// Returns true if `service` has an exposed method.
  task<bool> is_exposed(std::string service);
  /// Returns true if a lookup has found `service` in the member list, but no replica has provided its schema.
  bool lacks_schema_of(const std::string& service) const;
  /// Logs that a client asked for the hidden `method`, and how to expose it. Does nothing if `method` is
  /// null.
  void log_hidden(const reflection::method_view* method);

 private:
  struct entry {
    std::shared_ptr<reflection::schema_resolver> resolver;
    service_ptr schema{};  // made from the resolver's schema when a client last asked
  };

  /// Like `find`, but also returns hidden services.
  task<service_result> find_any(std::string service);
  /// Returns null if the service has no live replica, and has had none at any earlier lookup.
  std::shared_ptr<reflection::schema_resolver> resolver_of(const std::string& service);
  /// Returns the exposed part of `resolved`, which is the latest schema of `service`.
  service_ptr expose(const std::string& service, const interface_ptr& resolved);
  /// REQUIRES: the caller of these two holds `routes_mutex_`.
  void update_routes();
  std::vector<route_table::source> collect_route_sources();
  /// Returns the error for a service that has no resolver.
  task<error> explain_absence(std::string service);

  managed_node& node_;
  const options& config_;
  const http::log_function log_hidden_;
  const time_point started_at_ = runtime::now();
  mutable std::mutex mutex_;
  std::map<std::string, entry> entries_;
  std::set<std::string> departed_;  // the services for which a lookup has found only dead members

  std::mutex routes_mutex_;  // guards the remaining members, and is locked before `mutex_`
  std::shared_ptr<const route_table> routes_;
  time_point routes_checked_at_{};
  bool is_schema_pending_ = false;
  std::map<std::string, time_point> absent_since_;  // the services that do not serve
};

}  // namespace troupe::gateway
