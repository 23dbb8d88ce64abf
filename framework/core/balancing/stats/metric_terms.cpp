#include "balancing/stats/metric_terms.hpp"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <utility>

#include <troupe/random.hpp>

namespace troupe::balancing {

metric_terms::metric_terms(const options& settings, std::uint64_t salt)
    : configured_(&settings.metrics), threshold_(random_source(salt).uniform()) {}

void metric_terms::reset(replica_index replica) {
  if (replica >= replicas_.size()) replicas_.resize(replica + 1);
  replicas_[replica] = {};
}

void metric_terms::store_report(replica_index replica, std::string_view encoded, double now_seconds) {
  has_reports_ = true;
  replicas_[replica].encoded = encoded.substr(0, rpc::load_metric_reader::max_encoded_bytes);
  replicas_[replica].reported_at = now_seconds;
  if (!has_weights() && rpc::load_metric_reader(encoded).find(rpc::utilization_metric))
    defaults_ = {{.name = rpc::utilization_metric, .weight = 1}};
}

rpc::load_metric_reader metric_terms::current_values(const replica_state& state, double now_seconds) {
  const bool is_current = now_seconds - state.reported_at < to_seconds(rpc::load_metric_lifetime);
  return rpc::load_metric_reader(is_current ? state.encoded : std::string_view());
}

std::optional<double> metric_terms::level_of(const replica_state& state, std::size_t metric,
                                             double now_seconds) const {
  const auto value = current_values(state, now_seconds).find(weights()[metric].name);
  if (!value) return std::nullopt;
  return std::clamp(*value / weights()[metric].max, 0., 1.);
}

void metric_terms::refresh(double now_seconds) {
  if (weights().empty() && averaged_.empty()) return;
  if (weights() != averaged_) {
    averaged_ = weights();
    refreshed_at_ = now_seconds;
    for (auto& state : replicas_) state.average_excess = {};
  }
  threshold_ = std::fmod(threshold_ + std::numbers::phi, 1);  // more even than random numbers
  constexpr double averaging_seconds = 10;
  const double step =
      -std::expm1((std::exchange(refreshed_at_, now_seconds) - now_seconds) / averaging_seconds);
  for (std::size_t metric = 0; metric < weights().size(); ++metric) {
    double sum = 0, count = 0;
    for (const auto& state : replicas_)
      if (const auto level = level_of(state, metric, now_seconds)) sum += *level, ++count;
    const double mean = mean_levels_[metric] = count > 0 ? sum / count : 0;
    for (auto& state : replicas_)
      state.average_excess[metric] = std::lerp(
          state.average_excess[metric], level_of(state, metric, now_seconds).value_or(mean) - mean, step);
  }
}

metric_terms::excess metric_terms::excess_of(const replica_state& state, std::size_t metric,
                                             double now_seconds) const {
  constexpr double immediate_gain = .5, averaged_gain = 3;
  const auto level = level_of(state, metric, now_seconds);
  if (!level) return {};
  const double mean = mean_levels_[metric], current = *level - mean, average = state.average_excess[metric];
  return {.amount = std::clamp(std::max(current, average), 0., 1 - mean),
          .fraction = std::clamp(immediate_gain * current + averaged_gain * average, 0., 1.)};
}

double metric_terms::compute_sum(replica_index replica, double now_seconds) const {
  double sum = 0;
  for (std::size_t metric = 0; metric < weights().size(); ++metric) {
    const auto [amount, fraction] = excess_of(replicas_[replica], metric, now_seconds);
    sum += weights()[metric].weight * (mean_levels_[metric] + (fraction > threshold_ ? amount : 0));
  }
  return sum;
}

std::vector<std::vector<term>> metric_terms::explain(double now_seconds) const {
  std::vector<term> listed;
  for (const auto& metric : weights())
    listed.push_back({.name = metric.name, .weight = metric.weight, .is_metric = true});
  for (const auto& state : replicas_)
    for (auto values = current_values(state, now_seconds); const auto metric = values.next();)
      if (listed.size() < weights().size() + rpc::max_load_metrics &&
          rpc::check_load_metric_name(metric->name) &&
          std::ranges::find(listed, metric->name, &term::name) == listed.end())
        listed.push_back({.name = std::string(metric->name), .is_metric = true});

  std::vector<std::vector<term>> terms(replicas_.size(), listed);
  for (std::size_t replica = 0; replica < replicas_.size(); ++replica)
    for (std::size_t metric = 0; metric < listed.size(); ++metric) {
      auto& entry = terms[replica][metric];
      entry.reported = current_values(replicas_[replica], now_seconds).find(entry.name);
      if (metric >= weights().size()) continue;
      const auto [amount, fraction] = excess_of(replicas_[replica], metric, now_seconds);
      entry.value = mean_levels_[metric] + fraction * amount;
    }
  return terms;
}

}  // namespace troupe::balancing
