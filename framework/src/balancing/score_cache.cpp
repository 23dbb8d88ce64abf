#include "balancing/score_cache.hpp"

#include <algorithm>
#include <cmath>

#include <troupe/base/result.hpp>

#include "balancing/replica_table.hpp"
#include "balancing/stats/pick_baseline.hpp"

namespace troupe::balancing {

namespace {

constexpr double max_rescores_per_pick = 64;  // limits the work of a pick that follows a long pause
constexpr double max_idle_seconds = 1;        // after this long without a pick, the cache is rebuilt

/// Of the replicas passed to `offer`, keeps those that tie for the lowest penalty. A penalty ranks how
/// undesirable a replica is, for example because it is draining or ejected.
class lowest_penalty_collector {
 public:
  explicit lowest_penalty_collector(std::vector<replica_index>& replicas) : replicas_(replicas) {
    replicas_.clear();
  }

  bool is_worse(unsigned penalty) const { return penalty > min_penalty_; }
  void offer(replica_index i, unsigned penalty) {
    if (penalty > min_penalty_) return;
    if (penalty < min_penalty_) replicas_.clear();
    min_penalty_ = penalty;
    replicas_.push_back(i);
  }

 private:
  std::vector<replica_index>& replicas_;
  unsigned min_penalty_ = ~0u;
};

}  // namespace

void score_cache::invalidate(replica_index replica) {
  if (!is_built_ || is_dirty_[replica] != 0) return;
  is_dirty_[replica] = 1;
  dirty_.push_back(replica);
}

bool score_cache::is_valid(double now_seconds, std::uint64_t ejection_version, time_point now) const {
  return is_built_ && now_seconds - refreshed_at_ <= max_idle_seconds && now < ejections_.next_expiry &&
         ejection_version == ejections_.version;
}

void score_cache::refresh(const replica_estimates& estimates) {
  const double elapsed = estimates.baseline().now_seconds - refreshed_at_;
  TROUPE_INVARIANT(elapsed >= 0);  // the router's clock is monotonic
  refreshed_at_ = estimates.baseline().now_seconds;
  for (const replica_index i : dirty_) {
    is_dirty_[i] = 0;
    if (scores_[i] != min_score_index::excluded) scores_.set(i, estimates.computed_score(i));
  }
  dirty_.clear();
  const auto size = static_cast<double>(eligible_.size());
  const double old_rotation = rotation_;
  rotation_ += std::min({size, size * elapsed / to_seconds(max_score_age), max_rescores_per_pick});
  for (auto position = static_cast<std::size_t>(old_rotation); position < static_cast<std::size_t>(rotation_);
       ++position) {
    const replica_index i = eligible_[position % eligible_.size()];
    scores_.set(i, estimates.computed_score(i));
  }
  if (rotation_ >= size) rotation_ = std::fmod(rotation_, std::max(size, 1.));
}

void score_cache::rebuild(const replica_estimates& estimates, const ejection_state& ejections) {
  refreshed_at_ = estimates.baseline().now_seconds;
  const std::size_t size = estimates.all_replicas().size();
  scores_.resize(static_cast<std::uint32_t>(size));
  is_dirty_.resize(size);
  dirty_.reserve(size);
  collect_eligible(estimates);
  for (const replica_index i : eligible_) scores_.set(i, estimates.computed_score(i));
  for (const replica_index i : dirty_) is_dirty_[i] = 0;
  dirty_.clear();
  ejections_ = ejections;
  is_built_ = true;
}

void score_cache::collect_eligible(const replica_estimates& estimates) {
  enum : unsigned { ejected = 1, draining = 2 };
  lowest_penalty_collector collector(eligible_);
  for (replica_index i = 0; i < estimates.all_replicas().size(); ++i) {
    scores_.set(i, min_score_index::excluded);
    if (estimates.all_replicas().has_flag(i, health_flag::unreachable)) continue;
    collector.offer(i, (estimates.all_replicas().has_flag(i, health_flag::draining) ? draining : 0u) |
                           (estimates.is_ejected(i) ? ejected : 0u));
  }
}

void filter_eligible(const replica_estimates& estimates, const pick_args& args,
                     std::vector<replica_index>& eligible) {
  // The two lowest bits of a penalty hold the `version_fit`.
  enum : unsigned { ejected = 4, tried = 8, standby = 16, draining = 32 };
  bool has_regular_replica = false;  // one that is reachable, and neither on standby nor draining
  lowest_penalty_collector collector(eligible);
  const replica_table& table = estimates.all_replicas();
  const auto consider = [&](replica_index i) {
    if (table.has_flag(i, health_flag::unreachable)) return;
    if (args.pinned_node && table.info(i).node != args.pinned_node) return;
    unsigned penalty = table.has_flag(i, health_flag::draining) ? draining : 0u;
    if (!args.version_fits.empty())
      penalty |= args.version_fits[i] == version_fit::standby ? standby
                                                              : static_cast<unsigned>(args.version_fits[i]);
    has_regular_replica |= penalty < standby;
    if (std::find(args.tried.begin(), args.tried.end(), i) != args.tried.end()) {
      if (args.reuse_tried == pick_args::reuse_policy::no) return;
      penalty |= tried;
    }
    if (!collector.is_worse(penalty)) collector.offer(i, penalty | (estimates.is_ejected(i) ? ejected : 0u));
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
