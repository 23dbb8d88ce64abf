// The demo's environment: a local search cluster, the load on it, and accessors that observe the cluster
// through the admin service.
#pragma once

#include <cstdint>
#include <filesystem>
#include <load/generator.hpp>
#include <local_cluster/local_cluster.hpp>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/node.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "tick_reader.hpp"

namespace troupe::demo {

struct settings {
  double queries_per_second = 200;
  double clicks_per_second = 20;
  std::filesystem::path cluster_file;
  bool dashboard = false;
};

/// The state of one replica, as reported by the callers' routers.
struct replica_view {
  bool known = false;
  bool avoided = true;  // true if no router considers the replica healthy
  std::string state;    // "healthy", or the reason why the replica is avoided
};

class fixture {
 public:
  /// Starts the cluster in a temporary directory, waits until it is ready, and starts the load.
  static result<std::unique_ptr<fixture>> start(const settings& config);
  ~fixture();
  fixture(const fixture&) = delete;
  fixture& operator=(const fixture&) = delete;

  local::local_cluster& cluster() { return *cluster_; }
  const load::generator& queries() const { return *queries_; }
  const load::generator& clicks() const { return *clicks_; }
  /// Returns the status of the stream of numbered ticks that the demo reads from the `feed.Ticker` service.
  tick_reader::status ticks() const { return ticks_->snapshot(); }
  std::vector<std::string> members() const;
  std::string member_state(const std::string& node) const;

  /// Returns how the routers of the search frontends see `node` as a replica of `service`. The replica counts
  /// as avoided only if no frontend considers it healthy.
  replica_view view_from_fronts(const std::string& service, const std::string& node) const;
  /// Returns the total bytes that the frontends have sent on their open connections to `node`.
  std::uint64_t bytes_sent_to(const std::string& node) const;
  /// Returns the number of requests that each shard replica has received since it started. Replicas that do
  /// not respond are omitted.
  std::map<std::string, std::uint64_t> request_counts() const;
  /// Injects `delay` into every request to `service` on `node`. A delay of zero clears the fault.
  result<void> inject_delay(const std::string& node, const std::string& service, duration delay) const;
  /// Stops the load and returns the number of `recordClick` calls that were executed more than once. The
  /// method is non-idempotent, so the number should be zero.
  result<std::uint64_t> stop_and_count_duplicates();
  /// Starts or restarts the demo's load: search queries, `recordClick` calls, and a stream from
  /// `feed.Ticker`.
  void start_load(const settings& config);
  /// Returns the URL of the cluster's dashboard, which includes the operator's token. It is empty
  /// without `settings::dashboard`.
  const std::string& dashboard_url() const { return dashboard_url_; }

 private:
  fixture(local::local_cluster cluster, node observer, std::filesystem::path directory);
  std::optional<node_id> id_of(const std::string& node) const;
  std::vector<node_id> fronts() const;

  std::filesystem::path directory_;
  std::string dashboard_url_;
  std::optional<local::local_cluster> cluster_;
  node observer_;
  std::unique_ptr<load::generator> queries_;
  std::unique_ptr<load::generator> clicks_;
  std::unique_ptr<tick_reader> ticks_;
};

}  // namespace troupe::demo
