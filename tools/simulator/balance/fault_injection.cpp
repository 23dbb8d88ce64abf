// Fault injection for the simulated world. Expands a scenario's incidents into a timeline of server state
// changes, applies those changes, and varies server speeds.
#include <algorithm>

#include "world.hpp"

namespace troupe::simulator {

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
