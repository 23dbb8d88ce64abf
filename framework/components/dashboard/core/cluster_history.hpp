// The last 15 minutes of a cluster, as the dashboard shows them: time series for each service, replica and
// node, the counters of the last minute, and a list of events. It does no I/O and is not thread-safe.
//
// Memory is bounded as follows. `poll_interval` grows with the cluster, so that the series of all running
// nodes and replicas have at most 90,000 and 450,000 points. At most `max_departed` nodes, and as many
// replicas, are kept after they have gone. Apart from that, the history holds each node's last response.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "cluster_view/core/node_status.hpp"
#include "dashboard/core/event_timeline.hpp"
#include "membership/swim/event_history.hpp"
#include "membership/swim/member.hpp"

namespace troupe::dashboard {

using cluster_view::add;
using cluster_view::call_counts;
using cluster_view::caller_counts;
using cluster_view::client_counters;
using cluster_view::gateway_counters;
using cluster_view::gateway_outcome;
using cluster_view::hosted_service;
using cluster_view::increase;
using cluster_view::network_counts;
using cluster_view::node_status;
using cluster_view::replica_counters;
using cluster_view::server_counters;

inline bool has_departed(const membership::member& member) {
  return member.state == membership::state::dead || member.state == membership::state::left;
}

/// The outcome of polling every member of the cluster once.
struct poll_result {
  time_point time{};    // when the poll ended
  std::string gateway;  // the name of the polling node
  /// The gateway's member list, including the members that are dead or have left.
  std::vector<membership::member> members;
  std::vector<membership::past_event> events;  // the membership events since the previous poll
  /// The response of each member that was polled, by its name. A member that has just joined has none.
  std::map<std::string, result<node_status>> statuses;
  /// The reason why the gateway's member list may be wrong, or an empty string.
  std::string connectivity_problem;
  std::vector<std::string> unreachable_seeds;  // each has an address and an error message
};

/// How long the history keeps a point, a departed node or replica, and a resolved problem.
inline constexpr duration retention = 15min;
/// The shortest time between two polls while no page is open.
inline constexpr duration idle_poll_interval = 15s;
/// The shortest time between two calls of one poll.
inline constexpr duration min_call_spacing = 10ms;
/// Current rates and percentiles are computed over this time, or over one poll if that is longer.
inline constexpr duration current_window = 10s;
/// How long the full counters of a replica are kept.
inline constexpr duration counter_retention = 1min;
inline constexpr std::size_t max_departed = 1000;
/// A service without replicas is added, because calls to it fail, only while there are fewer services than
/// this.
inline constexpr std::size_t max_services = 1000;
/// Fewer calls than this, within the current window, are too few to draw a conclusion from.
inline constexpr double min_calls = 3;

// The points of the time series. Rates are per second, and latencies are in seconds. NaN means "no data".
inline constexpr float no_data = std::numeric_limits<float>::quiet_NaN();

struct service_point {
  float requests = 0, errors = 0, shed = 0;  // counted by the replicas
  float failed_calls = 0, retried = 0;       // counted by the callers
  float p50 = no_data, p90 = no_data, p99 = no_data;
};
struct gateway_point {
  float external = 0, rejected = 0;
};
struct replica_point {
  float requests = no_data;
  float latency = no_data;  // see `typical_latency`
};
struct node_point {
  float cpu = no_data;  // in cores
  float resident_bytes = no_data, event_loop_lag = no_data, connections = no_data;
};
/// Every series has one point for each poll since its subject appeared. Its last point therefore belongs to
/// the last element of `cluster_history::times`.
template <class Point>
using series = std::deque<Point>;

/// Returns the median latency at a replica plus the mean network time, in seconds. Returns NaN
/// if the replica executed no call.
double typical_latency(const replica_counters& counters);

/// Returns true if loads and saves took 100 ms or more on average, and at least a second in total.
bool has_slow_store(const replica_counters& counters);

/// The increase of some counters between two polls.
template <class Counters>
struct interval {
  time_point end{};
  Counters counters;
};
/// Returns the sum of the intervals that ended after `start`.
template <class Counters>
Counters sum_since(const std::deque<interval<Counters>>& intervals, time_point start) {
  Counters sum;
  for (const auto& entry : intervals)
    if (entry.end > start) add(sum, entry.counters);
  return sum;
}

struct node_history {
  membership::member member;  // as of the last poll that listed it
  std::string reporter;       // the node that suspects this one or has declared it dead; may be empty
  std::optional<time_point> departed_at;  // set if the node is dead, has left, or is no longer listed
  std::deque<time_point> restarts;        // the latest times at which it started again without having left
  std::optional<node_status> status;      // its last response
  time_point responded_at{};              // the time of the poll to which it responded
  std::uint32_t missed_polls = 0;         // the number of polls since that response
  error poll_error;                       // why the last poll failed, if `missed_polls` is positive
  std::pair<std::uint64_t, std::uint64_t> last_action;  // the epoch and number of its last known action
  series<node_point> points;

  /// Returns the node's response to the last poll, or null.
  const node_status* current_status() const { return status && missed_polls == 0 ? &*status : nullptr; }
  /// Returns the names of the services that the node hosts, or hosted until it departed, without the admin
  /// service.
  std::vector<std::string> services() const;
  bool hosts(const std::string& service) const;
};

struct replica_history {
  std::optional<time_point> departed_at;   // set if the node has departed or no longer hosts the service
  time_point store_problem_since = never;  // since when it has reported a `store_problem`
  time_point starting_since = never;       // since when it has been `starting`
  std::vector<std::string> ejected_by;     // the callers that eject the replica now
  std::string ejection_reason;             // of one of those callers
  std::deque<interval<replica_counters>> intervals;  // one for each poll within `counter_retention`
  series<replica_point> points;
};

struct service_counters {
  server_counters server;
  client_counters client;

  static auto fields_of(auto& self) { return std::tie(self.server, self.client); }
};

struct service_history {
  std::map<std::string, replica_history> replicas;   // by node name; empty only while its calls fail
  std::deque<interval<service_counters>> intervals;  // one for each poll within `current_window`
  service_counters current;                          // the sum of `intervals`
  series<service_point> points;
  /// The last poll at which the actor store was unavailable, failing or slow for a replica.
  std::optional<time_point> last_store_fault;
};

class cluster_history {
 public:
  /// Adds a poll, and drops the data that has become too old. REQUIRES: `poll.time` is later than `now()`.
  void add_poll(poll_result poll);
  /// Returns the time between two polls while a page is open: 2 s, or 10 ms for each node, or 2 ms for each
  /// replica, whichever is longest.
  duration poll_interval() const;

  /// Returns the time of the last poll.
  time_point now() const { return times_.empty() ? time_point{} : times_.back(); }
  /// The times of the points of all series, oldest first.
  const std::deque<time_point>& times() const { return times_; }
  /// The current counters are those of the intervals that ended after this time.
  time_point window_start() const { return now() - current_window; }
  /// Returns `count`, which covers the current window, per second. Returns NaN until the second poll.
  double rate_of(double count) const;

  /// Every replica's node is in `nodes`.
  const std::map<std::string, service_history>& services() const { return services_; }
  const std::map<std::string, node_history>& nodes() const { return nodes_; }
  /// Returns what `node` reported about `service` in the last poll, or null.
  const hosted_service* find_hosted(const std::string& node, const std::string& service) const;
  /// The sums over all services.
  const series<service_point>& cluster_points() const { return cluster_points_; }
  /// The sums over all gateways. The counters cover the current window.
  const series<gateway_point>& gateway_points() const { return gateway_points_; }
  gateway_counters gateway_traffic() const { return sum_since(gateway_intervals_, window_start()); }
  const event_timeline& events() const { return events_; }
  event_timeline& events() { return events_; }
  /// The name of the gateway's node.
  const std::string& gateway() const { return gateway_; }
  const std::string& connectivity_problem() const { return connectivity_problem_; }
  const std::vector<std::string>& unreachable_seeds() const { return unreachable_seeds_; }

 private:
  void add_membership_event(const membership::past_event& event);
  void update_members(std::vector<membership::member> members);
  void update_replicas();
  /// Appends an empty interval and an empty point to everything, for `add_status` to fill in.
  void begin_interval();
  void add_status(const std::string& name, node_history& node, node_status status, duration elapsed);
  void add_counters(const std::string& name, const node_status& status, const node_status& previous,
                    double scale);
  void add_client_counters(const std::string& service, const client_counters& counters);
  void update_store_health(const std::string& node, const node_status& status);
  void add_ejections(const std::string& caller, const node_status& status);
  void end_interval(duration elapsed);
  void drop_old_data();
  void drop_departed();
  replica_history* find_replica(const std::string& service, const std::string& node);

  std::deque<time_point> times_;
  double window_seconds_ = 0;
  std::map<std::string, node_history> nodes_;
  std::map<std::string, service_history> services_;
  series<service_point> cluster_points_;
  series<gateway_point> gateway_points_;
  std::deque<interval<gateway_counters>> gateway_intervals_;
  event_timeline events_;
  std::string gateway_, connectivity_problem_;
  std::vector<std::string> unreachable_seeds_;
};

}  // namespace troupe::dashboard
