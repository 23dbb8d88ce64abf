#include "run_meter.hpp"

#include <algorithm>
#include <utility>

namespace troupe::simulator {

namespace {

constexpr duration agreement_sample_interval = 5s;

}  // namespace

run_meter::run_meter(const cluster_scenario& config, cluster& simulated_cluster)
    : config_(config), cluster_(simulated_cluster), start_time_(simulated_cluster.now()) {}

bool run_meter::is_requested(const char* metric) const {
  return std::find(config_.metrics.begin(), config_.metrics.end(), metric) != config_.metrics.end();
}

std::uint32_t run_meter::running_count() const { return cluster_.checker().running_count(); }

std::uint64_t run_meter::total_bytes() const {
  return cluster_.stats().packet_bytes + cluster_.stats().stream_bytes;
}

// --- Startup ---------------------------------------------------------------------------------------------

void run_meter::on_formed() { metrics_["formed_s"] = to_seconds(cluster_.now() - start_time_); }

void run_meter::on_started() {
  metrics_["first_cpu_ms"] = to_millis(cluster_.first_node_cpu());
  metrics_["first_kb"] = static_cast<double>(cluster_.bytes_sent_by(0)) / 1000;
  metrics_["formed_kb_per_node"] = static_cast<double>(total_bytes()) / 1000 / config_.nodes;
}

void run_meter::begin() {
  start_time_ = cluster_.now();
  initial_stats_ = cluster_.stats();
  last_total_bytes_ = total_bytes();
  next_sample_ = start_time_ + 1s;
  next_agreement_sample_ = start_time_ + agreement_sample_interval;
  measured_from_ = config_.faults.empty() ? start_time_ : start_time_ + config_.faults.front().at;
  for (const auto& spec : config_.faults) measured_from_ = std::min(measured_from_, start_time_ + spec.at);
  if (is_requested("cpu_us_per_node_s")) cluster_.record_calls(config_.nodes / 2);
}

// --- Sampling --------------------------------------------------------------------------------------------

void run_meter::on_converged(time_point since) {
  samples_["converged_s"].push_back(to_seconds(cluster_.now() - since));
}

void run_meter::sample() {
  next_sample_ += 1s;
  const auto bytes = total_bytes();
  const auto& checker = cluster_.checker();
  time_series_.push_back({static_cast<double>(bytes - last_total_bytes_) / std::max(1u, running_count()),
                          static_cast<double>(checker.disagreements()),
                          static_cast<double>(checker.stats().false_positives)});
  last_total_bytes_ = bytes;
  if (is_requested("views_agree_percent") && cluster_.now() >= next_agreement_sample_) sample_agreement();
  if (is_requested("members_peak_ratio") && running_count() > 0) sample_member_count();
}

/// Measures how well the healthy nodes agree on which nodes are live. Records the percentage of their member
/// list entries that match the majority opinion.
void run_meter::sample_agreement() {
  next_agreement_sample_ += agreement_sample_interval;
  if (active_faults_ == 0 || cluster_.now() < measured_from_ + 30s) return;
  const auto& checker = cluster_.checker();
  double agreeing = 0, pairs = 0;
  for (std::uint32_t subject = 0; subject < cluster_.size(); ++subject) {
    double live = 0, observers = 0;
    for (std::uint32_t other = 0; other < cluster_.size(); ++other) {
      if (other == subject || !checker.is_healthy(other)) continue;
      const auto observed = checker.observed_state(other, subject);
      ++observers;
      live += observed && membership::is_live(*observed);
    }
    agreeing += std::max(live, observers - live);
    pairs += observers;
  }
  agreement_percents_.push_back(pairs > 0 ? 100 * agreeing / pairs : 100);
}

void run_meter::sample_member_count() {
  std::size_t max_members = 0;
  for (const auto node : cluster_.running_nodes())
    max_members = std::max(max_members, cluster_.protocol(node).members().size());
  peak_member_counts_.push_back(static_cast<double>(max_members));
}

// --- Final metrics ---------------------------------------------------------------------------------------

void run_meter::add_propagation_metrics() {
  const auto& checker = cluster_.checker();
  static constexpr const char* kinds[] = {"gone", "present", "document"};
  std::map<std::uint32_t, std::size_t> latest_change;
  for (std::size_t k = 0; k < checker.propagations().size(); ++k)
    latest_change[checker.propagations()[k].subject] = k;
  for (std::size_t k = 0; k < checker.propagations().size(); ++k) {
    const auto& change = checker.propagations()[k];
    if (change.started_at < measured_from_) continue;
    const std::string kind = kinds[static_cast<std::size_t>(change.type)];
    // Skip a change that was superseded before it reached all nodes.
    if (change.all_known == never && latest_change[change.subject] != k) continue;
    const auto add_sample = [&](const char* name, time_point known_at) {
      samples_[kind + name].push_back(
          to_seconds((known_at == never ? cluster_.now() : known_at) - change.started_at));
    };
    add_sample("_first_s", change.first_known);
    add_sample("_most_s", change.most_known);
    add_sample("_all_s", change.all_known);
    if (change.all_known == never) ++metrics_[kind + "_unknown"];
  }
}

void run_meter::add_traffic_metrics(time_point last_fault_end) {
  const double seconds = to_seconds(cluster_.now() - start_time_);
  const auto& stats = cluster_.stats();
  const double nodes = std::max(1u, running_count());
  const auto per_node = [&](std::uint64_t current, std::uint64_t initial) {
    return static_cast<double>(current - initial) / seconds / nodes;
  };
  if (seconds <= 0) return;
  metrics_["packets_per_node_s"] = per_node(stats.packets, initial_stats_.packets);
  metrics_["packet_bytes_per_node_s"] = per_node(stats.packet_bytes, initial_stats_.packet_bytes);
  metrics_["bytes_per_node_s"] = per_node(stats.packet_bytes + stats.stream_bytes,
                                          initial_stats_.packet_bytes + initial_stats_.stream_bytes);
  const auto second_index = [&](time_point time) {
    return static_cast<std::size_t>(std::max<std::int64_t>(0, (time - start_time_) / 1s));
  };
  constexpr std::size_t window = 5;
  const auto first_fault_second = std::min(second_index(measured_from_), time_series_.size());
  const auto mean = [&](std::size_t from, std::size_t to) {
    double sum = 0;
    for (auto k = from; k < to; ++k) sum += time_series_[k].bytes_per_node;
    return to > from ? sum / static_cast<double>(to - from) : 0;
  };
  if (first_fault_second < window) return;
  const double baseline = mean(0, first_fault_second);
  double peak = 0;
  for (auto k = second_index(std::max(last_fault_end, measured_from_)); k + window <= time_series_.size();
       ++k)
    peak = std::max(peak, mean(k, k + window));
  if (baseline > 0 && peak > 0) metrics_["traffic_ratio"] = peak / baseline;
}

cluster_outcome run_meter::finish(time_point last_fault_end) {
  const auto& checker = cluster_.checker();
  const auto& stats = checker.stats();
  metrics_["false_positives"] = static_cast<double>(stats.false_positives);
  metrics_["false_positives_healthy"] = static_cast<double>(stats.false_positives_at_healthy);
  metrics_["false_deaths"] = static_cast<double>(stats.false_deaths);
  metrics_["wrong_deaths"] = static_cast<double>(cluster_.stats().wrong_deaths);
  metrics_["false_suspicions"] = static_cast<double>(stats.false_suspicions);
  metrics_["suspicions"] = static_cast<double>(stats.own_suspicions);
  metrics_["batches_max"] = checker.max_death_batches();
  metrics_["batches_mean"] = checker.mean_death_batches();
  metrics_["virtual_s"] = to_seconds(cluster_.now() - start_time_);
  if (!agreement_percents_.empty()) {
    double sum = 0;
    for (const double percent : agreement_percents_) sum += percent;
    metrics_["views_agree_percent"] = sum / static_cast<double>(agreement_percents_.size());
  }
  if (peak_member_counts_.size() >= 10) {
    const auto half =
        peak_member_counts_.begin() + static_cast<std::ptrdiff_t>(peak_member_counts_.size() / 2);
    metrics_["members_peak_ratio"] = *std::max_element(half, peak_member_counts_.end()) /
                                     std::max(1., *std::max_element(peak_member_counts_.begin(), half));
    metrics_["members_peak"] = *std::max_element(peak_member_counts_.begin(), peak_member_counts_.end());
  }
  if (is_requested("cpu_us_per_node_s"))
    metrics_["cpu_us_per_node_s"] =
        cluster_.time_recorded_calls(3) * 1e6 / to_seconds(cluster_.now() - start_time_);
  add_propagation_metrics();
  add_traffic_metrics(last_fault_end);
  cluster_outcome run_outcome;
  run_outcome.metrics = std::move(metrics_);
  run_outcome.samples = std::move(samples_);
  run_outcome.time_series = std::move(time_series_);
  return run_outcome;
}

}  // namespace troupe::simulator
