#include "world.hpp"

#include <algorithm>

namespace troupe::simulator {

namespace {

constexpr std::uint32_t max_call_attempts = 2;
constexpr auto default_criticality = rpc::criticality::normal;

}  // namespace

graph_world::graph_world(const graph_scenario& graph, const graph_policy& policy, std::uint64_t seed)
    : graph_(graph), policy_(policy), random_(seed), client_callees_(graph.services.size()) {
  for (const auto& service : graph_.services) {
    first_replica_.push_back(static_cast<std::uint32_t>(replicas_.size()));
    for (std::uint32_t i = 0; i < service.replicas; ++i) {
      auto& host = replicas_.emplace_back();
      host.strategy = policy_.make_strategy(service, random_());
      host.callees.resize(graph_.services.size());
    }
  }
  if (policy_.limits_entries) limits_.emplace(graph_);
  double total_share = 0;
  for (const auto& entry : graph_.entries) total_share += entry.share;
  for (const auto& entry : graph_.entries)
    rates_.push_back(graph_.load * graph_.capacity() * entry.share / total_share);
  by_entry_.resize(graph_.entries.size());
  by_interval_.resize(static_cast<std::size_t>(graph_.run_duration / 100ms) + 1);
}

graph_outcome graph_world::run() {
  const auto end_time = time_point{} + graph_.run_duration;
  for (std::uint32_t i = 0; i < graph_.entries.size(); ++i) events_.push(now_, {event::user_arrival, i});
  while (!events_.empty() && events_.next_time() < end_time) {
    const auto next_event = events_.pop();
    now_ = next_event.at;
    const auto index = next_event.payload.index;
    switch (next_event.payload.type) {
      case event::user_arrival:
        on_user_request(index);
        break;
      case event::call_arrival:
        on_arrival(index);
        break;
      case event::turn_end:
        end_turn(index);
        break;
      case event::succeeded:
      case event::rejected:
      case event::failed:
        on_response(index, next_event.payload.type);
        break;
    }
  }
  compute_metrics();
  return outcome_;
}

void graph_world::compute_metrics() {
  const auto measured_seconds = to_seconds(graph_.run_duration - graph_.warm_up);
  outcome_.goodput = static_cast<double>(successes_after_warm_up_) / measured_seconds / graph_.capacity();
  if (total_work_ > duration{0}) outcome_.wasted = to_seconds(wasted_work_) / to_seconds(total_work_);
  duration overload_start = graph_.run_duration, overload_end{0};
  for (const auto& slowdown : graph_.slowdowns)
    overload_start = std::min(overload_start, slowdown.from),
    overload_end = std::max(overload_end, slowdown.until);
  for (std::size_t i = 0; i < by_entry_.size(); ++i) {
    const auto& entry_config = graph_.entries[i];
    if (entry_config.surge > 1) {
      overload_start = std::min(overload_start, entry_config.surge_from);
      overload_end = std::max(overload_end, entry_config.surge_until);
    }
    if (entry_config.surge > 1 || by_entry_[i].arrivals == 0) continue;
    outcome_.worst_entry = std::min(outcome_.worst_entry, static_cast<double>(by_entry_[i].successes) /
                                                              static_cast<double>(by_entry_[i].arrivals));
  }
  if (overload_end > duration{0}) outcome_.recovery_s = recovery_seconds(overload_start, overload_end);
  if (latencies_.empty()) return;
  std::sort(latencies_.begin(), latencies_.end());
  for (const auto latency : latencies_) outcome_.mean_ms += latency / static_cast<double>(latencies_.size());
  outcome_.p50_ms = latencies_[latencies_.size() / 2];
  outcome_.p99_ms = latencies_[latencies_.size() * 99 / 100];
}

double graph_world::success_rate(duration from, duration until) const {
  request_counts totals;
  for (auto interval = static_cast<std::size_t>(from / 100ms);
       interval < static_cast<std::size_t>(until / 100ms); ++interval) {
    totals.arrivals += by_interval_[interval].arrivals;
    totals.successes += by_interval_[interval].successes;
  }
  return totals.arrivals > 0 ? static_cast<double>(totals.successes) / static_cast<double>(totals.arrivals)
                             : 1;
}

double graph_world::recovery_seconds(duration overload_start, duration overload_end) const {
  // Use a sliding window of one second, because shorter windows hold too few requests to be reliable.
  const double baseline = success_rate(graph_.warm_up, overload_start);
  double recovery_s = 0;
  for (auto window_start = overload_end; window_start + 1s < graph_.run_duration; window_start += 100ms)
    if (success_rate(window_start, window_start + 1s) < .9 * baseline)
      recovery_s = to_seconds(window_start + 100ms - overload_end);
  return recovery_s;
}

void graph_world::on_user_request(std::uint32_t entry) {
  const auto& entry_config = graph_.entries[entry];
  const auto elapsed = now_.time_since_epoch();
  const bool is_surge = elapsed >= entry_config.surge_from && elapsed < entry_config.surge_until;
  const double rate = rates_[entry] * (is_surge ? entry_config.surge : 1);
  events_.push(now_ + from_seconds(random_.exponential(1 / rate)), {event::user_arrival, entry});
  ++by_interval_[static_cast<std::size_t>(elapsed / 100ms)].arrivals;
  if (elapsed >= graph_.warm_up) ++by_entry_[entry].arrivals;
  if (limits_ && !limits_->admit(entry, now_)) return;
  if (free_users_.empty()) free_users_.push_back(&users_.emplace_back());
  auto* const user = free_users_.back();
  free_users_.pop_back();
  const auto flow = entry * graph_.clients + random_.below(graph_.clients);
  *user = {entry, flow, random_.uniform(), now_, now_ + graph_.deadline, duration{0}};
  start_call(user, no_index, entry_config.service);
}

graph_world::callee& graph_world::callee_state(std::uint32_t parent, service_index service) {
  return parent == no_index ? client_callees_[service] : replicas_[visits_[parent].replica].callees[service];
}

bool graph_world::is_priced_out(const visit& call) {
  auto& price = callee_state(call.parent, call.service).price;
  if (!policy_.checks_prices || call.user->shedding_priority >= price.value) return false;
  if (now_ - price.received_at < 100ms) return true;
  price.received_at = now_;
  return false;
}

void graph_world::start_call(user_request* user, std::uint32_t parent, service_index service) {
  std::uint32_t visit_id = 0;
  if (free_visits_.empty()) {
    visit_id = static_cast<std::uint32_t>(visits_.size());
    visits_.emplace_back();
  } else {
    visit_id = free_visits_.back();
    free_visits_.pop_back();
  }
  visits_[visit_id] = {};
  auto& call = visits_[visit_id];
  call.user = user;
  call.parent = parent;
  call.service = service;
  call.replica = no_index;
  const bool is_throttled =
      policy_.throttles && callee_state(parent, service)
                               .throttle.should_reject(default_criticality, user->shedding_priority, now_);
  if (is_throttled || is_priced_out(call)) return events_.push(now_, {event::failed, visit_id});
  send_attempt(visit_id);
}

void graph_world::send_attempt(std::uint32_t visit_id) {
  auto& call = visits_[visit_id];
  const auto count = graph_.services[call.service].replicas;
  const auto first = first_replica_[call.service];
  const auto pick_replica = [&](std::uint32_t excluded) {
    const auto drawn = first + random_.below(count);
    return drawn == excluded && count > 1 ? first + (drawn - first + 1) % count : drawn;
  };
  const auto left = pick_replica(call.replica), right = pick_replica(call.replica);
  call.replica = replicas_[left].in_flight <= replicas_[right].in_flight ? left : right;
  ++replicas_[call.replica].in_flight;
  call.sent = now_;
  callee_state(call.parent, call.service).throttle.on_sent(default_criticality, now_);
  events_.push(now_ + graph_.network_delay, {event::call_arrival, visit_id});
}

void graph_world::on_arrival(std::uint32_t visit_id) {
  auto& call = visits_[visit_id];
  call.request = {visit_id, call.user->shedding_priority, call.user->flow, call.user->created,
                  now_,     call.user->deadline};
  auto& host = replicas_[call.replica];
  if (!host.strategy->admit(call.request, now_)) return respond(visit_id, event::rejected);
  run_workers(host, call.service);
}

void graph_world::run_workers(replica& host, service_index service) {
  while (host.busy_workers < graph_.services[service].workers) {
    if (!host.resumed.empty()) {
      const auto visit_id = host.resumed.front();
      host.resumed.pop_front();
      ++host.busy_workers;
      begin_turn(visit_id);
      continue;
    }
    dropped_.clear();
    const auto request = host.strategy->dequeue(now_, dropped_);
    for (const auto dropped_id : dropped_) respond(dropped_id, event::rejected);
    if (!request) return;
    ++host.busy_workers;
    if (!request->is_resumed) {
      auto& call = visits_[request->call_index];
      call.started = now_;
      call.turn_time = sample_work(graph_.services[service]) /
                       static_cast<std::int64_t>(graph_.services[service].steps.size() + 1);
      for (const auto& slowdown : graph_.slowdowns)
        if (slowdown.service == service && now_ >= time_point(slowdown.from) &&
            now_ < time_point(slowdown.until))
          call.turn_time = from_seconds(to_seconds(call.turn_time) * slowdown.factor);
    }
    begin_turn(request->call_index);
  }
}

duration graph_world::sample_work(const graph_service& service) {
  // One request in ten takes `tail_factor` times as long as the others. `base_mean`, the mean of the others,
  // is chosen so that the overall mean is `service.work`.
  const double base_mean = to_seconds(service.work) / (.9 + .1 * service.tail_factor);
  return from_seconds(
      random_.exponential(random_.below(10) == 0 ? base_mean * service.tail_factor : base_mean));
}

void graph_world::begin_turn(std::uint32_t visit_id) {
  events_.push(now_ + visits_[visit_id].turn_time, {event::turn_end, visit_id});
}

void graph_world::end_turn(std::uint32_t visit_id) {
  const auto service = visits_[visit_id].service;
  const auto& steps = graph_.services[service].steps;
  auto& host = replicas_[visits_[visit_id].replica];
  --host.busy_workers;
  if (limits_) limits_->record_work(service, visits_[visit_id].turn_time);
  visits_[visit_id].user->work_time += visits_[visit_id].turn_time;
  if (visits_[visit_id].next_step < steps.size()) {
    const auto& callees = steps[visits_[visit_id].next_step++];
    visits_[visit_id].pending_calls = static_cast<std::uint32_t>(callees.size());
    for (const auto callee_index : callees) start_call(visits_[visit_id].user, visit_id, callee_index);
  } else {
    const auto& call = visits_[visit_id];
    host.strategy->on_complete(call.request, call.started, now_);
    respond(visit_id, event::succeeded);
  }
  run_workers(host, service);
}

void graph_world::respond(std::uint32_t visit_id, event status) {
  auto& call = visits_[visit_id];
  --replicas_[call.replica].in_flight;
  const double price = replicas_[call.replica].strategy->price(now_);
  callee_state(call.parent, call.service).price = {price, now_};
  if (call.parent != no_index)
    replicas_[visits_[call.parent].replica].strategy->on_callee_price(call.service, price, now_);
  events_.push(now_ + graph_.network_delay, {status, visit_id});
}

void graph_world::on_response(std::uint32_t visit_id, event status) {
  if (const auto& call = visits_[visit_id]; status == event::rejected)
    callee_state(call.parent, call.service).throttle.on_rejected(default_criticality, call.sent, now_);
  if (status == event::rejected && ++visits_[visit_id].rejections < max_call_attempts &&
      now_ < visits_[visit_id].user->deadline)
    return send_attempt(visit_id);
  const auto parent = visits_[visit_id].parent;
  auto* const user = visits_[visit_id].user;
  free_visits_.push_back(visit_id);
  if (parent == no_index) return finish_user_request(user, status == event::succeeded);
  auto& parent_call = visits_[parent];
  parent_call.failed = parent_call.failed || status != event::succeeded;
  if (--parent_call.pending_calls > 0) return;
  auto& host = replicas_[parent_call.replica];
  if (parent_call.failed) {
    host.strategy->on_complete(parent_call.request, parent_call.started, now_);
    return respond(parent, event::failed);
  }
  if (!host.strategy->requeue(parent_call.request, now_)) host.resumed.push_back(parent);
  run_workers(host, parent_call.service);
}

void graph_world::finish_user_request(user_request* user, bool succeeded) {
  free_users_.push_back(user);
  succeeded = succeeded && now_ <= user->deadline;
  if (limits_) limits_->record_outcome(user->entry, now_ - user->created, succeeded);
  const auto arrival_time = user->created.time_since_epoch();
  by_interval_[static_cast<std::size_t>(arrival_time / 100ms)].successes += succeeded;
  // Goodput counts each response at the time it completes. Otherwise the calls that are still in flight at
  // the end of the run would count against policies with a high latency.
  successes_after_warm_up_ += succeeded && now_.time_since_epoch() >= graph_.warm_up;
  if (arrival_time < graph_.warm_up) return;
  total_work_ += user->work_time;
  if (!succeeded) return void(wasted_work_ += user->work_time);
  ++by_entry_[user->entry].successes;
  latencies_.push_back(to_seconds(now_ - user->created) * 1000);
}

}  // namespace troupe::simulator
