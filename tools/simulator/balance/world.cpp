#include "world.hpp"

#include <algorithm>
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
                         .routers = scenario_.routers,
                         .workers = scenario_.servers.workers,
                         .deadline = scenario_.deadline,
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
    entry.report = report(entry.server, entry.router);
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
  entry.report = report(entry.server, entry.router);
  // The attempt was never admitted, so count it as overhead, like a probe, rather than as an attempt.
  if (entry.sent_at >= start_ + scenario_.warm_up) ++counters_.redirected, --counters_.attempts;
  --series_.sent[series_index(entry)];
  respond(slot, call_status::redirected);
}

void world::reject(std::uint32_t slot, admission::reject_reason reason) {
  attempt& entry = requests_.attempt(slot);
  entry.has_report = true;
  entry.report = report(entry.server, entry.router);
  entry.report.flags = entry.report.flags | admission::load_flag_for(reason);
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
    entry.report = report(entry.server, entry.router);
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

void world::send_probe(server_index index) {
  if (now_ >= start_ + scenario_.warm_up) ++counters_.probes;
  std::uint32_t slot = 0;
  if (free_probes_.empty()) {
    slot = static_cast<std::uint32_t>(probes_.size());
    probes_.emplace_back();
  } else {
    slot = free_probes_.back();
    free_probes_.pop_back();
  }
  probes_[slot] = {current_router_, index, now_, {}};
  events_.push(now_ + one_way_delay(current_router_, index), {balance_event::kind::probe_arrives, slot});
}

void world::on_probe_arrived(std::uint32_t slot) {
  pending_probe& pending = probes_[slot];
  if (!machines_[pending.server].is_up || machines_[pending.server].server.is_frozen())
    return free_probes_.push_back(slot);
  pending.load = report(pending.server, pending.router);
  events_.push(now_ + one_way_delay(pending.router, pending.server),
               {balance_event::kind::probe_response_arrives, slot});
}

void world::on_probe_response_arrived(std::uint32_t slot) {
  const pending_probe pending = probes_[slot];
  free_probes_.push_back(slot);
  with_client(pending.router, [&](client& router) {
    router.on_probe_response(pending.server, pending.load, now_ - pending.sent_at, now_);
  });
}

rpc::load_report world::report(server_index index, std::uint32_t router) const {
  const machine& host = machines_[index];
  if (host.is_sinkhole) return {.workers = scenario_.servers.workers};
  return scenario_.network.report_delay == duration{0} ? host.server.report(router, now_)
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
  for (std::uint32_t r = 0; r < scenario_.routers; ++r)
    with_client(r, [&](client& router) { router.on_tick(now_); });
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

}  // namespace troupe::simulator
