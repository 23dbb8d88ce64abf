#include "scenario.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>

namespace troupe::simulator {

double speed_model::mean_draw() const {
  if (draws.empty()) return 1;
  double sum = 0, total_weight = 0;
  for (const auto& draw : draws) {
    sum += (draw.low + draw.high) / 2 * draw.weight;
    total_weight += draw.weight;
  }
  return sum / total_weight;
}

double scenario::capacity() const {
  double total_speed = 0;
  for (std::uint32_t i = 0; i < servers.count; ++i)
    total_speed += speed.base[i % speed.base.size()] * servers.workers_of(i);
  const double draw = arrivals.capacity == arrival_model::capacity_basis::mean ? speed.mean_draw() : 1;
  double mean_work_factor = 1;  // average over all request classes
  for (const auto& kind : arrivals.kinds) mean_work_factor += kind.share * (kind.work_factor - 1);
  return total_speed * draw / (to_seconds(work.mean) * mean_work_factor);
}

double scenario::rate_at(duration since_start) const {
  const bool is_rate = arrivals.rate > 0;
  double value = is_rate ? arrivals.rate : arrivals.load;
  if (!arrivals.steps.empty())
    value = arrivals.steps[std::min(arrivals.steps.size() - 1,
                                    static_cast<std::size_t>(since_start / arrivals.step))];
  return is_rate ? value : value * capacity();
}

const window* scenario::find_window(std::string_view name) const {
  const auto found =
      std::find_if(windows.begin(), windows.end(), [&](const window& period) { return period.name == name; });
  return found == windows.end() ? nullptr : &*found;
}

}  // namespace troupe::simulator
