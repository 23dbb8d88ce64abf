#include "net/network_fault_injector.hpp"

#include <algorithm>
#include <utility>

#include "base/glob.hpp"
#include "net/clock.hpp"
#include "wire/hello.hpp"

namespace troupe::net {

namespace {

constexpr duration min_retransmit_timeout = 200ms;  // Linux's minimum retransmission timeout.
constexpr duration max_retransmit_timeout = 4s;
// Reading from a connection pauses when more than this many of its bytes are being delayed, as if the TCP
// window were full.
constexpr std::uint64_t max_held_bytes = 4u << 20;
constexpr std::size_t max_held_packets = 4096;

/// Returns the node name in a hello frame, or an empty string if the frame is not a valid hello.
std::string name_in_hello(const wire::frame& frame) {
  const auto opened = wire::open(frame, {});
  if (!opened || (*opened)->kind() != wire::frame_kind::hello) return {};
  const auto hello = wire::read_hello(**opened);
  return hello ? hello->name : std::string();
}

}  // namespace

network_fault_injector::network_fault_injector(event_loop& loop)
    : loop_(loop), random_(to_micros(now().time_since_epoch())) {}

void network_fault_injector::set(const std::string& name, const endpoint& address,
                                 const network_fault& fault) {
  if (fault == network_fault{}) return clear(name);
  faults_[name] = {address, fault};
  update_timer();
}

void network_fault_injector::clear(std::string_view pattern) {
  std::erase_if(faults_, [pattern](const auto& entry) { return glob_matches(pattern, entry.first); });
  for (auto& held : connections_)
    if (fault_for(held.conn->peer_name, held.conn->peer()) == network_fault{})
      for (auto& pending_batch : held.batches) pending_batch.due = {};
  update_timer();
}

network_fault network_fault_injector::fault_for(const std::string& name, const endpoint& source) const {
  for (const auto& [peer_name, entry] : faults_)
    if (peer_name == name || entry.source == source) return entry.fault;
  return {};
}

network_fault_injector::held_connection* network_fault_injector::find(const connection& conn) {
  for (auto& entry : connections_)
    if (entry.conn == &conn) return &entry;
  return nullptr;
}

// --- Holding -------------------------------------------------------------------------------------------

bool network_fault_injector::hold(connection& conn, std::vector<wire::frame>& frames) {
  if (conn.peer_name.empty() && !faults_.empty() && !frames.empty())
    conn.peer_name = name_in_hello(frames.front());
  const auto fault = fault_for(conn.peer_name, conn.peer());
  if (frames.empty()) return fault.is_cut();  // Part of a large frame shows that a slow peer is alive.
  auto due = now() + fault.delay;
  for (auto wait = min_retransmit_timeout;
       !fault.is_cut() && wait < max_retransmit_timeout && should_drop(fault); wait *= 2)
    due += wait;
  auto* held = find(conn);
  if (held == nullptr && !fault.is_cut() && due <= now()) return false;
  if (held == nullptr) held = &connections_.emplace_back(held_connection{&conn});
  held->batches.push_back({due, std::exchange(frames, {}), conn.received_bytes()});
  // Pause reading if too much input is being delayed, or if the delayed input includes the peer's handshake
  // message. The frames that follow may be large, and the connection accepts large frames only once the
  // handshake message has been delivered.
  if (conn.is_handshake_pending() ||
      conn.received_bytes() - held->batches.front().end_offset > max_held_bytes)
    hold_eof(conn);
  update_timer();
  return true;
}

bool network_fault_injector::hold_eof(connection& conn) {
  auto* const held = find(conn);
  if (held == nullptr) return false;
  held->is_paused = true;
  conn.pause_reading();
  return true;
}

bool network_fault_injector::hold(datagram_socket& socket, std::span<const std::byte> packet,
                                  const endpoint& source) {
  const auto fault = fault_for({}, source);
  if (should_drop(fault)) return true;
  if (fault.delay <= 0s) return false;
  if (packets_.size() < max_held_packets)
    packets_.emplace(now() + fault.delay, held_packet{&socket, {packet.begin(), packet.end()}, source});
  update_timer();
  return true;
}

void network_fault_injector::forget(const watched_fd& socket) {
  std::erase_if(connections_, [&](const held_connection& entry) { return entry.conn == &socket; });
  std::erase_if(packets_, [&](const auto& entry) { return entry.second.socket == &socket; });
  update_timer();
}

// --- Delivering ----------------------------------------------------------------------------------------

time_point network_fault_injector::next_due(const held_connection& held) const {
  return fault_for(held.conn->peer_name, held.conn->peer()).is_cut() ? never : held.batches.front().due;
}

// A delivery callback may close any connection, so no iterator is kept across a delivery.
void network_fault_injector::deliver_due() {
  const auto current_time = now();
  while (!packets_.empty() && packets_.begin()->first <= current_time) {
    const auto packet = std::move(packets_.extract(packets_.begin()).mapped());
    packet.socket->deliver(packet.bytes, packet.source);
  }
  const auto is_due = [&](const held_connection& entry) { return next_due(entry) <= current_time; };
  for (;;) {
    const auto held = std::find_if(connections_.begin(), connections_.end(), is_due);
    if (held == connections_.end()) return update_timer();
    auto& conn = *held->conn;
    auto due = std::move(held->batches.front());
    held->batches.pop_front();
    if (std::exchange(held->is_paused, false)) conn.resume_reading();
    if (held->batches.empty()) connections_.erase(held);
    conn.deliver(due.frames, due.end_offset);
  }
}

void network_fault_injector::update_timer() {
  auto next = packets_.empty() ? never : packets_.begin()->first;
  for (const auto& entry : connections_) next = std::min(next, next_due(entry));
  if (next == never) {
    if (timer_) timer_->stop();
    return loop_.dispose(std::move(timer_));
  }
  if (!timer_) {
    timer_ = std::make_unique<timer>(loop_, [this] { deliver_due(); });
    timer_->start();
  }
  timer_->fire_by(next);
}

}  // namespace troupe::net
