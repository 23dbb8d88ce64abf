#include "admission/fair_share.hpp"

#include <algorithm>
#include <cmath>
#include <vector>

namespace troupe::admission {

constexpr double negligible_seconds = 1e-6;

void fair_share::record_arrival(flow_id flow, duration work, double shedding_priority, time_point now) {
  if (now - last_decay_ >= half_life) {
    const double decay = std::exp2(-to_seconds(now - last_decay_) / to_seconds(half_life));
    last_decay_ = now;
    started_work_ *= decay;
    for (auto& [id, sent] : demands_) {
      sent.work *= decay;
      sent.started_work *= decay;
      sent.work_by_rank *= decay;
    }
    std::erase_if(demands_, [](const auto& entry) { return entry.second.work < negligible_seconds; });
  }
  if (last_flow_ && *last_flow_ != flow) several_flows_until_ = now + half_life;
  last_flow_ = flow;
  demand& sent = demands_[flow];
  sent.work += to_seconds(work);
  sent.work_by_rank += to_seconds(work) * (1 - shedding_priority);
}

void fair_share::record_start(flow_id flow, duration work) {
  started_work_ += to_seconds(work);
  if (const auto found = demands_.find(flow); found != demands_.end())
    found->second.started_work += to_seconds(work);
}

void fair_share::record_waiting(flow_id flow, duration work) {
  if (const auto found = demands_.find(flow); found != demands_.end()) found->second.waiting += work;
}

double fair_share::compute_share() const {
  std::vector<double> sorted_demands;
  sorted_demands.reserve(demands_.size());
  for (const auto& entry : demands_) sorted_demands.push_back(entry.second.work);
  std::sort(sorted_demands.begin(), sorted_demands.end());

  double capacity = started_work_, share = 0;
  for (std::size_t i = 0; i < sorted_demands.size(); ++i) {
    share = capacity / static_cast<double>(sorted_demands.size() - i);
    if (sorted_demands[i] > share) break;
    capacity -= sorted_demands[i];
  }
  return share;
}

void fair_share::update() {
  const double share = compute_share();
  const auto longest = std::ranges::max_element(demands_, {}, [](auto& flow) { return flow.second.waiting; });
  total_demand_ = max_density_ = 0;
  for (auto& [id, sent] : demands_) {
    const double tolerance = sent.exceeds_share ? 0 : share / 4;
    const bool causes_backlog = id == longest->first && sent.waiting > duration::zero() &&
                                sent.started_work * static_cast<double>(demands_.size()) >= started_work_;
    sent.exceeds_share = sent.work > share + tolerance || causes_backlog;
    sent.waiting = duration::zero();
    total_demand_ += sent.work;
    if (sent.exceeds_share) max_density_ = std::max(max_density_, sent.density());
  }
}

bool fair_share::is_exceeded_by(flow_id flow) const {
  const auto found = demands_.find(flow);
  return found != demands_.end() && found->second.exceeds_share;
}

double fair_share::demand::density() const {
  // The priorities are uniform in [1 - range, 1], so their mean distance from 1 is half of the range.
  constexpr double min_range = .01;
  return work / std::clamp(2 * work_by_rank / work, min_range, 1.);
}

double fair_share::fair_priority(flow_id flow, double shedding_priority) const {
  if (demands_.size() < 2 || !is_exceeded_by(flow)) return shedding_priority;
  const double density = demands_.at(flow).density();
  return 1 - (1 - shedding_priority) * density / std::max(max_density_, density);
}

double fair_share::demand_of(flow_id flow) const {
  const auto found = demands_.find(flow);
  return found == demands_.end() ? 0 : found->second.work;
}

}  // namespace troupe::admission
