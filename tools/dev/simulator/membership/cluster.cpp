#include "cluster.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "cluster_impl.hpp"

namespace troupe::simulator {

namespace {

constexpr std::uint16_t gossip_port = 7000;
/// Larger than a core's private caches, so that touching this much memory evicts them.
constexpr std::size_t cache_flush_bytes = 8 << 20;

/// The wall-clock time at the start of the simulation, in microseconds since the Unix epoch.
constexpr std::uint64_t wall_clock_start_us = 1'700'000'000'000'000;

/// Linux's default socket buffer size, and the per-datagram overhead that counts against it.
constexpr std::size_t socket_buffer_bytes = 212'992;
constexpr std::size_t socket_overhead_bytes = 512;
/// The number of outgoing packets that are held back for a process during `cluster::block`. Further packets
/// are dropped.
constexpr std::size_t max_held_packets = 64;

constexpr double uplink_bytes_per_second = 125e6;  // 1 Gbit/s
/// A stream fails if connecting or waiting for a message takes longer than this.
constexpr duration stream_timeout = 5s;
/// The header bytes of the seven TCP segments that open and close a connection.
constexpr std::size_t connection_overhead_bytes = 7 * 60;
constexpr std::size_t segment_bytes = 1400;
constexpr std::size_t segment_overhead = 60;

}  // namespace

cluster::cluster(const cluster_options& options)
    : options_(options),
      random_(mix(options.seed)),
      network_(options.network, mix(options.seed + 1)),
      checker_(options.max_tracked_views) {
  if (network_.is_disturbed()) extend_disturbance(never);
}

cluster::~cluster() = default;

// --- Clocks and addresses --------------------------------------------------------------------------------

time_point cluster::local_time(const node_state& process) const {
  const auto elapsed = now_.time_since_epoch();
  if (process.clock_rate == 1) return now_ + process.clock_offset;
  return time_point(from_seconds(to_seconds(elapsed) * process.clock_rate)) + process.clock_offset;
}

/// Returns the earliest simulation time at which the process's clock reads `local` or later.
time_point cluster::to_global_time(const node_state& process, time_point local) const {
  if (local == never) return never;
  const auto without_offset = local - process.clock_offset;
  if (process.clock_rate == 1) return without_offset;
  return time_point(from_seconds(to_seconds(without_offset.time_since_epoch()) / process.clock_rate) + 1us);
}

endpoint cluster::address_of(std::uint32_t index) const {
  endpoint address;
  address.address[10] = address.address[11] = 0xff;
  address.address[12] = 10;
  address.address[13] = static_cast<std::uint8_t>(index >> 16);
  address.address[14] = static_cast<std::uint8_t>(index >> 8);
  address.address[15] = static_cast<std::uint8_t>(index);
  address.port = gossip_port;
  return address;
}

std::uint32_t cluster::node_at(const endpoint& address) const {
  const auto index = static_cast<std::uint32_t>(address.address[13]) << 16 |
                     static_cast<std::uint32_t>(address.address[14]) << 8 | address.address[15];
  return index < address_owners_.size() ? address_owners_[index] : ~0u;
}

// --- Driving the state machine ---------------------------------------------------------------------------

fault_context cluster::fault_context_for(std::uint32_t observer) {
  auto& process = nodes_[observer];
  const auto rate_limited = process.protocol->stats().suspicions_rate_limited;
  if (std::exchange(process.rate_limited_count, rate_limited) < rate_limited)
    process.rate_limited_until = now_ + 2 * max_replay_delay;
  return {disturbed_until_, ever_disturbed_, grace_period_, now_ < process.rate_limited_until};
}

void cluster::extend_disturbance(time_point until) {
  ever_disturbed_ = true;
  disturbed_until_ = std::max(disturbed_until_, until);
  const auto bounds = membership::suspicion_bounds_for(options_.protocol, nodes_.size());
  grace_period_ = 2 * bounds.max_timeout + 60s;
}

void cluster::set_faults(const std::vector<fault>& faults) {
  const bool was_disturbed = network_.is_disturbed();
  judge_.remember(network_, now_);
  network_.set_faults(faults);
  if (network_.is_disturbed()) {
    extend_disturbance(never);
  } else if (was_disturbed && disturbed_until_ == never) {
    disturbed_until_ = now_;
    for (const auto& process : nodes_)
      if (process.is_up) disturbed_until_ = std::max(disturbed_until_, process.paused_until);
  }
  for (std::uint32_t node = 0; node < size(); ++node)
    if (nodes_[node].is_up) checker_.set_isolated_since(node, network_.is_isolated(node) ? now_ : never);
}

void cluster::judge_death(std::uint32_t observer, std::uint32_t subject) {
  auto responsive = running_nodes_;
  std::erase_if(responsive, [&](std::uint32_t node) {
    return nodes_[node].stalled_until > now_ - verdict_judge::memory;
  });
  stats_.wrong_deaths += judge_.is_wrong(observer, subject, responsive, network_, now_);
}

void cluster::apply_actions(std::uint32_t node, membership::actions& actions,
                            invariant_checker::arrival arrival_kind) {
  auto& process = nodes_[node];
  const auto& self = process.protocol->self();
  if (self.state != membership::state::left && (self.incarnation != process.reported_incarnation ||
                                                self.registration_version() != process.reported_version)) {
    process.reported_incarnation = self.incarnation;
    process.reported_version = self.registration_version();
    checker_.on_self_update(node, self, now_);
  }
  for (const auto& event : actions.events) {
    add_to_trace(event.subject.id.node.value ^ static_cast<std::uint64_t>(event.kind) << 56 ^ node);
    if (process.is_leaving) continue;
    const auto earlier_deaths = checker_.stats().false_deaths;
    checker_.observe(node, event, arrival_kind, fault_context_for(node), now_);
    if (checker_.stats().false_deaths > earlier_deaths)
      judge_death(node, checker_.node_of(event.subject.id.node).value());
  }
  for (auto& outgoing : actions.packets) send_packet(node, outgoing);
  for (const auto& peer : actions.syncs) open_stream(node, peer, purpose::sync, {});
  for (const auto& ping : actions.tcp_pings) open_stream(node, ping.address, purpose::ping, ping.target);
  stats_.notices += actions.warnings.size();
  if (self.state == membership::state::left && !process.is_leaving) {
    ++stats_.superseded;
    checker_.report_violation(2, process.name + " shut down on its own: " + actions.stop_reason, now_);
    checker_.on_stop(node, invariant_checker::stop_reason::left, now_);
    return exit_process(node);
  }
  schedule_tick(node);
}

void cluster::schedule_tick(std::uint32_t node) {
  auto& process = nodes_[node];
  const auto due = to_global_time(process, process.protocol->next_deadline());
  if (due == never) return;
  const auto tick_time = std::max(due, now_);
  // A tick that is already scheduled for this time or earlier will schedule the next one when it runs.
  if (tick_time >= process.next_tick) return;
  process.next_tick = tick_time;
  queue_.push(tick_time, {sim_event::kind::tick, node, 0, process.generation});
}

void cluster::on_tick(std::uint32_t node, const sim_event& event) {
  auto& process = nodes_[node];
  if (!process.is_up || process.generation != event.generation || process.next_tick != now_) return;
  process.next_tick = never;
  if (process.paused_until > now_) return;
  if (process.protocol->next_deadline() > local_time(process)) return schedule_tick(node);
  if (node == recorded_node_) recorded_calls_.push_back({local_time(process), {}, {}});
  invoke(node, [](membership::swim& protocol, time_point now, membership::actions& actions) {
    protocol.tick(now, actions);
  });
}

// --- Time ------------------------------------------------------------------------------------------------

void cluster::dispatch(const sim_event& event) {
  using kind = sim_event::kind;
  const auto& process = nodes_[event.node];
  switch (event.type) {
    case kind::packet:
    case kind::replay:
      return on_packet(event);
    case kind::tick:
      return on_tick(event.node, event);
    case kind::resume:
      if (process.is_up && process.generation == event.generation) resume(event.node);
      return;
    case kind::unblock:
      if (process.is_up && process.generation == event.generation) unblock(event.node);
      return;
    case kind::process_exit:
      if (process.is_up && process.generation == event.generation) exit_process(event.node);
      return;
    case kind::stream_opened:
      if (streams_[event.slot].generation == event.generation) on_stream_opened(event.slot);
      return;
    case kind::stream_message:
      if (streams_[event.slot].generation == event.generation) on_stream_message(event.slot, event.node);
      return;
    case kind::stream_broken:
      if (streams_[event.slot].generation == event.generation) end_stream(event.slot);
      return;
  }
}

void cluster::run_to(time_point until) {
  while (!queue_.empty() && queue_.next_time() <= until && !checker_.first_violation()) {
    const auto next = queue_.pop();
    now_ = next.at;
    ++stats_.events;
    dispatch(next.payload);
  }
  if (!checker_.first_violation()) now_ = std::max(now_, until);
}

std::optional<duration> cluster::run_until(duration limit, const std::function<bool()>& condition,
                                           duration step) {
  const auto start_time = now_;
  while (!condition()) {
    if (now_ - start_time >= limit || checker_.first_violation()) return std::nullopt;
    run(step);
  }
  return now_ - start_time;
}

void cluster::verify_views() {
  for (std::uint32_t node = 0; node < size(); ++node)
    if (nodes_[node].is_up && !nodes_[node].is_leaving)
      checker_.verify_view(node, *nodes_[node].protocol, now_);
}

// --- CPU measurement -------------------------------------------------------------------------------------

void cluster::record_calls(std::uint32_t node) {
  recorded_node_ = node;
  recorded_protocol_ = *nodes_[node].protocol;
  recorded_calls_.clear();
}

double cluster::time_recorded_calls(int rounds) const {
  using clock_source = std::chrono::steady_clock;
  std::vector<std::uint8_t> flush_buffer(cache_flush_bytes);
  std::vector<double> round_seconds;
  for (int round = 0; round < rounds; ++round) {
    auto replayed = *recorded_protocol_;
    membership::actions actions;
    double total = 0;
    for (const auto& call : recorded_calls_) {
      actions.clear();
      for (std::size_t offset = 0; offset < flush_buffer.size(); offset += 64) ++flush_buffer[offset];
      const auto start_time = clock_source::now();
      if (call.from)
        replayed.receive(call.packet, call.from, call.at, actions);
      else
        replayed.tick(call.at, actions);
      total += std::chrono::duration<double>(clock_source::now() - start_time).count();
    }
    round_seconds.push_back(total);
  }
  std::sort(round_seconds.begin(), round_seconds.end());
  return round_seconds[round_seconds.size() / 2];
}

// --- Processes -----------------------------------------------------------------------------------------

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
  process.policies = std::make_shared<policy_store>();
  process.protocol = std::make_unique<membership::swim>(
      options_.protocol, identity{process.id, {process.epoch}}, process.name, address_of(process.address),
      random_(), local_time(process), process.policies);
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
  run(2 * options_.protocol.event_interval + 1ms);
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
      session.propagation = membership::propagation_mode::local_only;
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
  auto& process = nodes_[node];
  if (!process.is_up || until > now_) return;
  ++stats_.pauses;
  until = now_ + length;
  process.stalled_until = std::max(process.stalled_until, until);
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

void cluster::apply_policy(std::uint32_t node, const std::string& service, const std::string& text) {
  invoke(node, [&](membership::swim& protocol, time_point now, membership::actions& actions) {
    const auto history = policies(node).history(service);
    const auto version = history.empty() ? 1 : history.front().version + 1;
    const auto wall_micros = wall_clock_start_us + to_micros(now.time_since_epoch());
    TROUPE_INVARIANT(nodes_[node].policies->add({{service, version, wall_micros, nodes_[node].name, text}}));
    protocol.share_value(now, actions);
  });
}

/// Resumes a paused process. It reads its waiting packets and then fires its overdue timers.
void cluster::resume(std::uint32_t node) {
  auto& process = nodes_[node];
  process.paused_until = {};
  const auto generation = process.generation;
  if (process.generation == generation && !is_stalled(process)) drain_socket(node);
  if (process.generation == generation)
    invoke(node, [](membership::swim& protocol, time_point now, membership::actions& actions) {
      protocol.tick(now, actions);
    });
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

// --- Packets -------------------------------------------------------------------------------------------

void cluster::send_packet(std::uint32_t from, membership::actions::outgoing_packet& outgoing) {
  if (auto& process = nodes_[from]; process.blocked_until > now_) {
    if (process.held_packets.size() < max_held_packets) process.held_packets.push_back(std::move(outgoing));
    return;
  }
  if (packet_mutator_) packet_mutator_(outgoing.payload);
  std::size_t bytes = membership::packet_overhead_bytes;
  for (const auto& update : outgoing.payload.updates) bytes += size_bound(update);
  stats_.largest_packet = std::max(stats_.largest_packet, bytes);
  if (bytes > options_.protocol.max_packet_bytes)
    checker_.report_violation(
        7, nodes_[from].name + " sent an oversized packet of " + std::to_string(bytes) + " bytes", now_);
  bytes += packet_envelope_bytes;
  ++stats_.packets;
  stats_.packet_bytes += bytes;
  nodes_[from].sent_bytes += bytes;
  const auto to = node_at(outgoing.destination);
  if (to == ~0u) return;
  const auto route = network_.route_packet(from, to);
  if (!route.is_delivered) return;

  std::uint32_t slot = 0;
  if (free_packets_.empty()) {
    slot = static_cast<std::uint32_t>(packets_.size());
    packets_.emplace_back();
  } else {
    slot = free_packets_.back();
    free_packets_.pop_back();
  }
  packets_[slot] = {std::move(outgoing.payload), from, static_cast<std::uint32_t>(bytes), 0, false};
  schedule_delivery(slot, to, route.delay);
  if (route.is_duplicated) schedule_delivery(slot, to, route.duplicate_delay);
  if (options_.network.replayed > 0 && random_.uniform() < options_.network.replayed)
    schedule_replay(slot, to);
}

void cluster::schedule_delivery(std::uint32_t slot, std::uint32_t to, duration delay) {
  ++packets_[slot].pending_deliveries;
  queue_.push(now_ + delay, {sim_event::kind::packet, to, slot, nodes_[to].generation});
}

/// Schedules a replay of the packet: a second delivery to the same process, after the original has arrived.
void cluster::schedule_replay(std::uint32_t slot, std::uint32_t to) {
  ++packets_[slot].pending_deliveries;
  const auto delay = options_.network.max_delay + options_.network.reorder_delay +
                     from_seconds(to_seconds(max_replay_delay) * random_.uniform());
  queue_.push(now_ + delay, {sim_event::kind::replay, to, slot, nodes_[to].generation});
}

void cluster::release_packet(std::uint32_t slot) {
  if (--packets_[slot].pending_deliveries > 0) return;
  packets_[slot].content = {};
  free_packets_.push_back(slot);
}

/// Delivers an arriving packet, or puts it in the socket buffer if the receiving process is paused or
/// blocked.
void cluster::on_packet(const sim_event& event) {
  auto& process = nodes_[event.node];
  const bool replayed = event.type == sim_event::kind::replay;
  if (!process.is_up || (replayed && process.generation != event.generation))
    return release_packet(event.slot);
  if (is_stalled(process)) {
    const auto buffer_cost = packets_[event.slot].bytes + socket_overhead_bytes;
    if (replayed || process.buffered_bytes + buffer_cost > socket_buffer_bytes) {
      ++stats_.socket_overflows;
      return release_packet(event.slot);
    }
    process.buffered_bytes += buffer_cost;
    return process.buffered_packets.push_back(event.slot);
  }
  if (replayed) ++stats_.replays;
  deliver_packet(event.slot, event.node,
                 replayed ? invariant_checker::arrival::replay : invariant_checker::arrival::first);
}

void cluster::deliver_packet(std::uint32_t slot, std::uint32_t to, invariant_checker::arrival arrival_kind) {
  auto& process = nodes_[to];
  auto& packet = packets_[slot];
  // The invariant checker verifies that a replayed packet causes no membership event. Skip that check if the
  // original packet never arrived. Also skip it if events are batched, because any packet may then flush
  // earlier events.
  if (options_.protocol.event_interval > duration{0} || !std::exchange(packet.was_delivered, true))
    arrival_kind = invariant_checker::arrival::first;
  add_to_trace(static_cast<std::uint64_t>(now_.time_since_epoch().count()) ^
               static_cast<std::uint64_t>(packet.from) << 40 ^ static_cast<std::uint64_t>(to) << 20 ^
               packet.bytes);
  const auto from = address_of(nodes_[packet.from].address);
  if (to == recorded_node_) recorded_calls_.push_back({local_time(process), from, packet.content});
  invoke(
      to,
      [&](membership::swim& protocol, time_point now, membership::actions& actions) {
        protocol.receive(packet.content, from, now, actions);
      },
      arrival_kind);
  release_packet(slot);
}

// --- Streams -------------------------------------------------------------------------------------------

bool cluster::are_endpoints_up(const stream& connection) const {
  return nodes_[connection.from].is_up && nodes_[connection.from].generation == connection.from_generation &&
         nodes_[connection.to].is_up && nodes_[connection.to].generation == connection.to_generation;
}

void cluster::open_stream(std::uint32_t from, const endpoint& to, purpose use, identity ping_target) {
  std::uint32_t slot = 0;
  if (free_streams_.empty()) {
    slot = static_cast<std::uint32_t>(streams_.size());
    streams_.emplace_back();
  } else {
    slot = free_streams_.back();
    free_streams_.pop_back();
  }
  auto& connection = streams_[slot];
  const auto generation = connection.generation;
  connection = {};
  connection.generation = generation;
  connection.is_open = true;
  connection.use = use;
  connection.from = connection.to = from;
  connection.from_generation = connection.to_generation = nodes_[from].generation;
  connection.peer_address = to;
  connection.ping_target = ping_target;
  ++stats_.streams;
  stats_.stream_bytes += connection_overhead_bytes;
  nodes_[from].sent_bytes += connection_overhead_bytes;
  const auto target = node_at(to);
  const bool is_target_up = target != ~0u && nodes_[target].is_up;
  const auto outbound_delay =
      target == ~0u ? std::optional(options_.network.max_delay) : network_.stream_delay(from, target);
  const auto return_delay =
      target == ~0u ? std::optional(options_.network.max_delay) : network_.stream_delay(target, from);
  const bool blocked = nodes_[from].blocked_until > now_;
  if (blocked || !outbound_delay || !return_delay || *outbound_delay + *return_delay > stream_timeout)
    return queue_.push(now_ + stream_timeout, {sim_event::kind::stream_broken, from, slot, generation});
  if (!is_target_up)  // the remote kernel resets the connection immediately
    return queue_.push(now_ + *outbound_delay + *return_delay,
                       {sim_event::kind::stream_broken, from, slot, generation});
  connection.to = target;
  connection.to_generation = nodes_[target].generation;
  queue_.push(now_ + *outbound_delay + *return_delay,
              {sim_event::kind::stream_opened, from, slot, generation});
}

void cluster::on_stream_opened(std::uint32_t slot) {
  if (!are_endpoints_up(streams_[slot])) return end_stream(slot);
  membership::sync_message first_message;
  const auto from = streams_[slot].from;
  invoke(from, [&](membership::swim& protocol, time_point, membership::actions&) {
    auto& connection = streams_[slot];
    if (connection.use == purpose::ping)
      first_message = protocol.make_tcp_ping(connection.ping_target);
    else
      connection.client_session = protocol.begin_sync(connection.peer_address, first_message);
  });
  send_on_stream(slot, from, std::move(first_message));
}

void cluster::send_on_stream(std::uint32_t slot, std::uint32_t from, membership::sync_message message) {
  auto& connection = streams_[slot];
  const auto to = from == connection.from ? connection.to : connection.from;
  const auto payload_bytes = size_bound(message);
  const auto bytes = payload_bytes + (payload_bytes / segment_bytes + 1) * segment_overhead;
  stats_.stream_bytes += bytes;
  auto& sender = nodes_[from];
  sender.sent_bytes += bytes;
  sender.uplink_free_at = std::max(sender.uplink_free_at, now_) +
                          from_seconds(static_cast<double>(bytes) / uplink_bytes_per_second);
  connection.in_flight = std::move(message);
  const auto delay = network_.stream_delay(from, to);
  if (!delay || sender.uplink_free_at - now_ + *delay > stream_timeout)
    return queue_.push(now_ + stream_timeout,
                       {sim_event::kind::stream_broken, connection.from, slot, connection.generation});
  queue_.push(sender.uplink_free_at + *delay,
              {sim_event::kind::stream_message, to, slot, connection.generation});
}

void cluster::on_stream_message(std::uint32_t slot, std::uint32_t to) {
  if (!are_endpoints_up(streams_[slot])) return end_stream(slot);
  if (!is_stalled(nodes_[to])) return receive_on_stream(slot, to);
  // The message waits until the receiver resumes. If that takes too long, the sender times out.
  nodes_[to].stalled_streams.push_back(slot);
  if (std::max(nodes_[to].paused_until, nodes_[to].blocked_until) > now_ + stream_timeout)
    queue_.push(now_ + stream_timeout, {sim_event::kind::stream_broken, to, slot, streams_[slot].generation});
}

void cluster::receive_on_stream(std::uint32_t slot, std::uint32_t receiver) {
  if (!streams_[slot].is_open || !are_endpoints_up(streams_[slot])) {
    if (streams_[slot].is_open) end_stream(slot);
    return;
  }
  const auto message = std::exchange(streams_[slot].in_flight, {});
  add_to_trace(message.digest ^ message.updates.size() << 8 ^ receiver ^
               static_cast<std::uint64_t>(now_.time_since_epoch().count()));
  if (streams_[slot].use == purpose::ping && receiver == streams_[slot].from) {
    const auto ping_target = streams_[slot].ping_target;
    close_stream(slot);
    if (message.kind == membership::sync_kind::pong && message.from == ping_target)
      invoke(receiver, [&](membership::swim& protocol, time_point now, membership::actions& actions) {
        protocol.on_tcp_ping_ack(ping_target, now, actions);
      });
    return;
  }
  std::optional<membership::sync_message> reply;
  bool has_failed = false;
  invoke(receiver, [&](membership::swim& protocol, time_point now, membership::actions& actions) {
    auto& connection = streams_[slot];
    auto& session = receiver == connection.from ? connection.client_session : connection.server_session;
    if (!session) session = protocol.serve_sync();
    auto received = protocol.receive_sync(*session, message, now, actions);
    has_failed = !received;
    if (received) reply = std::move(*received);
  });
  if (!streams_[slot].is_open || !are_endpoints_up(streams_[slot])) {
    if (streams_[slot].is_open) end_stream(slot);
    return;
  }
  if (has_failed) return end_stream(slot);
  if (reply) return send_on_stream(slot, receiver, std::move(*reply));
  end_stream(slot);  // normal close: neither side has more to send
}

/// Closes the TCP stream, whether it completed or failed, and ends the sync session on each node.
void cluster::end_stream(std::uint32_t slot) {
  auto& connection = streams_[slot];
  const auto from = connection.from, to = connection.to;
  const bool is_client_up = nodes_[from].is_up && nodes_[from].generation == connection.from_generation;
  const bool is_server_up = nodes_[to].is_up && nodes_[to].generation == connection.to_generation;
  const auto use = connection.use;
  auto client_session = std::move(connection.client_session);
  auto server_session = std::move(connection.server_session);
  close_stream(slot);
  if (is_client_up && use == purpose::sync)
    invoke(from, [&](membership::swim& protocol, time_point, membership::actions&) {
      if (client_session)
        protocol.end_sync(*client_session);
      else
        protocol.sync_failed();
    });
  if (is_server_up && server_session)
    invoke(to, [&](membership::swim& protocol, time_point, membership::actions&) {
      protocol.end_sync(*server_session);
    });
}

void cluster::close_stream(std::uint32_t slot) {
  auto& connection = streams_[slot];
  connection.is_open = false;
  ++connection.generation;
  connection.client_session.reset();
  connection.server_session.reset();
  connection.in_flight = {};
  free_streams_.push_back(slot);
}

}  // namespace troupe::simulator
