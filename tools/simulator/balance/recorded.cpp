#include "recorded.hpp"

#include <algorithm>
#include <cmath>
#include <map>
#include <utility>

#include <troupe/balancing/policy_kind.hpp>
#include <troupe/rpc/method_traits.hpp>

#include "../../lib/median.hpp"
#include "../text_table.hpp"

namespace troupe::simulator {

namespace {

constexpr std::size_t min_recorded_requests = 100;
constexpr std::string_view built_in_prefix = "troupe:";

/// Estimates the relative speed of each replica. Uses medians, so that one request during which the process
/// was paused does not make a replica look slow.
std::vector<double> recorded_speeds(const recorded_traffic& recording) {
  constexpr std::size_t min_samples = 20;
  std::map<std::uint32_t, std::vector<double>> by_method;
  for (const auto& call : recording.requests) by_method[call.method].push_back(call.work);
  std::map<std::uint32_t, double> median_work;
  for (const auto& [method, service_times] : by_method) median_work[method] = median(service_times);
  std::vector<std::vector<double>> by_replica(recording.workers.size());
  for (const auto& call : recording.requests)
    by_replica[call.replica].push_back(median_work[call.method] / call.work);
  std::vector<double> speeds;
  for (const auto& ratios : by_replica) speeds.push_back(ratios.size() < min_samples ? 1 : median(ratios));
  return speeds;
}

std::string short_policy_name(const policy_result& entry) {
  return entry.policy.substr(entry.policy.starts_with(built_in_prefix) ? built_in_prefix.size() : 0);
}

/// Returns the key by which policies are ranked: the error rate, rounded to 0.1%, and then the p99 latency.
/// Lower is better.
std::pair<double, double> rank_key(const policy_result& entry) {
  return {std::round(entry.metrics.at("errors_percent") * 10), entry.metrics.at("p99_ms")};
}

bool has_key_affinity(const std::string& policy) { return policy == "consistent_hash" || policy == "maglev"; }

}  // namespace

result<scenario> make_replay_scenario(recorded_traffic recorded, double speed) {
  auto& requests = recorded.requests;
  if (recorded.policy == rpc::owner_policy)
    return {code::invalid_argument, recorded.service +
                                        " hosts virtual actors; their calls are routed to the owning "
                                        "replica, so no load-balancing policy applies"};
  if (recorded.workers.size() < 2)
    return {code::invalid_argument,
            "the recording has fewer than 2 replicas; record calls on at least 2 replicas to compare "
            "load-balancing policies"};
  if (requests.size() < min_recorded_requests)
    return {code::invalid_argument, "the recording has only " + std::to_string(requests.size()) +
                                        " calls; record at least " + std::to_string(min_recorded_requests) +
                                        ", preferably thousands"};
  const double time_compression = speed * recorded.sample_interval;
  if (to_seconds(requests.back().arrival_time) / time_compression > to_seconds(24h))
    return {code::invalid_argument,
            "the replay would take more than 24 h of simulated time; use a higher --speed"};

  scenario config;
  config.file = recorded.service;
  config.metrics = {"p50_ms", "p99_ms", "p999_ms", "errors_percent", "share_max_over_mean"};
  config.servers.count = static_cast<std::uint32_t>(recorded.workers.size());
  config.servers.workers = 1;
  config.servers.cores.assign(recorded.workers.begin(), recorded.workers.end());
  config.speed.base = recorded_speeds(recorded);
  config.routers = 1;
  double total_work = 0;
  for (auto& call : requests) {
    call.arrival_time = from_seconds(to_seconds(call.arrival_time) / time_compression);
    call.work *= config.speed.base[call.replica];
    total_work += call.work;
    config.routers = std::max(config.routers, call.router + 1);
  }
  const auto count = static_cast<double>(requests.size());
  config.work.mean = from_seconds(total_work / count);
  config.run_duration = requests.back().arrival_time + 1ms;
  config.warm_up = requests[requests.size() / 10].arrival_time;
  config.deadline = recorded.deadline;
  config.arrivals.rate = count / to_seconds(config.run_duration);
  config.title = std::to_string(requests.size()) + " calls at " + format_number(config.arrivals.rate) +
                 "/s, which is " + format_number(100 * config.arrivals.rate / config.capacity()) +
                 "% of the capacity of " + std::to_string(config.servers.count) + " replicas";
  config.arrivals.recorded = std::move(requests);
  return config;
}

std::vector<std::string> built_in_policies() {
  std::vector<std::string> names;
  for (const auto kind : balancing::policy_kinds())
    names.push_back(std::string(built_in_prefix).append(to_string(kind)));
  return names;
}

void rank_policies(cell_result& cell) {
  std::stable_sort(cell.policy_results.begin(), cell.policy_results.end(),
                   [](const policy_result& a, const policy_result& b) { return rank_key(a) < rank_key(b); });
}

std::string format_recommendation(const cell_result& ranked, const std::string& declared_policy) {
  const auto& config = ranked.config;
  const auto default_policy = declared_policy.empty() ? "dynamic_score" : declared_policy;
  const auto& best = ranked.policy_results.front();
  bool default_is_adequate = false;
  table_rows table{{""}};
  table.front().insert(table.front().end(), config.metrics.begin(), config.metrics.end());
  for (const auto& entry : ranked.policy_results) {
    table.push_back({short_policy_name(entry)});
    for (const auto& metric_name : config.metrics)
      table.back().push_back(format_number(entry.metrics.at(metric_name)));
    if (short_policy_name(entry) == default_policy)
      default_is_adequate = rank_key(entry) <= std::pair(rank_key(best).first, rank_key(best).second * 1.05);
  }
  auto text = config.file + ": " + config.title + "\n" + format_columns(table) + "\n";
  if (default_is_adequate)
    return text + "no policy is more than 5% better than " + default_policy +
           ", which the service uses by default\n";
  text += "best: " + short_policy_name(best);
  if (best.policy.starts_with(built_in_prefix))
    text += " (troupe policy " + config.file + " " + short_policy_name(best) + ")";
  if (has_key_affinity(default_policy) && !has_key_affinity(short_policy_name(best)))
    text += "\nnote: switching may be worse than it looks, because the service's interface declares " +
            default_policy + ", and the cost of losing key affinity is not simulated";
  return text + "\n";
}

}  // namespace troupe::simulator
