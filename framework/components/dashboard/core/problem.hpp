// The problems that the dashboard's overview lists, the rules that find them, and the log that tracks when
// they begin and end. framework/docs/guides/dashboard.md has the condition for each kind.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/time.hpp>

#include "dashboard/core/cluster_history.hpp"

namespace troupe::dashboard {

enum class problem_kind : std::uint8_t {
  gateway_isolated,
  no_replicas,
  node_down,
  gateway_failures,
  gateway_connections,
  gateway_denials,
  store,
  load_shedding,
  timeouts,
  errors,
  latency,
  stuck,
  not_ready,
  ejected,
  slow,
  crash,
  node_restarted,
  stuck_messages,
  dead_letters,
  certificate,
  disagreement,
  no_status,
};
std::string_view to_string(problem_kind kind);

enum class severity : std::uint8_t { critical, warning };

/// `kind`, `service` and `node` identify a problem. Its other members may change while it lasts.
struct problem {
  problem_kind kind{};
  dashboard::severity severity = severity::warning;
  std::string service, node;  // either may be empty
  std::string title;          // one short sentence, without a period
  std::string detail;         // the measurements, and the remedy if there is an obvious one
  double magnitude = 0;       // a share or a latency, for the kinds that have one; higher is worse
  std::string caller{};       // for an ejected replica, one of the nodes that eject it
  time_point since{};         // set by `problem_log`
  std::optional<time_point> resolved_at{};
};

/// How long an event without a duration, such as a crash, is listed as a problem.
inline constexpr duration recent_event_window = counter_retention;
/// The shares of calls with server errors at which a warning and a critical problem begin.
inline constexpr double warning_error_share = .01, critical_error_share = .05;

/// Returns the problems that the cluster has now.
std::vector<problem> find_problems(const cluster_history& history);
/// Appends the problems that concern a service or one of its replicas.
void find_service_problems(const cluster_history& history, std::vector<problem>& problems);
/// Appends the problems of the requests and connections that gateways reject.
void find_gateway_problems(const cluster_history& history, std::vector<problem>& problems);

/// Returns true if a node that should be serving is dead, suspected, or fails to respond to polls.
bool is_down(const node_history& node);

/// Not thread-safe.
class problem_log {
 public:
  /// The limit on active problems, and separately on resolved ones.
  static constexpr std::size_t max_problems = 200;

  /// Makes `current` the active problems, and marks the previous ones that it lacks as resolved. A problem
  /// that returns within a minute keeps its `since`, so that an intermittent one is listed only once.
  void update(std::vector<problem> current, time_point now);

  /// The most severe problems come first.
  const std::vector<problem>& active() const { return active_; }
  /// Includes the problems that did not fit into `active`.
  std::size_t active_count() const { return active_count_; }
  /// The problems that ended within `retention`, the latest first. Each is described as at its worst.
  const std::vector<problem>& resolved() const { return resolved_; }

 private:
  std::vector<problem> active_, resolved_;
  std::vector<problem> worst_;  // each active problem as it was at its worst
  std::size_t active_count_ = 0;
};

}  // namespace troupe::dashboard
