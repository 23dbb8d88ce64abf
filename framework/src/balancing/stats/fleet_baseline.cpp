#include "balancing/stats/fleet_baseline.hpp"

#include <algorithm>
#include <cmath>

#include "balancing/cost_model.hpp"
#include "balancing/stats/quantile.hpp"

namespace troupe::balancing {

namespace {

constexpr double baseline_max_age = .01;    // s
constexpr double baseline_path_decay = .5;  // s
constexpr double scale_fading = 2;          // s
constexpr double followers = .5;  // how much of what others have in flight is taken to follow our choices
constexpr double news_remembered = 1.5;  // times the median age of what the replicas last told
constexpr double hot_waiting = 1;        // requests waiting per worker, beyond the one it serves

}  // namespace

void fleet_baseline::learn_path(double left, double seconds) {
  ++path_samples_;
  const double part =
      std::max(1 - std::exp(-(seconds - path_counted_) / baseline_path_decay), 1 / path_samples_);
  path_counted_ = seconds;
  path_ += (left - path_) * part;
}

void fleet_baseline::learn_there(double there, double under_way) {
  constexpr double kept = 1 - 1 / 200.;  // answers
  there_ = there_ * kept + there;
  under_way_ = under_way_ * kept + under_way;
}

void fleet_baseline::refresh(std::span<const replica_stats> all, double decay, double seconds,
                             std::vector<double>& scratch) {
  if (refreshed_ >= 0 && seconds - refreshed_ < baseline_max_age) return;
  refreshed_ = seconds;
  double own = 0;
  double total = 0;
  double hot = 0;
  double suspended = 0;
  double heard_of = 0;
  scratch.clear();
  for (const replica_stats& it : all) {
    if (it.reported < 0) continue;
    scratch.push_back(it.others);
    const double ours = it.own_at_work();
    own += ours;
    suspended += it.own - ours;
    total += ours + it.others;
    hot += ours + it.others > (1 + hot_waiting) * it.workers;
    ++heard_of;
  }
  own_suspended_ = suspended;
  others_median_ = quartile(scratch, 2, others_median_);
  scratch.clear();
  for (const replica_stats& it : all)
    if (it.service > 0) scratch.push_back(it.service);
  service_ = quartile(scratch, 2, service_);
  scratch.clear();
  for (const replica_stats& it : all)
    if (it.reported >= 0) scratch.push_back(seconds - it.reported);
  memory_ = std::max(decay, news_remembered * quartile(scratch, 2, 0));
  scratch.clear();
  for (const replica_stats& it : all)
    if (!it.is_unseen()) scratch.push_back(std::max(expected_path(it, path_, seconds, memory_), 0.));
  path_least_ = quartile(scratch, 1, 0);
  others_mean_ = heard_of > 0 ? (total - own) / heard_of : 0;
  hot_ = heard_of > 0 ? hot / heard_of : 0;
  const double own_there_now = own * own_there();
  if (own >= 1) learn_scale(own_there_now, total - own + own_there_now, seconds);
}

// How many of the others' calls follow ours, the reports tell.
void fleet_baseline::learn_scale(double own, double all, double seconds) {
  const double sample = 1 + followers * (std::clamp(all / own, 1., 100.) - 1);
  const double kept = std::exp(-(seconds - scaled_at_) / scale_fading);
  own_scale_ = own_scale_ * kept + sample * (1 - kept);
  scaled_at_ = seconds;
}

}  // namespace troupe::balancing
