#include "balancing/stats/replica_stats.hpp"

#include <algorithm>
#include <cmath>

namespace troupe::balancing {

namespace {

constexpr double shed_max = .95;
constexpr double rise = .75;  // of the way to a stall, at once; the way down takes seconds
constexpr double slowness_min = .05, slowness_max = 100;

}  // namespace

void replica_stats::began(double seconds) {
  if (own_at_work() < 1) quiet_since = seconds;
  ++own;
  tried = true;
}

bool replica_stats::take_load(const rpc::load_report& load, asked_by why, double seconds) {
  quiet_since = seconds;
  const double taken = seconds - to_seconds(load.age);
  if (taken < reported) return false;
  // `own` no longer counts an answered request, the report still does. Of one that bounced, no `yours` is
  // none of ours; elsewhere it is a server that does not tell.
  const double answered = why == asked_by::request ? 1 : 0;
  const double ours = load.yours > 0 || why == asked_by::bounce ? load.yours : own + answered;
  const double there = load.in_flight - answered;
  const double ours_there = ours - answered;
  const double ours_share = there > 0 ? std::clamp(ours_there / there, 0., 1.) : 0;
  own_suspended = static_cast<float>(load.suspended * ours_share);
  others = std::max(0., there - load.suspended - (ours_there - own_suspended));
  reported = taken;
  workers = std::max(1u, load.workers);
  limit = load.limit > 0 ? load.limit : workers;
  return true;
}

// Up at once, by what exceeds twice the memory, since a stall counts and the spread of service times does
// not. The first answers are averaged: one alone would be remembered for seconds.
void replica_stats::fold_service(double sample, double usual, double decay, double seconds) {
  const double bounded = std::clamp(sample, slowness_min * usual, slowness_max * usual);
  if (service <= 0) service = bounded;
  const double kept = std::exp(-(seconds - service_at) / decay);
  const double excess = bounded / 2 - service;
  const double fresh = std::max(1 - kept, 1. / (samples + 1));
  service += excess > 0 && samples > 1 ? rise * excess : fresh * (bounded - service);
  service_at = seconds;
}

void replica_stats::cut_capacity(double seconds) {
  shed = static_cast<float>(std::min(1 - (1 - capacity_cut(seconds)) * .5, shed_max));
  shed_at = seconds;
}

}  // namespace troupe::balancing
