#include "balancing/score_cache.hpp"

#include <algorithm>
#include <cmath>

#include <troupe/result.hpp>

#include "balancing/replica_table.hpp"
#include "balancing/stats/pick_baseline.hpp"

namespace troupe::balancing {

void score_cache::invalidate(replica_index replica, change changed) {
  if (!is_built_ || !contains(replica)) return;
  change& pending = changes_[positions_[replica]];
  if (pending == change::none) dirty_.push_back(positions_[replica]);
  pending = std::max(pending, changed);
}

void score_cache::rescore(std::uint32_t position, const replica_estimates& estimates, change changed) {
  const replica_index replica = eligible_[position];
  if (changed == change::load)
    estimates.update_load(replica, forecasts_[position]);
  else
    forecasts_[position] = estimates.forecast_of(replica);
  scores_[position] = estimates.computed_score(replica, forecasts_[position]);
  changes_[position] = change::none;
}

bool score_cache::is_valid(double now_seconds, std::uint64_t ejection_version, time_point now) const {
  constexpr double max_idle_seconds = 1;  // after this long without a pick, the cache is rebuilt
  return is_built_ && now_seconds - refreshed_at_ <= max_idle_seconds && now < ejections_.next_expiry &&
         ejection_version == ejections_.version;
}

void score_cache::refresh(const replica_estimates& estimates) {
  constexpr double max_rescores_per_pick = 64;  // limits the work of a pick that follows a long pause
  const double elapsed = estimates.baseline().now_seconds - refreshed_at_;
  TROUPE_INVARIANT(elapsed >= 0);  // the router's clock is monotonic
  refreshed_at_ = estimates.baseline().now_seconds;
  for (const std::uint32_t position : dirty_) rescore(position, estimates, changes_[position]);
  dirty_.clear();
  const auto size = static_cast<double>(eligible_.size());
  const double old_rotation = rotation_;
  rotation_ += std::min({size, size * elapsed / to_seconds(max_score_age), max_rescores_per_pick});
  for (auto n = static_cast<std::uint32_t>(old_rotation); n < static_cast<std::uint32_t>(rotation_); ++n)
    rescore(n % static_cast<std::uint32_t>(scores_.size()), estimates);
  if (rotation_ >= size) rotation_ = std::fmod(rotation_, std::max(size, 1.));
}

void score_cache::rebuild(const replica_estimates& estimates, const ejection_state& ejections) {
  refreshed_at_ = estimates.baseline().now_seconds;
  filter_eligible(estimates, filter_, eligible_);
  const auto size = static_cast<std::uint32_t>(eligible_.size());
  positions_.assign(estimates.all_replicas().size(), not_eligible);
  scores_.resize(size);
  forecasts_.resize(size);
  changes_.resize(size);
  dirty_.clear();
  dirty_.reserve(size);
  for (std::uint32_t position = 0; position < size; ++position) {
    positions_[eligible_[position]] = position;
    rescore(position, estimates);
  }
  ejections_ = ejections;
  is_built_ = true;
}

void filter_eligible(const replica_estimates& estimates, const pick_args& args,
                     std::vector<replica_index>& eligible) {
  // Only the replicas with the lowest penalty are eligible. Its two lowest bits hold the `version_fit`.
  enum : unsigned { silent = 4, ejected = 8, tried = 16, standby = 32, unresponsive = 64, draining = 128 };
  bool has_regular_replica = false;  // one that responds, and is neither on standby nor draining
  unsigned min_penalty = ~0u;
  eligible.clear();
  const replica_table& table = estimates.all_replicas();
  const auto consider = [&](replica_index i) {
    if (table.has_flag(i, health_flag::unreachable)) return;
    if (args.pinned_node && table.info(i).node != args.pinned_node) return;
    unsigned penalty = table.has_flag(i, health_flag::draining) ? draining : 0u;
    if (!args.version_fits.empty())
      penalty |= args.version_fits[i] == version_fit::standby ? standby
                                                              : static_cast<unsigned>(args.version_fits[i]);
    // A replica on standby is better than one that does not respond.
    if (!args.version_fits.empty() && table.has_flag(i, health_flag::unresponsive)) penalty |= unresponsive;
    has_regular_replica |= penalty < standby;
    if (std::find(args.tried.begin(), args.tried.end(), i) != args.tried.end()) {
      if (args.reuse_tried == pick_args::reuse_policy::no) return;
      penalty |= tried;
    }
    if (estimates.is_ejected(i)) penalty |= ejected;
    if (table.has_flag(i, health_flag::silent)) penalty |= silent;
    if (penalty > min_penalty) return;
    if (penalty < min_penalty) eligible.clear();
    min_penalty = penalty;
    eligible.push_back(i);
  };
  if (args.subset.empty()) {
    for (replica_index i = 0; i < table.size(); ++i) consider(i);
  } else {
    for (const replica_index i : args.subset) consider(i);
  }
  // A call that has already tried every regular replica must not move on to a version that gets 0%.
  if (has_regular_replica && !args.version_fits.empty())
    std::erase_if(eligible, [&](replica_index i) { return args.version_fits[i] == version_fit::standby; });
}

}  // namespace troupe::balancing
