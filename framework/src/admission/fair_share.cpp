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
    const double kept = std::exp2(-to_seconds(now - last_decay_) / to_seconds(half_life));
    last_decay_ = now;
    started_ *= kept;
    for (auto& entry : demands_) entry.second *= kept;
    std::erase_if(demands_, [](const auto& entry) { return entry.second < negligible_seconds; });
  }
  if (last_flow_ && *last_flow_ != flow) several_flows_until_ = now + half_life;
  last_flow_ = flow;
  demands_[flow] += to_seconds(work);
}

void fair_share::update() {
  std::vector<double> ascending;
  ascending.reserve(demands_.size());
  for (const auto& entry : demands_) ascending.push_back(entry.second);
  std::sort(ascending.begin(), ascending.end());
  total_ = std::accumulate(ascending.begin(), ascending.end(), 0.0);

  double capacity = started_;
  for (std::size_t i = 0; i < ascending.size(); ++i) {
    share_ = capacity / static_cast<double>(ascending.size() - i);
    if (ascending[i] > share_) return;
    capacity -= ascending[i];
  }
  share_ = std::numeric_limits<double>::infinity();
}

double fair_share::demand_of(flow_id flow) const {
  const auto found = demands_.find(flow);
  return found == demands_.end() ? 0 : found->second;
}

}  // namespace troupe::admission
