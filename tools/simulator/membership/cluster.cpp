#include "cluster.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "cluster_impl.hpp"

namespace troupe::simulator {

namespace {

constexpr std::uint16_t gossip_port = 7000;
/// Larger than a core's private caches, so that touching this much memory evicts them.
constexpr std::size_t cache_flush_bytes = 8 << 20;

}  // namespace

cluster::cluster(const cluster_options& options)
    : options_(options),
      random_(mix(options.seed)),
      network_(options.network, mix(options.seed + 1)),
      checker_(options.max_tracked_views) {
  if (network_.is_disturbed()) extend_disturbance(never);
  if (options.ignore_violations) checker_.ignore_violations();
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
  const auto bounds = membership::suspicion_bounds_for(options_.mode.options, nodes_.size());
  grace_period_ = 2 * bounds.max_timeout + 60s;
}

void cluster::set_faults(const std::vector<fault>& faults) {
  const bool was_disturbed = network_.is_disturbed();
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
    if (!process.is_leaving) checker_.observe(node, event, arrival_kind, fault_context_for(node), now_);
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

}  // namespace troupe::simulator
