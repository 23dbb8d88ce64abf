#include "cluster_view/core/counters.hpp"

#include <limits>
#include <numeric>

namespace troupe::cluster_view {

namespace {

bool is_error(code status) { return status != code::ok && status != code::cancelled; }

bool is_server_error(code status) {
  return status == code::unknown || status == code::deadline_exceeded || status == code::unimplemented ||
         status == code::internal || status == code::unavailable || status == code::data_loss;
}

double count_codes(const call_counts& calls, bool (*is_counted)(code)) {
  double count = 0;
  for (std::size_t i = 0; i < calls.by_code.size(); ++i)
    if (is_counted(static_cast<code>(i))) count += calls.by_code[i];
  return count;
}

code most_common_code(const call_counts& calls, bool (*is_counted)(code)) {
  auto most_common = code::ok;
  double highest_count = 0;
  for (std::size_t i = 0; i < calls.by_code.size(); ++i) {
    if (!is_counted(static_cast<code>(i)) || calls.by_code[i] <= highest_count) continue;
    most_common = static_cast<code>(i);
    highest_count = calls.by_code[i];
  }
  return most_common;
}

}  // namespace

double call_counts::total() const { return std::reduce(by_code.begin(), by_code.end()); }
double call_counts::executed() const { return std::reduce(by_latency.begin(), by_latency.end()); }
double call_counts::errors() const { return count_codes(*this, is_error); }
double call_counts::error_share() const { return errors() > 0 ? errors() / total() : 0; }
double call_counts::server_errors() const { return count_codes(*this, is_server_error); }
code call_counts::most_common_error() const { return most_common_code(*this, is_error); }
code call_counts::most_common_server_error() const { return most_common_code(*this, is_server_error); }

double call_counts::percentile(double fraction) const {
  double rank = fraction * executed();
  double lower_bound = 0;
  for (std::size_t i = 0; i < method_totals::bucket_bounds.size(); ++i) {
    const double upper_bound = to_seconds(method_totals::bucket_bounds[i]);
    if (by_latency[i] > 0 && rank <= by_latency[i])
      return lower_bound + (upper_bound - lower_bound) * rank / by_latency[i];
    rank -= by_latency[i];
    lower_bound = upper_bound;
  }
  // The last bucket has no upper bound.
  return by_latency.back() > 0 ? lower_bound : std::numeric_limits<double>::quiet_NaN();
}

double call_counts::count_slower_than(double seconds) const {
  double count = by_latency.back();
  double lower_bound = 0;
  for (std::size_t i = 0; i < method_totals::bucket_bounds.size(); ++i) {
    const double upper_bound = to_seconds(method_totals::bucket_bounds[i]);
    count += by_latency[i] * std::clamp((upper_bound - seconds) / (upper_bound - lower_bound), 0., 1.);
    lower_bound = upper_bound;
  }
  return count;
}

double replica_counters::total_shed() const {
  double total = 0;
  for (const auto& [stage, count] : shed) total += count;
  return total;
}

bool gateway_outcome::is_rejection() const { return is_error(error_code) && reason != "upstream"; }

call_counts gateway_counters::calls(const std::function<bool(const gateway_outcome&)>& is_selected) const {
  call_counts counts;
  for (const auto& [outcome, count] : requests)
    if (is_selected(outcome)) counts.by_code[static_cast<std::size_t>(outcome.error_code)] += count;
  return counts;
}

}  // namespace troupe::cluster_view
