#include "balancing/score_cache.hpp"

#include <algorithm>
#include <cmath>

#include <troupe/base/result.hpp>

#include "balancing/replica_table.hpp"
#include "balancing/stats/pick_baseline.hpp"

namespace troupe::balancing {

namespace {

constexpr double rescored_max = 64;  // replicas a pick, in rotation, where picks are rare
constexpr double asleep_after = 1;   // s without a pick: then changes are not followed one by one

/// Keeps of all that are offered those with the least against them.
class least_against {
 public:
  explicit least_against(std::vector<replica_index>& into) : into_(into) { into_.clear(); }

  bool is_worse(unsigned against) const { return against > least_; }
  void offer(replica_index i, unsigned against) {
    if (against > least_) return;
    if (against < least_) into_.clear();
    least_ = against;
    into_.push_back(i);
  }

 private:
  std::vector<replica_index>& into_;
  unsigned least_ = ~0u;
};

}  // namespace

void score_cache::touch(replica_index replica) {
  if (!known_ || is_changed_[replica] != 0) return;
  is_changed_[replica] = 1;
  changed_.push_back(replica);
}

bool score_cache::holds(double seconds, std::uint64_t changes, time_point now) const {
  return known_ && seconds - looked_ <= asleep_after && now < seen_.next_turn && changes == seen_.changes;
}

void score_cache::refresh(const replica_estimates& at) {
  const double since = at.baseline().seconds - looked_;
  TROUPE_INVARIANT(since >= 0);  // the router's clock never steps back
  looked_ = at.baseline().seconds;
  for (const replica_index i : changed_) {
    is_changed_[i] = 0;
    if (scores_[i] != min_score_index::out) scores_.set(i, at.computed_score(i));
  }
  changed_.clear();
  const auto size = static_cast<double>(all_.size());
  const double before = turned_;
  turned_ += std::min({size, size * since / to_seconds(score_age), rescored_max});
  for (auto turn = static_cast<std::size_t>(before); turn < static_cast<std::size_t>(turned_); ++turn) {
    const replica_index i = all_[turn % all_.size()];
    scores_.set(i, at.computed_score(i));
  }
  if (turned_ >= size) turned_ = std::fmod(turned_, std::max(size, 1.));
}

void score_cache::make(const replica_estimates& at, const ejections& now) {
  looked_ = at.baseline().seconds;
  const std::size_t size = at.all_replicas().size();
  scores_.resize(static_cast<std::uint32_t>(size));
  is_changed_.resize(size);
  changed_.reserve(size);
  list(at);
  for (const replica_index i : all_) scores_.set(i, at.computed_score(i));
  for (const replica_index i : changed_) is_changed_[i] = 0;
  changed_.clear();
  seen_ = now;
  known_ = true;
}

void score_cache::list(const replica_estimates& at) {
  enum : unsigned { barred = 1, draining = 2 };
  least_against found(all_);
  for (replica_index i = 0; i < at.all_replicas().size(); ++i) {
    scores_.set(i, min_score_index::out);
    if (at.all_replicas().is(i, health_flag::unreachable)) continue;
    found.offer(i, (at.all_replicas().is(i, health_flag::draining) ? draining : 0u) |
                       (at.is_ejected(i) ? barred : 0u));
  }
}

void narrow(const replica_estimates& at, const pick_args& what, std::vector<replica_index>& into) {
  enum : unsigned { barred = 1, tried = 2, draining = 4 };
  least_against found(into);
  const replica_table& everyone = at.all_replicas();
  const auto consider = [&](replica_index i) {
    if (everyone.is(i, health_flag::unreachable)) return;
    if (what.pinned_node && everyone.facts(i).node != what.pinned_node) return;
    unsigned against = everyone.is(i, health_flag::draining) ? draining : 0u;
    if (std::find(what.tried.begin(), what.tried.end(), i) != what.tried.end()) {
      if (what.reuse_tried == pick_args::reuse_policy::no) return;
      against |= tried;
    }
    if (!found.is_worse(against)) found.offer(i, against | (at.is_ejected(i) ? barred : 0u));
  };
  if (what.subset.empty()) {
    for (replica_index i = 0; i < everyone.size(); ++i) consider(i);
  } else {
    for (const replica_index i : what.subset) consider(i);
  }
}

}  // namespace troupe::balancing
