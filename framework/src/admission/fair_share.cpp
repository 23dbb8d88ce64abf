#include "admission/fair_share.hpp"

#include <algorithm>
#include <cmath>
#include <limits>
#include <numeric>
#include <vector>

namespace troupe::admission {

constexpr double negligible_seconds = 1e-6;

void fair_share::record_arrival(flow_id flow, duration work, time_point now) {
  if (now - last_decay_ >= half_life) {
    const double decay = std::exp2(-to_seconds(now - last_decay_) / to_seconds(half_life));
    last_decay_ = now;
    started_work_ *= decay;
    for (auto& entry : demands_) entry.second *= decay;
    std::erase_if(demands_, [](const auto& entry) { return entry.second < negligible_seconds; });
  }
  if (last_flow_ && *last_flow_ != flow) several_flows_until_ = now + half_life;
  last_flow_ = flow;
  demands_[flow] += to_seconds(work);
}

void fair_share::update() {
  std::vector<double> sorted_demands;
  sorted_demands.reserve(demands_.size());
  for (const auto& entry : demands_) sorted_demands.push_back(entry.second);
  std::sort(sorted_demands.begin(), sorted_demands.end());
  total_demand_ = std::accumulate(sorted_demands.begin(), sorted_demands.end(), 0.0);

  double capacity = started_work_;
  for (std::size_t i = 0; i < sorted_demands.size(); ++i) {
    share_ = capacity / static_cast<double>(sorted_demands.size() - i);
    if (sorted_demands[i] > share_) return;
    capacity -= sorted_demands[i];
  }
  share_ = std::numeric_limits<double>::infinity();
}

double fair_share::demand_of(flow_id flow) const {
  const auto found = demands_.find(flow);
  return found == demands_.end() ? 0 : found->second;
}

}  // namespace troupe::admission
