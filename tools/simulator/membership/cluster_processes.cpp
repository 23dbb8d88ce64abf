// The lifecycle of simulated processes: starting, advertising services, pausing, resuming, leaving and
// crashing.
#include <algorithm>
#include <utility>

#include "cluster.hpp"
#include "cluster_impl.hpp"

namespace troupe::simulator {

namespace {

/// The wall-clock time at the start of the simulation, in microseconds since the Unix epoch.
constexpr std::uint64_t wall_clock_start_us = 1'700'000'000'000'000;

}  // namespace

std::uint32_t cluster::add_node() {
  const auto node = size();
  auto& process = nodes_.emplace_back();
  process.name = "node-" + std::to_string(node);
  process.id = node_id_of("simulated", process.name);
  process.address = static_cast<std::uint32_t>(address_owners_.size());
  address_owners_.push_back(node);
  process.clock_rate = options_.skew > 0 ? random_.between(1 - options_.skew, 1 + options_.skew) : 1;
  process.clock_offset = from_seconds(random_.between(0, 86'400));
  network_.grow(nodes_.size());
  return node;
}

void cluster::start_process(std::uint32_t node, disk disk_state, new_address address_change) {
  auto& process = nodes_[node];
  ++stats_.starts;
  if (process.epoch > 0) ++stats_.restarts;
  if (process.epoch > 0 && disk_state == disk::lost) ++stats_.lost_disks;
  if (address_change == new_address::another) {
    address_owners_[process.address] = ~0u;
    process.address = static_cast<std::uint32_t>(address_owners_.size());
    address_owners_.push_back(node);
  }
  const auto wall_clock_us = wall_clock_start_us + to_micros(now_.time_since_epoch());
  process.epoch = disk_state == disk::kept ? std::max(wall_clock_us, process.epoch + 1) : wall_clock_us;
  process.is_up = true;
  running_nodes_.push_back(node);
  process.is_leaving = false;
  ++process.generation;
  process.next_tick = never;
  process.paused_until = process.blocked_until = {};
  process.reported_incarnation = process.reported_version = ~std::uint64_t{0};
  process.rate_limited_count = 0;
  process.protocol = std::make_unique<membership::swim>(
      options_.mode.options, identity{process.id, {process.epoch}}, process.name, address_of(process.address),
      random_(), local_time(process));
  checker_.on_start(node, process.protocol->self(), now_);
  checker_.set_isolated_since(node, network_.is_isolated(node) ? now_ : never);
}

std::vector<membership::service_entry> cluster::make_services(std::uint32_t count) const {
  std::vector<membership::service_entry> services;
  for (std::uint32_t k = 0; k < count; ++k)
    services.push_back({"shop.Service" + std::to_string(k) + std::string(12, 'x'), k + 1, 100});
  return services;
}

void cluster::start(std::uint32_t node, const std::vector<std::uint32_t>& seeds, disk disk_state,
                    new_address address_change) {
  start_process(node, disk_state, address_change);
  nodes_[node].seeds = seeds;
  invoke(node, [&](membership::swim& protocol, time_point now, membership::actions& actions) {
    protocol.publish(make_services(options_.services), "zone-" + std::to_string(node % 3), now, actions);
    protocol.set_mode(membership::mode::ready, now, actions);
  });
  join_seeds(node);
  if (address_change == new_address::same) return;
  for (const auto other : std::vector(running_nodes_)) {
    const auto& process = nodes_[other];
    if (!is_unresponsive(other) && !process.protocol->has_joined() &&
        std::find(process.seeds.begin(), process.seeds.end(), node) != process.seeds.end())
      join_seeds(other);
  }
}

void cluster::join_seeds(std::uint32_t node) {
  std::vector<endpoint> addresses;
  for (const auto seed : nodes_[node].seeds) addresses.push_back(address_of(nodes_[seed].address));
  invoke(node, [&](membership::swim& protocol, time_point now, membership::actions& actions) {
    protocol.join(addresses, now, actions);
  });
}

void cluster::start_together(std::uint32_t node_count) {
  while (size() < node_count) add_node();
  for (std::uint32_t node = 0; node < node_count; ++node) {
    start_process(node, disk::kept, new_address::same);
    invoke(node, [&](membership::swim& protocol, time_point now, membership::actions& actions) {
      protocol.publish(make_services(options_.services), "zone-" + std::to_string(node % 3), now, actions);
      protocol.set_mode(membership::mode::ready, now, actions);
    });
  }
  // Let each node emit the batched events from its own startup first, so that it emits the join events from
  // `introduce_all` immediately. Otherwise all nodes would buffer those join events at the same time.
  run(2 * options_.mode.options.event_interval + 1ms);
  introduce_all();
}

/// Gives each node the full member list, as if it had just completed a push-pull sync with an up-to-date
/// peer.
void cluster::introduce_all() {
  membership::sync_message full_state;
  full_state.kind = membership::sync_kind::turn;
  for (auto& process : nodes_) {
    const auto& self = process.protocol->self();
    membership::update update;
    update.subject = self.id;
    update.incarnation = self.incarnation;
    update.mode = self.mode;
    update.attributes = self.attributes;
    update.registration_version = self.registration_version();
    update.registration = self.registration;
    full_state.updates.push_back(std::move(update));
  }
  std::vector<endpoint> seeds;
  for (std::uint32_t node = 0; node < std::min<std::uint32_t>(size(), 3); ++node)
    seeds.push_back(address_of(nodes_[node].address));
  for (std::uint32_t node = 0; node < size(); ++node) {
    const auto other = node == 0 ? size() - 1 : node - 1;
    full_state.from = nodes_[other].protocol->self().id;
    invoke(node, [&](membership::swim& protocol, time_point now, membership::actions& actions) {
      membership::sync_message opening;
      auto session = protocol.begin_sync(address_of(nodes_[other].address), opening);
      session.rebroadcasts = false;
      if (size() > 1) TROUPE_INVARIANT(protocol.receive_sync(session, full_state, now, actions));
      session.finish();
      protocol.end_sync(session);
      protocol.join(seeds, now, actions);
      actions.packets.clear();
      actions.syncs.clear();
    });
  }
}

void cluster::crash(std::uint32_t node) {
  auto& process = nodes_[node];
  if (!process.is_up) return;
  ++stats_.crashes;
  checker_.on_stop(node, invariant_checker::stop_reason::crashed, now_);
  exit_process(node);
}

void cluster::exit_process(std::uint32_t node) {
  auto& process = nodes_[node];
  process.is_up = false;
  std::erase(running_nodes_, node);
  ++process.generation;
  process.protocol.reset();
  process.next_tick = never;
  for (const auto slot : process.buffered_packets) release_packet(slot);
  process.buffered_packets.clear();
  process.stalled_streams.clear();
  process.held_packets.clear();
  process.buffered_bytes = 0;
}

void cluster::pause(std::uint32_t node, duration length) {
  stall(node, nodes_[node].paused_until, length, sim_event::kind::resume);
}

void cluster::block(std::uint32_t node, duration length) {
  stall(node, nodes_[node].blocked_until, length, sim_event::kind::unblock);
}

void cluster::stall(std::uint32_t node, time_point& until, duration length, sim_event::kind end_event) {
  const auto& process = nodes_[node];
  if (!process.is_up || until > now_) return;
  ++stats_.pauses;
  until = now_ + length;
  extend_disturbance(until);
  queue_.push(until, {end_event, node, 0, process.generation});
}

void cluster::leave(std::uint32_t node, duration linger) {
  auto& process = nodes_[node];
  if (!process.is_up || process.is_leaving) return;
  ++stats_.leaves;
  process.is_leaving = true;
  checker_.on_stop(node, invariant_checker::stop_reason::left, now_);
  invoke(node, [](membership::swim& protocol, time_point now, membership::actions& actions) {
    protocol.leave(now, actions);
  });
  queue_.push(now_ + linger, {sim_event::kind::process_exit, node, 0, process.generation});
}

void cluster::publish(std::uint32_t node, std::uint32_t services) {
  if (!nodes_[node].is_up || nodes_[node].is_leaving || is_unresponsive(node)) return;
  invoke(node, [&](membership::swim& protocol, time_point now, membership::actions& actions) {
    auto entries = make_services(services);
    entries.front().weight = 100 + static_cast<std::uint32_t>(protocol.self().registration_version() % 1000);
    protocol.publish(std::move(entries), "zone-" + std::to_string(node % 3), now, actions);
  });
}

void cluster::set_mode(std::uint32_t node, membership::mode mode) {
  if (!nodes_[node].is_up || nodes_[node].is_leaving || is_unresponsive(node)) return;
  invoke(node, [&](membership::swim& protocol, time_point now, membership::actions& actions) {
    protocol.set_mode(mode, now, actions);
  });
}

/// Resumes a paused process. It reads its waiting packets and fires its overdue timers, in the order given by
/// `after_pause`. Timers can come first in an implementation that runs them on a separate thread.
void cluster::resume(std::uint32_t node) {
  auto& process = nodes_[node];
  process.paused_until = {};
  const auto generation = process.generation;
  const auto fire_timers = [&] {
    if (process.generation == generation)
      invoke(node, [](membership::swim& protocol, time_point now, membership::actions& actions) {
        protocol.tick(now, actions);
      });
  };
  if (options_.mode.after_pause == after_pause::timers_first) fire_timers();
  if (process.generation == generation && !is_stalled(process)) drain_socket(node);
  if (options_.mode.after_pause == after_pause::reads_first) fire_timers();
}

void cluster::unblock(std::uint32_t node) {
  auto& process = nodes_[node];
  process.blocked_until = {};
  if (process.paused_until > now_) return;
  for (auto& outgoing : std::exchange(process.held_packets, {})) send_packet(node, outgoing);
  drain_socket(node);
}

void cluster::drain_socket(std::uint32_t node) {
  auto& process = nodes_[node];
  const auto generation = process.generation;
  const auto packet_slots = std::exchange(process.buffered_packets, {});
  const auto stream_slots = std::exchange(process.stalled_streams, {});
  process.buffered_bytes = 0;
  for (const auto slot : packet_slots)
    if (process.generation == generation)
      deliver_packet(slot, node, invariant_checker::arrival::first);
    else
      release_packet(slot);
  for (const auto slot : stream_slots)
    if (process.generation == generation) receive_on_stream(slot, node);
}

}  // namespace troupe::simulator
