#include "testing/network.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include <spdlog/fmt/fmt.h>

#include <troupe/ids.hpp>

#include "net/watched_fd.hpp"

namespace troupe::testing {

namespace {

using net::io_result;
using net::readiness;

constexpr std::size_t window_bytes = 256u << 10;

duration random_latency(random_source& random) {
  const bool is_spike = random.below(100) == 0;
  return 50us + std::chrono::microseconds(random.below(is_spike ? 5000 : 250));
}

}  // namespace

// --- Descriptors ---------------------------------------------------------------------------------------

network::descriptor& network::open(process& owner) {
  const int fd = next_fd_++;
  return descriptors_.emplace(fd, descriptor{fd, &owner}).first->second;
}

network::descriptor* network::find(int fd) {
  const auto found = descriptors_.find(fd);
  return found != descriptors_.end() ? &found->second : nullptr;
}

void network::close(int fd) {
  auto entry = std::move(descriptors_.extract(fd).mapped());
  for (const auto& pending : entry.received)
    if (is_simulated(pending.accepted)) close(pending.accepted);
  if (is_simulated(entry.peer))
    deliver(entry, entry.peer, [](descriptor& peer) { peer.state = descriptor::phase::closed; });
}

void network::watch(net::watched_fd& watcher) {
  auto& entry = descriptors_.at(watcher.fd());
  entry.watcher = &watcher;
  entry.wants_read = watcher.watched_events().readable;
  entry.wants_write = watcher.watched_events().writable;
  poll(entry);
}

bool network::should_notify(const descriptor& entry, readiness event) {
  if (entry.owner->is_killed || entry.state == descriptor::phase::connecting) return false;
  const bool is_closed = entry.state != descriptor::phase::open;
  return event == readiness::readable ? entry.wants_read && (is_closed || !entry.received.empty())
                                      : entry.wants_write && (is_closed || entry.unread_bytes < window_bytes);
}

/// If the descriptor is readable or writable, schedules a notification of its watcher. Notifications are
/// level-triggered, as in the real event loop.
void network::poll(descriptor& entry) {
  if (!should_notify(entry, readiness::readable) && !should_notify(entry, readiness::writable)) return;
  if (std::exchange(entry.is_poll_scheduled, true)) return;
  entry.watcher->watching_loop().post([this, fd = entry.fd] {
    // A watcher is never deleted from inside its own callback, so `ready` stays valid in the loop below.
    auto* const ready = find(fd);
    if (ready == nullptr) return;
    for (const auto event : {readiness::readable, readiness::writable})
      if (should_notify(*ready, event)) ready->watcher->handle_event(event);
    ready->is_poll_scheduled = false;
    poll(*ready);
  });
}

std::optional<network::arrival> network::take_arrival(int fd) {
  auto& queue = descriptors_.at(fd).received;
  if (queue.empty()) return std::nullopt;
  auto first = std::move(queue.front());
  queue.pop_front();
  return first;
}

// --- Timers --------------------------------------------------------------------------------------------

void network::arm_timer(int timer_fd, time_point deadline) {
  auto& entry = descriptors_.at(timer_fd);
  entry.expires_at = deadline;
  entry.received.clear();
  scheduler_.schedule_at(deadline, [this, timer_fd] {
    auto* const due = find(timer_fd);
    if (due == nullptr || due->expires_at > scheduler_.now()) return;
    due->expires_at = never;
    due->received.emplace_back();
    poll(*due);
  });
}

// --- Packets -------------------------------------------------------------------------------------------

void network::deliver(descriptor& from, int to, std::function<void(descriptor&)> on_arrival) {
  auto arrival_time = scheduler_.now() + random_latency(from.owner->random);
  if (is_simulated(from.peer)) arrival_time = from.last_arrival = std::max(arrival_time, from.last_arrival);
  scheduler_.schedule_at(arrival_time, [this, to, on_arrival = std::move(on_arrival)] {
    auto* const receiver = find(to);
    if (receiver == nullptr) return;
    on_arrival(*receiver);
    poll(*receiver);
  });
}

std::size_t network::transmit(descriptor& from, int to, std::span<const iovec> buffers,
                              std::size_t max_bytes) {
  arrival sent{.from = from.address};
  for (const auto& buffer : buffers)
    sent.bytes.append(static_cast<const char*>(buffer.iov_base),
                      std::min(buffer.iov_len, max_bytes - sent.bytes.size()));
  const auto size = sent.bytes.size();
  const auto* const receiver = find(to);
  if (receiver == nullptr || from.owner->is_killed || size == 0) return size;
  if (scheduler_.trace != nullptr)
    scheduler_.add_trace(
        *from.owner, fmt::format("{} {} bytes to {}: {:016x}", is_simulated(from.peer) ? "writes" : "sends",
                                 size, receiver->owner->name, hash_of(sent.bytes)));
  deliver(from, to, [sent = std::move(sent)](descriptor& target) mutable {
    target.received.push_back(std::move(sent));
  });
  return size;
}

result<net::listening_sockets> network::listen(const endpoint& requested) {
  if (scheduler_.current == nullptr)
    return error{
        code::failed_precondition,
        "cannot create a node directly in a simulation; use simulation::add() or simulation::host()"};
  auto address = requested;
  if (address.port == 0) address.port = 7000;  // cannot conflict, because each node has its own address
  auto& bound = ports_[address];
  if (find(bound.tcp) != nullptr)
    return error{code::already_exists, to_string(address) + " is already in use"};
  bound = {open(*scheduler_.current).fd, open(*scheduler_.current).fd};
  find(bound.udp)->address = address;
  return net::listening_sockets{net::owned_fd(bound.tcp), net::owned_fd(bound.udp), address};
}

int network::send(int udp, std::span<mmsghdr> packets) {
  for (const auto& [packet, size] : packets) {
    const auto to = net::to_endpoint(*static_cast<const sockaddr_storage*>(packet.msg_name));
    transmit(descriptors_.at(udp), ports_[to].udp, {packet.msg_iov, packet.msg_iovlen}, window_bytes);
  }
  return static_cast<int>(packets.size());
}

int network::receive(int udp, std::span<mmsghdr> packets) {
  int count = 0;
  for (auto& [packet, size] : packets) {
    const auto next = take_arrival(udp);
    if (!next) break;
    size = static_cast<unsigned>(
        next->bytes.copy(static_cast<char*>(packet.msg_iov->iov_base), packet.msg_iov->iov_len));
    packet.msg_flags = size < next->bytes.size() ? MSG_TRUNC : 0;
    const auto from = net::to_socket_address(next->from);
    std::memcpy(packet.msg_name, from.get(), from.size);
    ++count;
  }
  return count;
}

// --- Streams -------------------------------------------------------------------------------------------

net::owned_fd network::accept(int listening, net::socket_address& peer) {
  const auto next = take_arrival(listening);
  if (next) peer = net::to_socket_address(next->from);
  errno = EAGAIN;
  return net::owned_fd(next ? next->accepted : -1);
}

result<net::owned_fd> network::connect(const endpoint& to) {
  auto& entry = open(*scheduler_.current);
  entry.state = descriptor::phase::connecting;
  deliver(entry, entry.fd, [this, to](descriptor& client) {
    auto* const listener = find(ports_[to].tcp);
    client.state = listener != nullptr ? descriptor::phase::open : descriptor::phase::refused;
    if (listener == nullptr) return;
    auto& accepted = open(*listener->owner);
    accepted.peer = client.fd;
    client.peer = accepted.fd;
    listener->received.push_back(
        {.from = {to.address, static_cast<std::uint16_t>(client.fd)}, .accepted = accepted.fd});
    poll(*listener);
  });
  return net::owned_fd(entry.fd);
}

class network::stream final : public net::transport_socket {
 public:
  stream(network& owner, descriptor& entry) : network_(owner), socket_(entry) {}

  io_result establish() override {
    if (socket_.state == phase::connecting) return {status::want_write};
    return {socket_.state == phase::refused ? status::failed : status::ok};
  }

  io_result read(std::span<std::byte> buffer) override {
    if (socket_.received.empty())
      return {socket_.state == phase::closed ? status::closed : status::want_read};
    std::size_t total = 0;
    while (total < buffer.size() && !socket_.received.empty()) {
      auto& first = socket_.received.front().bytes;
      const auto count = std::min(buffer.size() - total, first.size());
      std::memcpy(buffer.data() + total, first.data(), count);
      total += count;
      if (first.erase(0, count).empty()) socket_.received.pop_front();
    }
    if (auto* const writer = network_.find(socket_.peer)) {
      writer->unread_bytes -= total;
      network_.poll(*writer);
    }
    return {status::ok, total};
  }

  io_result write(std::span<const iovec> buffers) override {
    if (socket_.unread_bytes == window_bytes)
      return {socket_.state == phase::closed ? status::failed : status::want_write};
    const auto written =
        network_.transmit(socket_, socket_.peer, buffers, window_bytes - socket_.unread_bytes);
    socket_.unread_bytes += written;
    return {status::ok, written};
  }

  std::string failure_reason() const override {
    return net::describe_errno(socket_.state == phase::refused ? ECONNREFUSED : ECONNRESET);
  }

 private:
  using phase = descriptor::phase;
  using status = io_result::status;

  network& network_;
  descriptor& socket_;
};

std::unique_ptr<net::transport_socket> network::make_transport(int fd, net::side) {
  return std::make_unique<stream>(*this, descriptors_.at(fd));
}

}  // namespace troupe::testing
