#include "world.hpp"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <numeric>

#include "baselines/dynamic_score.hpp"
#include "policy_client.hpp"
#include "routing_client.hpp"

namespace troupe::simulator {

namespace {

constexpr duration keepalive_interval = 250ms;

std::uint64_t derive_seed(std::uint64_t seed, std::uint64_t stream_id) {
  return mix(seed * 0x10001 + stream_id);
}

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

std::string skip_reason(const policy_spec& spec, const scenario& config) {
  if (spec.name == "troupe" && config.servers.group > 0)
    return "the policy 'troupe' (Troupe's full router) cannot restrict calls to a subset of the replicas "
           "(servers.group)";
  if (!config.policies.empty() &&
      std::find(config.policies.begin(), config.policies.end(), spec.name) == config.policies.end())
    return "not in the scenario's list of policies";
  return {};
}

result<outcome> run(const scenario& config, const policy_spec& spec, std::uint64_t seed) {
  world simulation(config, seed);
  if (const auto status = simulation.create_clients(spec); !status) return status.error();
  return simulation.run();
}

world::world(const scenario& config, std::uint64_t seed)
    : scenario_(config),
      seed_(seed),
      arrival_random_(derive_seed(seed, 1)),
      priority_random_(derive_seed(seed, 2)),
      in_transit_(config.servers.count),
      wake_times_(config.routers, never) {
  machines_.reserve(config.servers.count);
  for (server_index i = 0; i < config.servers.count; ++i) {
    machines_.push_back({server(config.servers, i, config.routers, requests_, events_),
                         random_source(derive_seed(seed, 1000 + i)),
                         config.speed.base[i % config.speed.base.size()]});
    machines_[i].server.set_report_delay(config.network.report_delay);
    for (std::uint32_t k = 0; k < config.servers.group; ++k)
      groups_.push_back((i + k) % config.servers.count);
    if (config.servers.group > 0)
      std::sort(groups_.end() - static_cast<std::ptrdiff_t>(config.servers.group), groups_.end());
  }
  announced_.reserve(config.servers.count);
  double cumulative = 0;
  for (std::uint32_t r = 0; r < config.routers; ++r) {
    const auto explicit_shares = config.arrivals.shares;
    const double rest = 1 - std::accumulate(explicit_shares.begin(), explicit_shares.end(), 0.);
    cumulative += r < explicit_shares.size()
                      ? explicit_shares[r]
                      : rest / std::max(1., static_cast<double>(config.routers - explicit_shares.size()));
    cumulative_shares_.push_back(cumulative);
  }
  series_.servers = config.servers.count;
}

world::~world() = default;

result<void> world::create_clients(const policy_spec& spec) {
  if (const auto options = make_router_options(spec.settings); !options) return options.error();
  policy_context context{.servers = scenario_.servers.count,
                         .workers = scenario_.servers.workers,
                         .oracle = this,
                         .settings = spec.settings};
  for (std::uint32_t r = 0; r < scenario_.routers; ++r) {
    context.router = r;
    context.zones.clear();
    if (scenario_.network.zones > 1)
      for (server_index i = 0; i < scenario_.servers.count; ++i)
        context.zones.push_back(zone_of(i) == zone_of(r) ? proximity::same_zone : proximity::remote);
    const auto seed = derive_seed(seed_, 1'000'000 + r);
    if (spec.name == "troupe" && !spec.make) {
      clients_.push_back(std::make_unique<routing_client>(scenario_, context, seed, *this, start_));
      continue;
    }
    std::unique_ptr<policy> balancer;
    if (spec.make) {
      balancer = spec.make(context, seed);
    } else {
      auto created = make_policy(spec.name, context, seed);
      if (!created)
        return error{created.error().code,
                     created.error().message + "; use the policy 'troupe' to simulate Troupe's full router"};
      balancer = std::move(*created);
    }
    clients_.push_back(std::make_unique<policy_client>(scenario_, std::move(balancer), *this));
  }
  return {};
}

outcome world::run() {
  schedule_incidents();
  for (server_index i = 0; i < scenario_.servers.count; ++i) {
    draw_speed(i);
    if (machines_[i].is_up) announce({{}, change::kind::announce_added, i});
  }
  uses_keepalive_ = clients_.front()->wants_keepalive();
  events_.push(now_ + scenario_.tick, {balance_event::kind::tick});
  if (uses_keepalive_) events_.push(now_ + keepalive_interval, {balance_event::kind::keepalive});
  samples_.reserve(
      static_cast<std::size_t>(scenario_.rate_at({}) * to_seconds(scenario_.run_duration) * 1.1));
  schedule_arrival();
  const auto end = start_ + scenario_.run_duration;
  while (live_requests_ > 0 || now_ < end) {
    const auto next_time = std::min(events_.next_time(), deadlines_.empty() ? never : deadlines_.top().at);
    if (next_time > end && live_requests_ == 0) break;
    if (!deadlines_.empty() && deadlines_.top().at <= events_.next_time()) {
      expire_next_request(deadlines_.top().at);
      continue;
    }
    const auto event = events_.pop();
    now_ = event.at;
    handle_event(event.payload);
  }
  counters_.retries = requests_.retries();
  return compute_outcome(scenario_, samples_, counters_, std::move(series_));
}

void world::handle_event(const balance_event& event) {
  switch (event.type) {
    case balance_event::kind::request_arrives:
      return on_request_arrived();
    case balance_event::kind::follow_up_arrives:
      --live_requests_;
      return begin_request(&scenario_.arrivals.follow_ups[event.subject]);
    case balance_event::kind::attempt_arrives:
      return on_attempt_arrived(event.subject);
    case balance_event::kind::attempt_done:
      return on_attempt_done(event.subject, event.detail);
    case balance_event::kind::attempt_rejected:
      return reject(event.subject, static_cast<admission::reject_reason>(event.detail));
    case balance_event::kind::sharing_due:
      return on_sharing_due(event.subject, event.detail);
    case balance_event::kind::response_arrives:
      return on_response_arrived(event.subject);
    case balance_event::kind::cancel_arrives:
      return on_cancel_arrived(event.subject, event.detail);
    case balance_event::kind::probe_arrives:
      return on_probe_arrived(event.subject);
    case balance_event::kind::probe_response_arrives:
      return on_probe_response_arrived(event.subject);
    case balance_event::kind::client_wakes:
      if (wake_times_[event.subject] > now_) return;
      wake_times_[event.subject] = never;
      return with_client(event.subject, [&](client& router) { router.on_wake(now_); });
    case balance_event::kind::speed_changes:
      return draw_speed(event.subject);
    case balance_event::kind::item_due:
      return machines_[event.subject].server.on_item_due(event.detail, now_);
    case balance_event::kind::item_produced:
      return machines_[event.subject].server.on_item_produced(event.detail, now_);
    case balance_event::kind::incident_changes:
      return apply_change(timeline_[event.subject]);
    case balance_event::kind::tick:
      return on_tick();
    case balance_event::kind::keepalive:
      return send_keepalives();
  }
}

// --- Requests ---

std::span<const server_index> world::candidates(request_ref ref) const {
  if (scenario_.servers.group == 0) return announced_;
  const auto group = scenario_.servers.group;
  const auto key = requests_.request(ref.slot).key % scenario_.servers.count;
  return std::span(groups_).subspan(key * group, group);
}

attempt_ref world::send_attempt(request_ref ref, server_index index, std::uint64_t tag,
                                rpc::attempt_kind kind, std::uint32_t redirect_threshold) {
  TROUPE_INVARIANT(requests_.is_current(ref) && index < scenario_.servers.count);
  const auto slot = requests_.open_attempt(ref.slot);
  attempt& entry = requests_.attempt(slot);
  entry.tag = tag;
  entry.redirect_threshold = redirect_threshold;
  entry.kind = kind;
  entry.sent_at = now_;
  entry.deadline = requests_.request(ref.slot).deadline;
  entry.server = index;
  entry.router = current_router_;
  ++in_transit_[index];
  if (now_ >= start_ + scenario_.warm_up) ++counters_.attempts;
  ++series_.sent[series_index(entry)];
  events_.push(now_ + one_way_delay(current_router_, index), {balance_event::kind::attempt_arrives, slot});
  return {slot, entry.generation};
}

/// Returns the index of the counter in `series_` for the attempt's server and for the time step in which the
/// attempt was sent. Grows the series if needed.
std::size_t world::series_index(const attempt& entry) {
  const auto row = static_cast<std::size_t>((entry.sent_at - start_) / time_series::step);
  if (series_.sent.size() <= row * series_.servers) {
    series_.sent.resize((row + 1) * series_.servers);
    series_.rejected.resize(series_.sent.size());
  }
  return row * series_.servers + entry.server;
}

void world::on_attempt_arrived(std::uint32_t slot) {
  attempt& entry = requests_.attempt(slot);
  machine& host = machines_[entry.server];
  if (host.is_up && host.server.is_frozen()) return host.server.buffer_unread(slot);
  --in_transit_[entry.server];
  const auto method = requests_.request_of(entry).method;
  if (!host.is_up) return respond(slot, call_status::failure);
  if (host.is_sinkhole || host.failing_method == method) {
    ++requests_.request_of(entry).executions;
    entry.has_report = true;
    entry.report = report(entry);
    return respond(slot, call_status::failure);
  }
  const auto decision = host.server.admit(slot, now_);
  switch (decision.action) {
    case admission::admission_decision::kind::admit:
      return;
    case admission::admission_decision::kind::redirect:
      return redirect(slot);
    case admission::admission_decision::kind::reject:
      return reject(slot, decision.rejection.reason);
  }
}

void world::redirect(std::uint32_t slot) {
  attempt& entry = requests_.attempt(slot);
  entry.has_report = true;
  entry.report = report(entry);
  // The attempt was never admitted, so count it as overhead, like a probe, rather than as an attempt.
  if (entry.sent_at >= start_ + scenario_.warm_up) ++counters_.redirected, --counters_.attempts;
  --series_.sent[series_index(entry)];
  respond(slot, call_status::redirected);
}

void world::reject(std::uint32_t slot, admission::reject_reason reason) {
  attempt& entry = requests_.attempt(slot);
  entry.has_report = true;
  entry.report = report(entry);
  entry.report.flags = entry.report.flags | admission::load_flag_for({reason});
  entry.advice = admission::retry_advice_for(entry.kind);
  if (entry.sent_at >= start_ + scenario_.warm_up) ++counters_.rejected;
  ++series_.rejected[series_index(entry)];
  respond(slot, call_status::rejected);
}

void world::on_attempt_done(std::uint32_t slot, std::uint32_t generation) {
  attempt& entry = requests_.attempt(slot);
  // Ignore the event if the attempt was lost in a server crash.
  if (entry.generation != generation || !entry.is_in_flight) return;
  if (machines_[entry.server].server.finish(slot, now_)) respond(slot, call_status::success);
}

void world::on_sharing_due(server_index index, std::uint32_t generation) {
  finished_attempts_.clear();
  machines_[index].server.collect_finished(generation, now_, finished_attempts_);
  for (const auto slot : finished_attempts_) respond(slot, call_status::success);
}

void world::respond(std::uint32_t slot, call_status status) {
  attempt& entry = requests_.attempt(slot);
  entry.status = status;
  if (scenario_.network.report_delay > duration{0} && entry.has_report && status == call_status::success) {
    entry.report = report(entry);
    // The load report is deliberately stale, but this request's own timings must be current.
    entry.report.spent = entry.spent;
  }
  events_.push(now_ + one_way_delay(entry.router, entry.server),
               {balance_event::kind::response_arrives, slot});
}

void world::on_response_arrived(std::uint32_t slot) {
  const attempt entry = requests_.attempt(slot);
  if (entry.client == attempt::client_state::waiting)
    with_client(entry.router, [&](client& router) {
      router.on_response(entry.tag, entry.server,
                         {entry.status, entry.has_report ? &entry.report : nullptr, entry.advice}, now_);
    });
  requests_.close_attempt(slot);
}

void world::cancel_attempt(attempt_ref ref) {
  if (!requests_.is_current(ref)) return;
  attempt& entry = requests_.attempt(ref.slot);
  entry.client = attempt::client_state::cancelled;
  events_.push(now_ + one_way_delay(entry.router, entry.server),
               {balance_event::kind::cancel_arrives, ref.slot, ref.generation});
}

void world::on_cancel_arrived(std::uint32_t slot, std::uint32_t generation) {
  if (!requests_.is_current(attempt_ref{slot, generation})) return;
  machines_[requests_.attempt(slot).server].server.cancel(slot, now_);
}

void world::finish_request(request_ref ref, call_status status, server_index index) {
  TROUPE_INVARIANT(requests_.is_current(ref));  // each request finishes exactly once
  const request& call = requests_.request(ref.slot);
  // Exclude the handler's await time, which no routing decision can reduce.
  const auto latency =
      status == call_status::timed_out ? call.deadline - call.arrived : now_ - call.arrived - call.await_time;
  samples_.push_back({static_cast<float>(to_seconds(call.arrived - start_)),
                      static_cast<float>(to_seconds(latency)), static_cast<std::uint16_t>(index), status,
                      zone_of(call.router) == zone_of(index), call.criticality,
                      call.router >= scenario_.arrivals.shares.size()});
  // If the client sends a follow-up request after this one, do not decrement `live_requests_`. Otherwise the
  // simulation could end before the follow-up arrives.
  if (call.follow_up)
    events_.push(now_ + scenario_.arrivals.follow_ups[*call.follow_up].arrival_time,
                 {balance_event::kind::follow_up_arrives, *call.follow_up});
  else
    --live_requests_;
  requests_.close_request(ref.slot);
}

void world::expire_next_request(time_point deadline) {
  now_ = deadline;
  const auto ref = deadlines_.top().ref;
  deadlines_.pop();
  if (!requests_.is_current(ref)) return;
  with_client(requests_.request(ref.slot).router,
              [&](client& router) { router.on_deadline(requests_.request(ref.slot).client_handle, now_); });
}

// --- Probes ---

void world::send_probe(server_index index, std::uint16_t method) {
  if (now_ >= start_ + scenario_.warm_up) ++counters_.probes;
  std::uint32_t slot = 0;
  if (free_probes_.empty()) {
    slot = static_cast<std::uint32_t>(probes_.size());
    probes_.emplace_back();
  } else {
    slot = free_probes_.back();
    free_probes_.pop_back();
  }
  probes_[slot] = {current_router_, index, method, {}};
  events_.push(now_ + one_way_delay(current_router_, index), {balance_event::kind::probe_arrives, slot});
}

void world::on_probe_arrived(std::uint32_t slot) {
  pending_probe& pending = probes_[slot];
  if (!machines_[pending.server].is_up || machines_[pending.server].server.is_frozen())
    return free_probes_.push_back(slot);
  pending.load = report(pending.server, pending.router, pending.method);
  events_.push(now_ + one_way_delay(pending.router, pending.server),
               {balance_event::kind::probe_response_arrives, slot});
}

void world::on_probe_response_arrived(std::uint32_t slot) {
  const pending_probe pending = probes_[slot];
  free_probes_.push_back(slot);
  with_client(pending.router,
              [&](client& router) { router.on_probe_response(pending.server, pending.load, now_); });
}

rpc::load_report world::report(server_index index, std::uint32_t router, std::uint16_t method) const {
  const machine& host = machines_[index];
  if (host.is_sinkhole) return {.workers = scenario_.servers.workers};
  return scenario_.network.report_delay == duration{0} ? host.server.report(router, now_, method)
                                                       : host.server.delayed_report(router, now_);
}

// --- Time ---

void world::wake_at(time_point time) {
  if (time >= wake_times_[current_router_]) return;
  wake_times_[current_router_] = time;
  events_.push(std::max(time, now_), {balance_event::kind::client_wakes, current_router_});
}

void world::on_tick() {
  events_.push(now_ + scenario_.tick, {balance_event::kind::tick});
  if (scenario_.network.report_delay > duration{0})
    for (auto& host : machines_) host.server.take_snapshot(now_);
  if (now_ < start_ + scenario_.warm_up || now_ >= start_ + scenario_.run_duration) return;
  std::uint32_t max_in_flight = 0, total_in_flight = 0, up_count = 0, max_streams = 0, total_streams = 0;
  for (const auto& host : machines_) {
    if (!host.is_up) continue;
    max_in_flight = std::max(max_in_flight, host.server.in_flight());
    total_in_flight += host.server.in_flight();
    max_streams = std::max(max_streams, host.server.open_stream_count());
    total_streams += host.server.open_stream_count();
    ++up_count;
  }
  counters_.max_in_flight += max_in_flight;
  counters_.mean_in_flight += static_cast<double>(total_in_flight) / std::max(1u, up_count);
  counters_.max_streams += max_streams;
  counters_.mean_streams += static_cast<double>(total_streams) / std::max(1u, up_count);
  const auto row = static_cast<std::size_t>((now_ - start_) / time_series::step);
  series_.in_flight.resize((row + 1) * series_.servers);
  for (server_index i = 0; i < scenario_.servers.count; ++i)
    series_.in_flight[row * series_.servers + i] = machines_[i].server.in_flight();
}

void world::send_keepalives() {
  events_.push(now_ + keepalive_interval, {balance_event::kind::keepalive});
  for (std::uint32_t r = 0; r < scenario_.routers; ++r)
    for (server_index i = 0; i < scenario_.servers.count; ++i)
      if (machines_[i].is_up)
        with_client(r,
                    [&](client& router) { router.on_keepalive(i, !machines_[i].server.is_frozen(), now_); });
}

duration world::one_way_delay(std::uint32_t router, server_index index) const {
  const auto zone_delay =
      zone_of(router) == zone_of(index) ? duration{0} : scenario_.network.cross_zone_delay;
  return (scenario_.network.round_trip + zone_delay) / 2;
}

// --- Ground truth for the oracle policies ---

std::uint32_t world::in_flight(server_index index) const {
  return in_transit_[index] + machines_[index].server.in_flight() - machines_[index].server.suspended_count();
}

double world::workers(server_index index) const { return machines_[index].server.workers(); }

double world::speed(server_index index) const {
  const machine& host = machines_[index];
  return host.is_up && !host.is_sinkhole && !host.server.is_frozen() ? host.server.speed() : 0;
}

duration world::round_trip_time(server_index index) const {
  return 2 * one_way_delay(current_router_, index);
}

// --- Arrivals ------------------------------------------------------------------------------------------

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
    call.is_plain_fifo = scripted->is_plain_fifo;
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

// --- Fault injection -----------------------------------------------------------------------------------

void world::add_change(duration offset, change::kind type, server_index server, double value) {
  timeline_.push_back({offset, type, server, value});
}

void world::schedule_incidents() {
  for (const auto& event : scenario_.incidents) plan_incident(event);
  std::stable_sort(timeline_.begin(), timeline_.end(),
                   [](const change& lhs, const change& rhs) { return lhs.at < rhs.at; });
  for (std::uint32_t k = 0; k < timeline_.size(); ++k)
    events_.push(start_ + timeline_[k].at, {balance_event::kind::incident_changes, k});
}

void world::plan_incident(const incident& event) {
  using kind = change::kind;
  const auto discovery_delay = scenario_.network.discovery_delay;
  for (server_index i = event.first; i <= event.last; ++i) switch (event.kind) {
      case incident_kind::slow:
        add_change(event.from, kind::scale_speed, i, event.speed);
        add_change(event.until, kind::scale_speed, i, 1 / event.speed);
        break;
      case incident_kind::sinkhole:
      case incident_kind::frozen: {
        const auto type = event.kind == incident_kind::frozen ? kind::frozen : kind::sinkhole;
        add_change(event.from, type, i, 1);
        add_change(event.until, type, i, 0);
        break;
      }
      case incident_kind::down:
        add_change(event.from, kind::down, i);
        add_change(event.from + discovery_delay, kind::announce_removed, i);
        add_change(event.until, kind::up, i);
        add_change(event.until + discovery_delay, kind::announce_added, i);
        break;
      case incident_kind::outlier:
        add_change(event.from, kind::latency_spike, i, to_seconds(event.latency));
        break;
      case incident_kind::fails_method:
        add_change(event.from, kind::fail_method, i, event.method);
        add_change(event.until, kind::fail_method, i, ~0u);
        break;
      case incident_kind::appears:
        machines_[i].is_up = false;
        machines_[i].factor = event.speed;
        add_change(event.from, kind::up, i);
        add_change(event.from + discovery_delay, kind::announce_added, i);
        add_change(event.until, kind::scale_speed, i, 1 / event.speed);
        break;
      case incident_kind::warms_up:
        machines_[i].is_up = false;
        machines_[i].server.start_cold(event.speed, event.calls);
        add_change(event.from, kind::up, i);
        add_change(event.from + discovery_delay, kind::announce_added, i);
        break;
      case incident_kind::restart: {
        const auto from = event.from + (i - event.first) * event.interval;
        const auto restart_time = from + event.drain + event.downtime;
        add_change(from + discovery_delay, kind::announce_draining, i);
        add_change(from + event.drain, kind::down, i);
        add_change(from + event.drain + discovery_delay, kind::announce_removed, i);
        add_change(restart_time, kind::scale_speed, i, event.speed);
        add_change(restart_time, kind::up, i);
        add_change(restart_time + discovery_delay, kind::announce_added, i);
        add_change(restart_time + event.cold_start, kind::scale_speed, i, 1 / event.speed);
        break;
      }
    }
}

void world::apply_change(const change& entry) {
  machine& host = machines_[entry.server];
  switch (entry.type) {
    case change::kind::scale_speed:
      host.factor *= entry.value;
      return set_speed(entry.server);
    case change::kind::sinkhole:
      host.is_sinkhole = entry.value > 0;
      return;
    case change::kind::frozen:
      finished_attempts_.clear();
      host.server.set_frozen(entry.value > 0, now_, finished_attempts_);
      for (const auto slot : finished_attempts_) respond(slot, call_status::success);
      if (!host.server.is_frozen()) deliver_unread(entry.server);
      return;
    case change::kind::latency_spike:
      return host.server.inject_latency(from_seconds(entry.value));
    case change::kind::fail_method:
      host.failing_method = static_cast<std::uint32_t>(entry.value);
      return;
    case change::kind::down:
      return crash_server(entry.server);
    case change::kind::up:
      host.is_up = true;
      return;
    case change::kind::announce_draining:
    case change::kind::announce_removed:
    case change::kind::announce_added:
      return announce(entry);
  }
}

void world::crash_server(server_index index) {
  machines_[index].is_up = false;
  finished_attempts_.clear();
  machines_[index].server.crash(finished_attempts_);
  for (const auto slot : finished_attempts_) respond(slot, call_status::failure);
  deliver_unread(index);
  for (std::uint32_t r = 0; r < scenario_.routers; ++r)
    with_client(r, [&](client& router) { router.on_connection_changed(index, false, now_); });
}

/// Delivers the attempts that arrived while the server was frozen.
void world::deliver_unread(server_index index) {
  for (const auto slot : machines_[index].server.take_unread()) on_attempt_arrived(slot);
}

void world::announce(const change& entry) {
  const auto position = std::lower_bound(announced_.begin(), announced_.end(), entry.server);
  const bool is_announced = position != announced_.end() && *position == entry.server;
  const bool is_added = entry.type == change::kind::announce_added;
  if (is_added && !is_announced) announced_.insert(position, entry.server);
  if (!is_added && is_announced) announced_.erase(position);
  for (std::uint32_t r = 0; r < scenario_.routers; ++r)
    with_client(r, [&](client& router) {
      if (is_added) return router.on_server_added(entry.server, now_);
      if (entry.type == change::kind::announce_draining) return router.on_server_draining(entry.server, now_);
      router.on_server_removed(entry.server, now_);
    });
}

namespace {

/// Picks a speed range with probability proportional to its weight. `unit` is a uniform random number between
/// 0 and 1. If `group` is set, only the ranges in that group are considered.
const speed_model::range& draw_range(const speed_model& model, std::optional<std::uint32_t> group,
                                     double unit) {
  const auto is_eligible = [&](const speed_model::range& range) { return !group || range.group == *group; };
  double remaining = 0;
  for (const auto& range : model.draws)
    if (is_eligible(range)) remaining += range.weight;
  remaining *= unit;
  const speed_model::range* chosen = &model.draws.front();
  for (const auto& range : model.draws) {
    if (!is_eligible(range)) continue;
    chosen = &range;
    if ((remaining -= range.weight) < 0) break;
  }
  return *chosen;
}

}  // namespace

void world::draw_speed(server_index index) {
  const auto& model = scenario_.speed;
  machine& host = machines_[index];
  if (!model.draws.empty()) {
    if (!host.speed_group)
      host.speed_group = draw_range(model, std::nullopt, host.speed_random.uniform()).group;
    const auto& range = draw_range(model, host.speed_group, host.speed_random.uniform());
    host.draw = host.speed_random.between(range.low, range.high);
  }
  if (model.max_interval > duration{0})
    events_.push(now_ + from_seconds(host.speed_random.between(to_seconds(model.min_interval),
                                                               to_seconds(model.max_interval))),
                 {balance_event::kind::speed_changes, index});
  set_speed(index);
}

void world::set_speed(server_index index) {
  machine& host = machines_[index];
  if (scenario_.speed.applies_to == speed_model::quantity::capacity)
    host.server.set_speed(host.base * host.factor, host.draw, now_);
  else
    host.server.set_speed(host.base * host.draw * host.factor, 1, now_);
}

}  // namespace troupe::simulator
