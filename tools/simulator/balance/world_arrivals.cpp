// What arrives in a run: when, at which router, and how much there is to do.
#include <algorithm>
#include <cmath>
#include <numbers>

#include "world.hpp"

namespace troupe::simulator {

namespace {

double standard_normal(random_source& random) {
  const double radius = std::sqrt(-2 * std::log1p(-random.uniform()));
  return radius * std::cos(2 * std::numbers::pi * random.uniform());
}

// The mean of a normal distribution with mean 1 and this deviation, cut off at 0.
double truncated_mean(double deviation) {
  const double cut = -1 / deviation;
  const double density = std::exp(-cut * cut / 2) / std::sqrt(2 * std::numbers::pi);
  const double above = .5 * std::erfc(cut / std::numbers::sqrt2);
  return 1 + deviation * density / above;
}

}  // namespace

void world::schedule_arrival() {
  if (const auto& recorded = what_.arrivals.recorded; !recorded.empty()) {
    if (arrived_ < recorded.size())
      next_.push(start_ + recorded[arrived_].arrives, {balance_event::kind::request_arrives});
    return;
  }
  auto at = now_ - start_;
  for (;;) {
    const double rate = what_.rate_at(at);
    const bool even = what_.arrivals.spaced == arrival_model::spacing::even;
    const auto next = at + from_seconds(even ? 1 / rate : arrivals_.exponential(1 / rate));
    // Beyond a step of the ramp the rate is another one: draw again from there (Poisson has no memory).
    const auto step =
        what_.arrivals.steps.empty() ? what_.lasts : (at / what_.arrivals.step + 1) * what_.arrivals.step;
    if (next < step || step >= what_.lasts) {
      if (next < what_.lasts) next_.push(start_ + next, {balance_event::kind::request_arrives});
      return;
    }
    at = step;
  }
}

double world::draw_work() {
  const auto& model = what_.work;
  const double mean = to_seconds(model.mean);
  switch (model.shape) {
    case work_shape::exponential:
      return arrivals_.exponential(mean);
    case work_shape::constant:
      return mean;
    case work_shape::uniform:
      return arrivals_.between(0, 2 * mean);
    case work_shape::truncated_normal:
      for (;;) {
        const double drawn = 1 + model.deviation * standard_normal(arrivals_);
        if (drawn > 0) return mean * drawn / truncated_mean(model.deviation);
      }
    case work_shape::lognormal: {
      const double variance = std::log1p(model.deviation * model.deviation);
      return mean * std::exp(std::sqrt(variance) * standard_normal(arrivals_) - variance / 2);
    }
  }
  return mean;
}

void world::draw_kind(request& what) {
  if (what_.arrivals.kinds.empty()) return;
  double drawn = arrivals_.uniform();
  for (const auto& each : what_.arrivals.kinds) {
    if ((drawn -= each.share) >= 0) continue;
    what.method = each.method;
    what.work *= each.times;
    what.awaits = each.awaits;
    what.items = each.items;
    return;
  }
}

rpc::criticality world::draw_criticality() {
  const auto& model = what_.arrivals;
  if (model.critical + model.sheddable <= 0) return rpc::criticality::normal;
  const double drawn = arrivals_.uniform();
  if (drawn < model.critical) return rpc::criticality::critical;
  return drawn < model.critical + model.sheddable ? rpc::criticality::sheddable : rpc::criticality::normal;
}

std::uint32_t world::draw_router() {
  if (what_.arrivals.spaced == arrival_model::spacing::even) return arrived_++ % what_.routers;
  const double which = arrivals_.uniform();
  const auto router = std::upper_bound(shares_.begin(), shares_.end(), which) - shares_.begin();
  return std::min(static_cast<std::uint32_t>(router), what_.routers - 1);
}

std::optional<std::uint64_t> world::draw_request(request& it) {
  it.router = draw_router();
  const auto& model = what_.arrivals;
  if (model.methods > 1) it.method = arrivals_.below(model.methods);
  const auto keys = model.keys > 0 ? model.keys : what_.servers.group > 0 ? what_.servers.count : 0;
  if (keys > 0) it.key = arrivals_.uniform() < model.hot_key ? 0 : arrivals_.below(keys);
  it.work = draw_work();
  draw_kind(it);
  it.criticality = draw_criticality();
  return model.keys > 0 ? std::optional(mix(it.key + 1)) : std::nullopt;
}

void world::request_arrives() {
  const auto& recorded = what_.arrivals.recorded;
  begin_request(recorded.empty() ? nullptr : &recorded[arrived_++]);
  schedule_arrival();
}

void world::begin_request(const recorded_request* recorded) {
  const auto slot = all_.open_request();
  request& it = all_.request(slot);
  const auto key = recorded == nullptr ? draw_request(it) : recorded->key;
  it.arrived = now_;
  it.deadline = now_ + what_.deadline;
  it.level = levels_.uniform();
  if (recorded != nullptr) {
    it.router = recorded->router;
    it.method = recorded->method;
    it.work = recorded->work;
    it.awaits = recorded->awaits;
    it.criticality = recorded->criticality;
    it.follow_up = recorded->follow_up;
    if (recorded->timeout > duration{0}) it.deadline = now_ + recorded->timeout;
  }
  it.live = true;
  ++live_;
  if (now_ >= start_ + what_.warm_up) ++counted_.requests;
  const auto ref = all_.reference(slot);
  deadlines_.push({it.deadline, ref});
  order placed{ref, {it.method, key, {}}, it.deadline, it.criticality, it.level};
  std::uint32_t mark = 0;
  with_client(it.router, [&](client& at) { mark = at.begin(placed, now_); });
  if (all_.current(ref)) all_.request(slot).mark = mark;
}

}  // namespace troupe::simulator
