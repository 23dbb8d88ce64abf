#include "dashboard/core/cluster_history.hpp"

#include <algorithm>
#include <cmath>
#include <functional>

#include "base/admin_services.hpp"

namespace troupe::dashboard {

namespace {

constexpr std::size_t max_restarts = 100;

/// Returns the entry of `map` with the key `name`, or an empty one.
template <class Entry>
const Entry& find_or_empty(const std::map<std::string, Entry>& map, const std::string& name) {
  static const Entry empty{};
  const auto found = map.find(name);
  return found == map.end() ? empty : found->second;
}

service_point make_point(const replica_counters& server, const client_counters& client, double seconds) {
  const auto rate = [seconds](double count) {
    return seconds > 0 ? static_cast<float>(count / seconds) : no_data;
  };
  const auto percentile = [&](double fraction) {
    return static_cast<float>(server.calls.percentile(fraction));
  };
  return {.requests = rate(server.calls.total()),
          .errors = rate(server.calls.errors()),
          .shed = rate(server.total_shed()),
          .failed_calls = rate(client.calls.errors()),
          .retried = rate(client.retried),
          .p50 = percentile(.5),
          .p90 = percentile(.9),
          .p99 = percentile(.99)};
}

/// Returns true if `service` has running replicas, but none of them reported counters in the last poll.
bool lacks_counters(const service_history& service) {
  bool has_running_replica = false;
  for (const auto& [node, replica] : service.replicas) {
    if (!std::isnan(replica.points.back().requests)) return false;
    has_running_replica |= !replica.departed_at;
  }
  return has_running_replica;
}

void mark_rates_unknown(service_point& point) { point.requests = point.errors = point.shed = no_data; }

void drop_intervals(auto& intervals, time_point until) {
  while (!intervals.empty() && intervals.front().end <= until) intervals.pop_front();
}

/// Returns the time up to which departures must be forgotten, so that they are neither too old nor too many.
time_point departure_cutoff(std::vector<time_point> departures, time_point now) {
  if (departures.size() <= max_departed) return now - retention;
  std::ranges::sort(departures, std::greater());
  return std::max(departures[max_departed], now - retention);
}

}  // namespace

double typical_latency(const replica_counters& counters) {
  return counters.calls.percentile(.5) + counters.network.mean();
}

bool has_slow_store(const replica_counters& counters) {
  return counters.store_seconds >= std::max(counters.store_operations * to_seconds(100ms), 1.);
}

std::vector<std::string> node_history::services() const {
  std::vector<std::string> names;
  for (const auto& service : member.registration.services)
    if (!is_admin_service(service.name)) names.push_back(service.name);
  return names;
}

bool node_history::hosts(const std::string& service) const {
  return std::ranges::count(member.registration.services, service, &membership::service_entry::name) > 0;
}

void cluster_history::add_poll(poll_result poll) {
  const auto elapsed = times_.empty() ? duration::zero() : poll.time - now();
  times_.push_back(poll.time);
  gateway_ = std::move(poll.gateway);
  connectivity_problem_ = std::move(poll.connectivity_problem);
  unreachable_seeds_ = std::move(poll.unreachable_seeds);
  for (const auto& event : poll.events) add_membership_event(event);
  update_members(std::move(poll.members));
  update_replicas();
  drop_departed();
  begin_interval();
  for (auto& [name, node] : nodes_) {
    const auto response = poll.statuses.find(name);
    if (response == poll.statuses.end()) {
      node.missed_polls = 0;
    } else if (response->second) {
      add_status(name, node, *std::move(response->second), elapsed);
    } else {
      ++node.missed_polls;
      node.poll_error = response->second.error();
    }
    if (node.departed_at || response == poll.statuses.end()) node.status.reset();
  }
  end_interval(elapsed);
  drop_old_data();
}

duration cluster_history::poll_interval() const {
  const auto nodes = std::ranges::count_if(nodes_, [](const auto& node) { return !node.second.departed_at; });
  std::ptrdiff_t replicas = 0;
  for (const auto& [name, service] : services_)
    replicas += std::ranges::count_if(service.replicas,
                                      [](const auto& replica) { return !replica.second.departed_at; });
  return std::max<duration>({2s, nodes * min_call_spacing, replicas * 2ms});
}

double cluster_history::rate_of(double count) const {
  return window_seconds_ > 0 ? count / window_seconds_ : static_cast<double>(no_data);
}

const hosted_service* cluster_history::find_hosted(const std::string& node,
                                                   const std::string& service) const {
  const auto* const status = nodes_.at(node).current_status();
  if (status == nullptr) return nullptr;
  const auto found = status->hosted.find(service);
  return found == status->hosted.end() ? nullptr : &found->second;
}

// --- Membership ----------------------------------------------------------------------------------------

void cluster_history::add_membership_event(const membership::past_event& event) {
  const auto known = nodes_.find(event.subject.name);
  bool is_restart = false;
  if (known != nodes_.end()) {
    // The member list is older than the events, so it may not show the node's latest run or departure yet.
    auto& node = known->second;
    is_restart = event.subject.id.epoch > node.member.id.epoch &&
                 node.member.state != membership::state::left &&
                 node.member.mode != membership::mode::draining;
    if (is_restart) node.restarts.push_back(event.time);
    if (node.restarts.size() > max_restarts) node.restarts.pop_front();
    if (event.subject.id.epoch >= node.member.id.epoch) {
      node.member.id = event.subject.id;
      node.member.state = event.subject.state;
      node.member.mode = event.subject.mode;
    }
  }
  events_.add_membership_event(event, is_restart);
}

void cluster_history::update_members(std::vector<membership::member> members) {
  std::map<node_id, std::string> names;
  for (const auto& member : members) names.emplace(member.id.node, member.name);
  for (auto& [name, node] : nodes_)
    if (!node.departed_at && !names.contains(node.member.id.node)) {
      node.member.state = membership::state::left;
      node.member.state_since = now();
      node.departed_at = now();
    }
  for (auto& member : members) {
    if (has_departed(member) && member.state_since <= now() - retention && !nodes_.contains(member.name))
      continue;
    auto& node = nodes_[member.name];
    node.departed_at = has_departed(member) ? std::optional(member.state_since) : std::nullopt;
    node.reporter = member.reporter ? names[member.reporter] : "";
    node.member = std::move(member);
  }
}

void cluster_history::update_replicas() {
  for (const auto& [name, node] : nodes_)
    for (const auto& service : node.services()) {
      auto& replica = services_[service].replicas[name];
      replica.departed_at = node.departed_at;
      const auto entry =
          std::ranges::find(node.member.registration.services, service, &membership::service_entry::name);
      const bool is_starting = !node.departed_at && entry->readiness == ready_state::starting;
      replica.starting_since = is_starting ? std::min(replica.starting_since, now()) : never;
    }
  for (auto& [name, service] : services_)
    for (auto& [node, replica] : service.replicas)
      if (!replica.departed_at && !nodes_.at(node).hosts(name)) replica.departed_at = now();
}

void cluster_history::drop_departed() {
  std::vector<time_point> node_departures, replica_departures;
  for (const auto& [name, node] : nodes_)
    if (node.departed_at) node_departures.push_back(*node.departed_at);
  for (const auto& [name, service] : services_)
    for (const auto& [node, replica] : service.replicas)
      if (replica.departed_at) replica_departures.push_back(*replica.departed_at);
  const auto node_cutoff = departure_cutoff(std::move(node_departures), now());
  const auto replica_cutoff = departure_cutoff(std::move(replica_departures), now());
  std::erase_if(nodes_,
                [&](const auto& node) { return node.second.departed_at.value_or(never) <= node_cutoff; });
  for (auto& [name, service] : services_)
    std::erase_if(service.replicas, [&](const auto& replica) {
      return replica.second.departed_at.value_or(never) <= replica_cutoff || !nodes_.contains(replica.first);
    });
  std::erase_if(services_, [](const auto& service) {
    return service.second.replicas.empty() && service.second.current.client.calls.errors() <= 0;
  });
}

// --- Counters ------------------------------------------------------------------------------------------

void cluster_history::begin_interval() {
  gateway_intervals_.push_back({now(), {}});
  for (auto& [name, node] : nodes_) node.points.emplace_back();
  for (auto& [name, service] : services_) {
    service.intervals.push_back({now(), {}});
    for (auto& [node, replica] : service.replicas) {
      replica.intervals.push_back({now(), {}});
      replica.points.emplace_back();
      replica.ejected_by.clear();
    }
  }
}

void cluster_history::add_status(const std::string& name, node_history& node, node_status status,
                                 duration elapsed) {
  // A process that has started during one poll may first be called in the next.
  const auto previous = find_baseline(status, std::exchange(node.status, std::nullopt),
                                      std::clamp(status.uptime, elapsed, 2 * elapsed));

  auto& point = node.points.back();
  point.resident_bytes = static_cast<float>(status.resident_bytes);
  point.event_loop_lag = static_cast<float>(to_seconds(status.event_loop_lag));
  point.connections = static_cast<float>(status.inbound_connections + status.outbound_connections);
  if (previous && status.uptime > previous->uptime && elapsed > duration::zero()) {
    // Divide by the node's own clock, because the node may have responded late or missed some polls.
    const double node_seconds = to_seconds(status.uptime - previous->uptime);
    point.cpu =
        static_cast<float>(std::max(to_seconds(status.cpu_time - previous->cpu_time), 0.) / node_seconds);
    add_counters(name, status, *previous, to_seconds(elapsed) / node_seconds);
  }
  update_store_health(name, status);
  add_ejections(name, status);
  for (const auto& action : status.actions) {
    const std::pair position(status.epoch, action.number);
    if (position <= node.last_action) continue;
    node.last_action = position;
    events_.add_action(action.time, name, action.service, action.description);
  }
  node.status = std::move(status);
  node.responded_at = now();
  node.missed_polls = 0;
}

replica_history* cluster_history::find_replica(const std::string& service, const std::string& node) {
  const auto found = services_.find(service);
  if (found == services_.end()) return nullptr;
  const auto replica = found->second.replicas.find(node);
  return replica == found->second.replicas.end() ? nullptr : &replica->second;
}

// Only the replicas in the member list are counted, so a node cannot add any number of series.
void cluster_history::add_counters(const std::string& name, const node_status& status,
                                   const node_status& previous, double scale) {
  add(gateway_intervals_.back().counters, increase(status.gateway, previous.gateway, scale));
  for (const auto& [service, hosted] : status.hosted) {
    auto* const replica = find_replica(service, name);
    if (replica == nullptr) continue;
    const auto counters = increase(hosted.counters, find_or_empty(previous.hosted, service).counters, scale);
    add(services_.at(service).intervals.back().counters.server, counters);
    add(replica->intervals.back().counters, counters.totals);
    replica->points.back().requests = 0;  // `end_interval` sets the rate of each replica that has data
  }
  for (const auto& [service, called] : status.called) {
    const auto& before = find_or_empty(previous.called, service);
    add_client_counters(service, increase(called.counters, before.counters, scale));
    for (const auto& [node, network] : called.network) {
      auto* const replica = find_replica(service, node);
      const auto measured = increase(network, find_or_empty(before.network, node), scale);
      if (replica == nullptr || measured.responses <= 0) continue;
      // Keep the best measurement, so that a caller with a slow network does not make the replica seem slow.
      auto& best = replica->intervals.back().counters.network;
      if (best.responses <= 0 || measured.mean() < best.mean()) best = measured;
    }
  }
}

void cluster_history::add_client_counters(const std::string& service, const client_counters& counters) {
  if (!services_.contains(service)) {
    if (counters.calls.errors() <= 0 || services_.size() >= max_services) return;
    services_[service].intervals.push_back({now(), {}});
  }
  add(services_.at(service).intervals.back().counters.client, counters);
}

void cluster_history::update_store_health(const std::string& node, const node_status& status) {
  for (const auto& [service, hosted] : status.hosted) {
    auto* const replica = find_replica(service, node);
    if (replica == nullptr) continue;
    replica->store_problem_since =
        hosted.store_problem.empty() ? never : std::min(replica->store_problem_since, now());
    const bool is_unavailable = !hosted.store_problem.empty() && hosted.value("actor_store_ready") <= 0;
    const auto counters = sum_since(replica->intervals, window_start());
    if (is_unavailable || counters.store_errors > 0 || has_slow_store(counters))
      services_.at(service).last_store_fault = now();
  }
}

void cluster_history::add_ejections(const std::string& caller, const node_status& status) {
  for (const auto& [service, called] : status.called)
    for (const auto& [node, reason] : called.ejections)
      if (auto* const replica = find_replica(service, node)) {
        replica->ejected_by.push_back(caller);
        replica->ejection_reason = reason;
      }
}

void cluster_history::end_interval(duration elapsed) {
  const double seconds = to_seconds(elapsed);
  replica_counters cluster_server;
  client_counters cluster_client;
  for (auto& [name, service] : services_) {
    const auto& [server, client] = service.intervals.back().counters;
    service.points.push_back(make_point(server.totals, client, seconds));
    if (lacks_counters(service)) mark_rates_unknown(service.points.back());
    add(cluster_server, server.totals);
    add(cluster_client, client);
    for (auto& [node, replica] : service.replicas) {
      const auto& counters = replica.intervals.back().counters;
      if (auto& point = replica.points.back(); !std::isnan(point.requests))
        point = {static_cast<float>(counters.calls.total() / seconds),
                 static_cast<float>(typical_latency(counters))};
    }
    drop_intervals(service.intervals, window_start());
    service.current = sum_since(service.intervals, window_start());
  }
  cluster_points_.push_back(make_point(cluster_server, cluster_client, seconds));
  if (!services_.empty() &&
      std::ranges::all_of(services_, [](const auto& service) { return lacks_counters(service.second); }))
    mark_rates_unknown(cluster_points_.back());
  const auto gateway_rate = [&](auto is_selected) {
    return seconds > 0
               ? static_cast<float>(gateway_intervals_.back().counters.calls(is_selected).total() / seconds)
               : no_data;
  };
  gateway_points_.push_back(
      {gateway_rate(&gateway_outcome::is_external), gateway_rate(&gateway_outcome::is_rejection)});
  drop_intervals(gateway_intervals_, window_start());
  // The window begins with the last poll before its first interval ended.
  const auto first_in_window = std::ranges::upper_bound(times_, window_start());
  window_seconds_ =
      to_seconds(now() - (first_in_window == times_.begin() ? times_.front() : first_in_window[-1]));
}

void cluster_history::drop_old_data() {
  while (times_.front() <= now() - retention) times_.pop_front();
  const auto trim = [this](auto& points) {
    while (points.size() > times_.size()) points.pop_front();
  };
  trim(cluster_points_);
  trim(gateway_points_);
  for (auto& [name, node] : nodes_) trim(node.points);
  for (auto& [name, service] : services_) {
    trim(service.points);
    for (auto& [node, replica] : service.replicas) {
      trim(replica.points);
      drop_intervals(replica.intervals, now() - counter_retention);
    }
  }
}

}  // namespace troupe::dashboard
