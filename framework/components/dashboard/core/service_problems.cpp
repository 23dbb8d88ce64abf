// The rules for the problems of services and replicas; see problem.hpp.
#include <algorithm>
#include <cmath>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "dashboard/core/problem.hpp"
#include "dashboard/core/text_format.hpp"

namespace troupe::dashboard {

namespace {

/// From this share on, errors with any code are a problem.
constexpr double total_failure_share = .9;
/// A replica that has been starting for this long is a problem.
constexpr duration max_start_time = 30s;

/// Returns the latency from which calls count as slow, compared with `baseline`. Both are in seconds.
double slow_threshold_for(double baseline) { return std::max(3 * baseline, baseline + to_seconds(10ms)); }

/// Returns true if `count` out of `total` calls is clearly more than the share `expected`: by 20 percentage
/// points, and by three standard deviations, so that a few calls do not reach it by chance.
bool is_clearly_above(double count, double total, double expected) {
  const double deviation = std::sqrt(std::max(expected * (1 - expected), 0.) / total);
  return count / total >= expected + std::max(.2, 3 * deviation);
}

/// Returns the number of requests that were cancelled before the replica had executed them.
double cancelled_before_execution(const call_counts& calls) {
  return std::min(calls.by_code[static_cast<std::size_t>(code::cancelled)], calls.total() - calls.executed());
}

/// Returns the stage that has shed the most requests. REQUIRES: `counters.total_shed()` is positive.
std::string main_stage_of(const replica_counters& counters) {
  return std::ranges::max_element(counters.shed, {}, [](const auto& stage) { return stage.second; })->first;
}

/// Returns the service nearest to `caller`, among itself and its direct and indirect dependencies, whose
/// store has had a fault at or after `start`.
std::optional<std::string> find_faulty_store(const cluster_history& history, const std::string& caller,
                                             time_point start) {
  const auto is_faulty = [start](const auto& entry) { return entry.second.last_store_fault >= start; };
  if (std::ranges::none_of(history.services(), is_faulty)) return std::nullopt;
  std::vector<std::string> reached{caller};
  for (std::size_t i = 0; i < reached.size(); ++i) {
    if (is_faulty(*history.services().find(reached[i]))) return reached[i];
    for (const auto& [name, service] : history.services())
      if (service.current.server.callers.contains(reached[i]) && std::ranges::count(reached, name) == 0)
        reached.push_back(name);
  }
  return std::nullopt;
}

std::string describe_store_fault(const std::string& service) {
  return "The probable cause is the actor store of " + service + ", which has been slow or failing.";
}

std::string describe_store_latency(const replica_counters& counters) {
  return "A load or save in the store takes " +
         format_seconds(counters.store_seconds / std::max(counters.store_operations, 1.)) + " on average.";
}

/// Finds the problems of one service.
class service_check {
 public:
  service_check(const cluster_history& history, const std::string& name, std::vector<problem>& problems)
      : history_(history), name_(name), service_(history.services().at(name)), problems_(problems) {
    for (const auto& [node, replica] : service_.replicas)
      if (!replica.departed_at && !is_down(history.nodes().at(node))) running_.emplace_back(node, &replica);
  }

  void run() {
    check_replica_count();
    check_load_shedding();
    check_timeouts();
    check_errors();
    check_store();
    check_inboxes();
    check_last_minute();
    for (const auto& [node, replica] : running_) check_replica(node, *replica);
    check_latencies();
    check_latency_increase();
  }

 private:
  /// Adds a problem. If the store can cause this kind of problem, the detail also describes the store.
  void report(problem_kind kind, severity level, std::string node, std::string title, std::string detail,
              double magnitude = 0) {
    using enum problem_kind;
    if (kind == load_shedding || kind == errors || kind == latency || kind == slow ||
        kind == stuck_messages) {
      if (const auto faulty = find_faulty_store(history_, name_, history_.window_start()))
        detail = describe_store_fault(*faulty) + " " + detail;
      else if (const auto& totals = service_.current.server.totals;
               kind != errors && totals.store_operations > 0)
        detail += " " + describe_store_latency(totals);
    }
    problems_.push_back(
        {kind, level, name_, std::move(node), std::move(title), std::move(detail), magnitude});
  }

  /// Returns the nodes of the running replicas for which `count` of the counters since `start` is positive,
  /// the highest first.
  std::vector<std::string> nodes_with(time_point start, const auto& count) const {
    std::multimap<double, std::string, std::greater<>> ranking;
    for (const auto& [node, replica] : running_)
      if (const double value = count(sum_since(replica->intervals, start)); value > 0)
        ranking.emplace(value, node);
    std::vector<std::string> nodes;
    for (auto& entry : ranking) nodes.push_back(std::move(entry.second));
    return nodes;
  }

  void check_replica_count() {
    if (!running_.empty()) return;
    std::vector<std::string> lost;
    for (const auto& [node, replica] : service_.replicas)
      if (is_down(history_.nodes().at(node)) && history_.nodes().at(node).hosts(name_)) lost.push_back(node);
    if (lost.empty() && service_.current.client.calls.errors() <= 0) return;
    report(problem_kind::no_replicas, severity::critical, "", name_ + " has no running replica",
           lost.empty() ? "Calls to it fail, because no node hosts it."
                        : "It has lost " + list_names(lost) + ".");
  }

  void check_load_shedding() {
    const auto& totals = service_.current.server.totals;
    const double throttled = service_.current.client.throttled;
    if (totals.total_shed() + throttled < min_calls) return check_congestion();
    // The callers throttle because the replicas reject, so the title names the replicas' stage.
    const std::string throttle_stage = "client_throttle";
    const auto stage = totals.total_shed() > 0 ? main_stage_of(totals) : throttle_stage;
    auto stages = totals.shed;
    stages[throttle_stage] = throttled;
    std::string detail;
    for (const auto& [name, count] : stages)
      if (count > 0)
        detail += (detail.empty() ? "Rejections by stage of overload control: " : ", ") +
                  format_number(history_.rate_of(count)) + "/s by " + name;
    detail += ". ";
    const auto nodes = nodes_with(history_.window_start(), std::mem_fn(&replica_counters::total_shed));
    if (!nodes.empty()) detail += describe_last_rejection(nodes);
    const double share = (totals.total_shed() + throttled) / std::max(totals.calls.total() + throttled, 1.);
    report(problem_kind::load_shedding,
           share >= critical_error_share ? severity::critical : severity::warning, "",
           name_ + " is shedding " + format_percent(std::min(share, 1.)) + " of its load (" + stage + ")",
           detail, share);
  }

  std::string describe_last_rejection(const std::vector<std::string>& nodes) const {
    std::string text = "This affects " + list_names(nodes) + ".";
    const auto* const hosted = history_.find_hosted(nodes.front(), name_);
    if (hosted == nullptr) return text;
    const auto stage =
        main_stage_of(sum_since(service_.replicas.at(nodes.front()).intervals, history_.window_start()));
    const auto message = hosted->rejections.find(stage);
    return message == hosted->rejections.end()
               ? text
               : text + " Latest rejection: " + message->second.last_message + ".";
  }

  void check_congestion() {
    std::vector<std::string> nodes;
    for (const auto& [node, replica] : running_)
      if (const auto* const hosted = history_.find_hosted(node, name_);
          hosted != nullptr && hosted->value("server_congested") > 0)
        nodes.push_back(node);
    if (!nodes.empty())
      report(problem_kind::load_shedding, severity::warning, "", name_ + " is congested",
             "Requests have waited past their deadline on " + list_names(nodes) + ".");
  }

  void check_timeouts() {
    for (const auto& [node, replica] : running_)
      if (const auto* const hosted = history_.find_hosted(node, name_);
          hosted != nullptr && !hosted->timeout_warning.empty()) {
        // A replica keeps its warning for a minute after the last timeout.
        if (const auto faulty = find_faulty_store(history_, name_, history_.window_start() - 1min))
          return report(problem_kind::timeouts, severity::warning, "",
                        "Requests to " + name_ + " keep timing out", describe_store_fault(*faulty));
        return report(problem_kind::timeouts, severity::warning, "",
                      "Handlers of " + name_ + " keep timing out",
                      "On " + node + ", " + hosted->timeout_warning + ".");
      }
  }

  /// Returns the start of the current window. If requests are rare, the window is extended until it holds
  /// `min_calls` of them, but no further, so that old errors stay resolved.
  time_point error_window_start() const {
    std::map<time_point, double, std::greater<>> requests_by_interval;
    for (const auto& [node, replica] : running_)
      for (const auto& entry : replica->intervals)
        requests_by_interval[entry.end] += entry.counters.calls.total();
    double later_requests = 0;
    for (const auto& [end, requests] : requests_by_interval) {
      if (end <= history_.window_start() && later_requests >= min_calls) return end;
      later_requests += requests;
    }
    return history_.now() - counter_retention;
  }

  void check_errors() {
    if (running_.empty()) return;  // `check_replica_count` reports the cause.
    const auto start = error_window_start();
    replica_counters totals;
    for (const auto& [node, replica] : running_) add(totals, sum_since(replica->intervals, start));
    const auto& client = service_.current.client.calls;
    const auto share_of = [](double errors, const call_counts& calls) {
      return errors >= min_calls ? errors / std::max(calls.total(), errors) : 0;
    };
    // Callers retry the requests that an unready replica rejects, so only a failure of the whole call counts.
    const auto count_errors = [](const replica_counters& counters) {
      return counters.calls.server_errors() - counters.unready_rejections;
    };
    const double server_share = share_of(count_errors(totals), totals.calls);
    const double client_share = share_of(client.server_errors(), client);
    const double share = std::max(server_share, client_share);
    if (share < warning_error_share) return check_error_increase();
    std::string detail;
    if (const auto nodes = nodes_with(start, count_errors); server_share > 0 && !nodes.empty())
      detail = format_percent(server_share) + " of the requests fail at the replicas, on " +
               list_names(nodes) + ". ";
    if (client.total() > 0)
      detail += "After retries, " + format_percent(client.server_errors() / client.total()) +
                " of the calls fail for their callers.";
    const auto status = (client_share > server_share ? client : totals.calls).most_common_server_error();
    report(problem_kind::errors, share >= critical_error_share ? severity::critical : severity::warning, "",
           name_ + " has " + format_percent(share) + " server errors (" + to_string(status) + ")", detail,
           share);
  }

  /// Returns the service's points that have requests and are over a minute old.
  std::vector<service_point> earlier_points() const {
    std::vector<service_point> earlier;
    auto time = history_.times().end() - static_cast<std::ptrdiff_t>(service_.points.size());
    for (const auto& point : service_.points)
      if (*time++ <= history_.now() - recent_event_window && point.requests > 0) earlier.push_back(point);
    return earlier;
  }

  /// Errors such as NOT_FOUND are normal for many services, so they are compared with the history.
  void check_error_increase() {
    const auto& totals = service_.current.server.totals;
    const double errors = totals.calls.errors() - totals.total_shed() - totals.unready_rejections;
    if (errors < min_calls) return;
    const double share = errors / totals.calls.total();
    const auto share_and_code =
        format_percent(share) + " (" + to_string(totals.calls.most_common_error()) + ")";
    if (share >= total_failure_share)
      return report(problem_kind::errors, severity::warning, "",
                    "Almost all requests to " + name_ + " fail: " + share_and_code,
                    "This code usually means that the requests are at fault, not the service.", share);
    double earlier_requests = 0, earlier_errors = 0;
    for (const auto& point : earlier_points()) {
      earlier_requests += static_cast<double>(point.requests);
      earlier_errors += static_cast<double>(std::max(point.errors - point.shed, 0.F));
    }
    if (earlier_requests > 0 &&
        is_clearly_above(errors, totals.calls.total(), earlier_errors / earlier_requests))
      report(problem_kind::errors, severity::warning, "",
             "Errors of " + name_ + " have risen to " + share_and_code,
             "Until a minute ago, " + format_percent(earlier_errors / earlier_requests) +
                 " of its requests failed.",
             share);
  }

  /// Compares the median latency with the earlier p90, so that a change in the mix of methods does not count.
  void check_latency_increase() {
    const auto& calls = service_.current.server.totals.calls;
    if (calls.executed() < min_calls) return;
    auto earlier = earlier_points();
    std::erase_if(earlier, [](const service_point& point) { return std::isnan(point.p90); });
    if (static_cast<double>(earlier.size()) < min_calls) return;
    std::ranges::sort(earlier, {}, &service_point::p90);
    const auto baseline_p90 = static_cast<double>(earlier[earlier.size() / 2].p90);
    const double median = calls.percentile(.5), threshold = slow_threshold_for(baseline_p90);
    if (median >= threshold && is_clearly_above(calls.count_slower_than(threshold), calls.executed(), .1))
      report(problem_kind::latency, severity::warning, "", "The latency of " + name_ + " has risen",
             "Its median is about " + format_seconds(median) +
                 ". Until a minute ago, 90% of its requests took under " + format_seconds(baseline_p90) + ".",
             median);
  }

  /// A replica briefly reports a problem whenever it takes over shards, so the problem must last.
  void check_store() {
    std::vector<std::string> nodes;
    std::string cause;
    for (const auto& [node, replica] : running_)
      if (const auto* const hosted = history_.find_hosted(node, name_);
          hosted != nullptr && replica->store_problem_since <= history_.window_start()) {
        nodes.push_back(node);
        cause = hosted->store_problem;
      }
    if (!nodes.empty())
      return report(problem_kind::store, severity::critical, "", name_ + " cannot serve its actors",
                    "On " + list_names(nodes) + ": " + cause + ".");
    nodes = nodes_with(history_.window_start(), std::mem_fn(&replica_counters::store_errors));
    if (!nodes.empty())
      return report(problem_kind::store, severity::warning, "",
                    "Store operations of " + name_ + " are failing",
                    "The errors are logged on " + list_names(nodes) + ".");
    nodes = nodes_with(history_.window_start(), has_slow_store);
    if (!nodes.empty())
      report(problem_kind::store, severity::warning, "", "The store of " + name_ + " is slow",
             describe_store_latency(
                 sum_since(service_.replicas.at(nodes.front()).intervals, history_.window_start())) +
                 " Check the database, and the network to it from " + list_names(nodes) + ".");
  }

  void check_inboxes() {
    double messages = 0, oldest_seconds = 0;
    for (const auto& [node, replica] : running_)
      if (const auto* const hosted = history_.find_hosted(node, name_)) {
        messages += hosted->value("actor_inbox_messages");
        oldest_seconds = std::max(oldest_seconds, hosted->value("actor_inbox_age_seconds"));
      }
    if (oldest_seconds >= to_seconds(1min))
      report(problem_kind::stuck_messages, severity::warning, "", "Messages to " + name_ + " are stuck",
             "Its inboxes hold " + pluralize(messages, "message") + ", and the oldest has waited for " +
                 format_seconds(oldest_seconds) +
                 ". To list them with their errors, run troupe actor pending " + name_ + ".",
             oldest_seconds);
  }

  /// Checks for rare events, which stay on the list for a minute.
  void check_last_minute() {
    const auto start = history_.now() - recent_event_window;
    if (const auto nodes = nodes_with(start, std::mem_fn(&replica_counters::restarts)); !nodes.empty())
      report(problem_kind::crash, severity::warning, "", name_ + " has crashed and restarted",
             "The cause is logged on " + list_names(nodes) + ".");
    if (const auto nodes = nodes_with(start, std::mem_fn(&replica_counters::dead_letters)); !nodes.empty())
      report(problem_kind::dead_letters, severity::warning, "", name_ + " has new dead letters",
             "Reminders or messages have used up their attempts. List them with troupe actor pending.");
  }

  void check_replica(const std::string& node, const replica_history& replica) {
    const auto subject = name_ + " on " + node;
    if (!replica.ejected_by.empty()) {
      report(problem_kind::ejected, severity::warning, node, subject + " is ejected",
             "The reason is: " + replica.ejection_reason + ". It is ejected, for at least one method, by " +
                 list_names(replica.ejected_by) + ".");
      problems_.back().caller = replica.ejected_by.front();
    }
    const auto& member = history_.nodes().at(node).member;
    const auto entry =
        std::ranges::find(member.registration.services, name_, &membership::service_entry::name);
    if (entry->stuck)
      report(problem_kind::stuck, severity::critical, node, subject + " is stuck",
             "It has work but makes no progress. Look for a handler that blocks its thread.");
    else if (member.mode != membership::mode::draining)
      check_readiness(node, replica, entry->readiness);
  }

  void check_readiness(const std::string& node, const replica_history& replica, ready_state state) {
    if (state == ready_state::ready) return;
    if (state == ready_state::starting && replica.starting_since > history_.now() - max_start_time) return;
    const auto* const hosted = history_.find_hosted(node, name_);
    // `check_store` reports a problem with the store.
    if (state != ready_state::refused && hosted != nullptr && !hosted->store_problem.empty()) return;
    const std::string condition(state == ready_state::starting ? "still starting" : to_string(state));
    std::string detail = "It accepts no requests.";
    if (hosted != nullptr && !hosted->unready_reason.empty())
      detail += " The reason is: " + hosted->unready_reason + ".";
    else if (hosted != nullptr && state == ready_state::starting)
      detail += " Its start hook has not returned.";
    report(problem_kind::not_ready, severity::warning, node, name_ + " on " + node + " is " + condition,
           detail);
  }

  /// Returns the counters of the replica's latest calls, or nothing if it had too few within a minute. The
  /// load balancer avoids a slow replica, so the current window may hold none of its calls.
  static std::optional<replica_counters> latest_calls_of(const replica_history& replica) {
    replica_counters sum;
    std::size_t interval_count = 0;
    for (auto entry = replica.intervals.rbegin(); entry != replica.intervals.rend(); ++entry) {
      add(sum, entry->counters);
      // Two intervals keep a brief pause from making a replica slow.
      if (++interval_count >= 2 &&
          std::max(sum.calls.executed(), cancelled_before_execution(sum.calls)) >= min_calls)
        return sum;
    }
    return std::nullopt;
  }

  void check_latencies() {
    std::map<std::string, replica_counters> measured;
    std::vector<std::string> mostly_cancelled;
    for (const auto& [node, replica] : running_)
      if (auto counters = latest_calls_of(*replica)) {
        if (cancelled_before_execution(counters->calls) > counters->calls.executed())
          mostly_cancelled.push_back(node);
        else
          measured.emplace(node, *std::move(counters));
      }
    // If all replicas have mostly cancellations, none of them is slower than the others.
    if (measured.empty()) return;
    for (const auto& node : mostly_cancelled)
      report(problem_kind::slow, severity::warning, node, name_ + " on " + node + " is slow",
             "Callers cancel most of its requests before it has executed them, usually because a hedged "
             "attempt on another replica responded first.");
    compare_latencies(measured);
  }

  void compare_latencies(const std::map<std::string, replica_counters>& measured) {
    std::vector<double> latencies;
    latencies.reserve(measured.size());
    for (const auto& [node, counters] : measured) latencies.push_back(typical_latency(counters));
    if (latencies.size() < 2) return;
    // Take the lower median, so that one slow replica out of two is compared with the fast one.
    std::ranges::sort(latencies);
    const double median = latencies[(latencies.size() - 1) / 2];
    const double threshold = slow_threshold_for(median);
    const auto count_slow = [threshold](const replica_counters& counters) {
      return counters.calls.count_slower_than(threshold - counters.network.mean());
    };
    double all_calls = 0, all_slow_calls = 0;
    for (const auto& [node, counters] : measured) {
      all_calls += counters.calls.executed();
      all_slow_calls += count_slow(counters);
    }
    for (const auto& [node, counters] : measured) {
      // If a service has both fast and slow methods, a replica's median can be high by chance.
      const double latency = typical_latency(counters), calls = counters.calls.executed();
      const double others_share = (all_slow_calls - count_slow(counters)) / (all_calls - calls);
      if (latency < threshold || !is_clearly_above(count_slow(counters), calls, others_share)) continue;
      const bool is_network = counters.calls.percentile(.5) < latency / 2;
      report(problem_kind::slow, severity::warning, node, name_ + " on " + node + " is slow",
             "Its calls take about " + format_seconds(latency) + ", and those of other replicas " +
                 format_seconds(median) + (is_network ? ". Most of that time is spent on the network." : "."),
             latency);
    }
  }

  const cluster_history& history_;
  const std::string& name_;
  const service_history& service_;
  std::vector<problem>& problems_;
  std::vector<std::pair<std::string, const replica_history*>> running_;
};

}  // namespace

void find_service_problems(const cluster_history& history, std::vector<problem>& problems) {
  for (const auto& [name, service] : history.services()) service_check(history, name, problems).run();
}

}  // namespace troupe::dashboard
