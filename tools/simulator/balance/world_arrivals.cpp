// Workload generation for the simulated world: when each request arrives, at which router, and how much work
// it needs.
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

// Returns the mean of a normal distribution with mean 1 and the given standard deviation, after its negative
// values are discarded.
double truncated_mean(double deviation) {
  const double cutoff = -1 / deviation;
  const double density = std::exp(-cutoff * cutoff / 2) / std::sqrt(2 * std::numbers::pi);
  const double tail_probability = .5 * std::erfc(cutoff / std::numbers::sqrt2);
  return 1 + deviation * density / tail_probability;
}

}  // namespace

void world::schedule_arrival() {
  if (const auto& scripted = scenario_.arrivals.scripted; !scripted.empty()) {
    if (arrival_count_ < scripted.size())
      events_.push(start_ + scripted[arrival_count_].arrival_time, {balance_event::kind::request_arrives});
    return;
  }
  auto offset = now_ - start_;
  for (;;) {
    const double rate = scenario_.rate_at(offset);
    const bool is_even = scenario_.arrivals.spacing == arrival_model::spacing_kind::even;
    const auto next = offset + from_seconds(is_even ? 1 / rate : arrival_random_.exponential(1 / rate));
    // If the arrival would fall in the next load step, where the rate differs, draw again from the start of
    // that step. This is valid because a Poisson process is memoryless.
    const auto step_end = scenario_.arrivals.steps.empty()
                              ? scenario_.run_duration
                              : (offset / scenario_.arrivals.step + 1) * scenario_.arrivals.step;
    if (next < step_end || step_end >= scenario_.run_duration) {
      if (next < scenario_.run_duration) events_.push(start_ + next, {balance_event::kind::request_arrives});
      return;
    }
    offset = step_end;
  }
}

double world::draw_work() {
  const auto& model = scenario_.work;
  const double mean = to_seconds(model.mean);
  switch (model.shape) {
    case work_shape::exponential:
      return arrival_random_.exponential(mean);
    case work_shape::constant:
      return mean;
    case work_shape::uniform:
      return arrival_random_.between(0, 2 * mean);
    case work_shape::truncated_normal:
      for (;;) {
        const double drawn = 1 + model.deviation * standard_normal(arrival_random_);
        if (drawn > 0) return mean * drawn / truncated_mean(model.deviation);
      }
    case work_shape::lognormal: {
      const double variance = std::log1p(model.deviation * model.deviation);
      return mean * std::exp(std::sqrt(variance) * standard_normal(arrival_random_) - variance / 2);
    }
  }
  return mean;
}

void world::draw_kind(request& call) {
  if (scenario_.arrivals.kinds.empty()) return;
  double drawn = arrival_random_.uniform();
  for (const auto& kind : scenario_.arrivals.kinds) {
    if ((drawn -= kind.share) >= 0) continue;
    call.method = kind.method;
    call.work *= kind.work_factor;
    call.await_time = kind.await_time;
    call.is_long_poll = kind.is_long_poll;
    call.items = kind.items;
    return;
  }
}

rpc::criticality world::draw_criticality() {
  const auto& model = scenario_.arrivals;
  if (model.critical + model.sheddable <= 0) return rpc::criticality::normal;
  const double drawn = arrival_random_.uniform();
  if (drawn < model.critical) return rpc::criticality::critical;
  return drawn < model.critical + model.sheddable ? rpc::criticality::sheddable : rpc::criticality::normal;
}

std::uint32_t world::draw_router() {
  if (scenario_.arrivals.spacing == arrival_model::spacing_kind::even)
    return arrival_count_++ % scenario_.routers;
  const double unit = arrival_random_.uniform();
  const auto router = std::upper_bound(cumulative_shares_.begin(), cumulative_shares_.end(), unit) -
                      cumulative_shares_.begin();
  return std::min(static_cast<std::uint32_t>(router), scenario_.routers - 1);
}

std::optional<std::uint64_t> world::draw_request(request& call) {
  call.router = draw_router();
  const auto& model = scenario_.arrivals;
  if (model.methods > 1) call.method = arrival_random_.below(model.methods);
  const auto keys = model.keys > 0 ? model.keys : scenario_.servers.group > 0 ? scenario_.servers.count : 0;
  if (keys > 0) call.key = arrival_random_.uniform() < model.hot_key ? 0 : arrival_random_.below(keys);
  call.work = draw_work();
  draw_kind(call);
  call.criticality = draw_criticality();
  return model.keys > 0 ? std::optional(mix(call.key + 1)) : std::nullopt;
}

void world::on_request_arrived() {
  const auto& scripted = scenario_.arrivals.scripted;
  begin_request(scripted.empty() ? nullptr : &scripted[arrival_count_++]);
  schedule_arrival();
}

void world::begin_request(const scripted_request* scripted) {
  const auto slot = requests_.open_request();
  request& call = requests_.request(slot);
  const auto key = scripted == nullptr ? draw_request(call) : std::nullopt;
  call.arrived = now_;
  call.deadline = now_ + scenario_.deadline;
  call.shedding_priority = priority_random_.uniform();
  if (scripted != nullptr) {
    call.router = scripted->router;
    call.method = scripted->method;
    call.work = scripted->work;
    call.await_time = scripted->await_time;
    call.criticality = scripted->criticality;
    call.follow_up = scripted->follow_up;
    if (scripted->timeout > duration{0}) call.deadline = now_ + scripted->timeout;
  }
  call.is_live = true;
  ++live_requests_;
  if (now_ >= start_ + scenario_.warm_up) ++counters_.requests;
  const auto ref = requests_.reference(slot);
  deadlines_.push({call.deadline, ref});
  client_request new_request{ref,
                             {.method = call.method, .key = key, .is_long_poll = call.is_long_poll},
                             call.deadline,
                             call.criticality,
                             call.shedding_priority};
  std::uint32_t handle = 0;
  with_client(call.router, [&](client& router) { handle = router.start_request(new_request, now_); });
  if (requests_.is_current(ref)) requests_.request(slot).client_handle = handle;
}

}  // namespace troupe::simulator
