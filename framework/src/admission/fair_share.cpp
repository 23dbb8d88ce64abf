#include "admission/fair_share.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <vector>

namespace troupe::admission {

constexpr double negligible_seconds = 1e-6;

void fair_share::record_arrival(flow_id flow, duration work, double shedding_priority, time_point now) {
  if (now - last_decay_ >= half_life) {
    const double decay = std::exp2(-to_seconds(now - last_decay_) / to_seconds(half_life));
    last_decay_ = now;
    started_work_ *= decay;
    for (auto& [id, sent] : demands_) sent = {sent.work * decay, sent.work_by_rank * decay};
    std::erase_if(demands_, [](const auto& entry) { return entry.second.work < negligible_seconds; });
  }
  if (last_flow_ && *last_flow_ != flow) several_flows_until_ = now + half_life;
  last_flow_ = flow;
  demand& sent = demands_[flow];
  sent.work += to_seconds(work);
  sent.work_by_rank += to_seconds(work) * (1 - shedding_priority);
}

void fair_share::update() {
  std::vector<double> sorted_demands;
  sorted_demands.reserve(demands_.size());
  for (const auto& entry : demands_) sorted_demands.push_back(entry.second.work);
  std::sort(sorted_demands.begin(), sorted_demands.end());
  total_demand_ = std::accumulate(sorted_demands.begin(), sorted_demands.end(), 0.0);

  double capacity = started_work_;
  for (std::size_t i = 0; i < sorted_demands.size(); ++i) {
    share_ = capacity / static_cast<double>(sorted_demands.size() - i);
    if (i > 0 && i + 1 == sorted_demands.size()) share_ = sorted_demands[i - 1];
    if (sorted_demands[i] > share_) break;
    capacity -= sorted_demands[i];
  }
  max_density_ = 0;
  for (const auto& [id, sent] : demands_)
    if (sent.work > share_) max_density_ = std::max(max_density_, sent.density());
}

double fair_share::demand::density() const {
  // The priorities are uniform in [1 - range, 1], so their mean distance from 1 is half of the range.
  constexpr double min_range = .01;
  return work / std::clamp(2 * work_by_rank / work, min_range, 1.);
}

double fair_share::fair_priority(flow_id flow, double shedding_priority) const {
  const auto found = demands_.find(flow);
  if (demands_.size() < 2 || found == demands_.end() || found->second.work <= share_)
    return shedding_priority;
  const double density = found->second.density();
  return 1 - (1 - shedding_priority) * density / std::max(max_density_, density);
}

double fair_share::demand_of(flow_id flow) const {
  const auto found = demands_.find(flow);
  return found == demands_.end() ? 0 : found->second.work;
}

}  // namespace troupe::admission
