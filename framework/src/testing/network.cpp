#include "testing/network.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include <spdlog/fmt/fmt.h>

#include <troupe/base/hash.hpp>

#include "net/watched_fd.hpp"

namespace troupe::testing {

namespace {

using net::io_result;
using net::readiness;

constexpr std::size_t window_bytes = 256u << 10;

duration draw_way(random_source& random) {
  const bool is_held_up = random.below(100) == 0;
  return 50us + std::chrono::microseconds(random.below(is_held_up ? 5000 : 250));
}

}  // namespace

// --- Descriptors ---------------------------------------------------------------------------------------

network::descriptor& network::open(process& of) {
  const int fd = next_fd_++;
  return open_.emplace(fd, descriptor{fd, &of}).first->second;
}

network::descriptor* network::find(int fd) {
  const auto found = open_.find(fd);
  return found != open_.end() ? &found->second : nullptr;
}

void network::close(int fd) {
  auto it = std::move(open_.extract(fd).mapped());
  for (const auto& each : it.arrived)
    if (has(each.accepted)) close(each.accepted);
  if (has(it.peer)) travel(it, it.peer, [](descriptor& peer) { peer.now = descriptor::phase::ended; });
}

void network::watch(net::watched_fd& which, readiness what, bool wanted) {
  auto& it = open_.at(which.fd());
  it.watcher = &which;
  (what == readiness::readable ? it.wants_to_read : it.wants_to_write) = wanted;
  poll(it);
}

bool network::is_to_tell(const descriptor& it, readiness what) {
  if (it.of->is_killed || it.now == descriptor::phase::connecting) return false;
  const bool is_over = it.now != descriptor::phase::open;
  return what == readiness::readable ? it.wants_to_read && (is_over || !it.arrived.empty())
                                     : it.wants_to_write && (is_over || it.unread < window_bytes);
}

/// Level-triggered, as the real event loop is.
void network::poll(descriptor& it) {
  if (!is_to_tell(it, readiness::readable) && !is_to_tell(it, readiness::writable)) return;
  if (std::exchange(it.has_turn, true)) return;
  world_.post(*it.of, [this, fd = it.fd] {
    auto* const ready = find(fd);  // a watcher is deleted in a turn of its own
    if (ready == nullptr) return;
    for (const auto what : {readiness::readable, readiness::writable})
      if (is_to_tell(*ready, what)) ready->watcher->handle_event(operation_of(what));
    ready->has_turn = false;
    poll(*ready);
  });
}

std::optional<network::arrival> network::take(int fd) {
  auto& arrived = open_.at(fd).arrived;
  if (arrived.empty()) return std::nullopt;
  auto first = std::move(arrived.front());
  arrived.pop_front();
  return first;
}

// --- Alarms --------------------------------------------------------------------------------------------

void network::set_alarm(int alarm, time_point when) {
  auto& it = open_.at(alarm);
  it.rings_at = when;
  it.arrived.clear();
  world_.plan(when, [this, alarm] {
    auto* const due = find(alarm);
    if (due == nullptr || due->rings_at > world_.now()) return;
    due->rings_at = never;
    due->arrived.emplace_back();
    poll(*due);
  });
}

bool network::take_ring(int alarm) { return take(alarm).has_value(); }

// --- Packets -------------------------------------------------------------------------------------------

void network::travel(descriptor& from, int to, std::function<void(descriptor&)> what) {
  auto arrives = world_.now() + draw_way(from.of->random);
  if (has(from.peer)) arrives = from.last_arrives = std::max(arrives, from.last_arrives);
  world_.plan(arrives, [this, to, what = std::move(what)] {
    auto* const there = find(to);
    if (there == nullptr) return;
    what(*there);
    poll(*there);
  });
}

std::size_t network::carry(descriptor& from, int to, std::span<const iovec> pieces, std::size_t bytes_max) {
  arrival sent{.from = from.address};
  for (const auto& each : pieces)
    sent.bytes.append(static_cast<const char*>(each.iov_base),
                      std::min(each.iov_len, bytes_max - sent.bytes.size()));
  const auto size = sent.bytes.size();
  const auto* const receiver = find(to);
  if (receiver == nullptr || from.of->is_killed || size == 0) return size;
  if (world_.trace != nullptr)
    world_.tell(*from.of, fmt::format("{} {} bytes to {}: {:016x}", has(from.peer) ? "writes" : "gossips",
                                      size, receiver->of->name, hash_of(sent.bytes)));
  travel(from, to,
         [sent = std::move(sent)](descriptor& there) mutable { there.arrived.push_back(std::move(sent)); });
  return size;
}

result<net::listening_sockets> network::listen(endpoint where) {
  if (where.port == 0) where.port = 7000;  // each node has an address of its own
  auto& bound = ports_[where];
  if (find(bound.tcp) != nullptr) return error{code::already_exists, to_string(where) + " is still in use"};
  bound = {open(*world_.current).fd, open(*world_.current).fd};
  find(bound.udp)->address = where;
  return net::listening_sockets{net::owned_fd(bound.tcp), net::owned_fd(bound.udp), where};
}

void network::send(int udp, const endpoint& to, std::span<const iovec> packet) {
  carry(open_.at(udp), ports_[to].udp, packet, window_bytes);
}

// --- Streams -------------------------------------------------------------------------------------------

int network::connect(const endpoint& to) {
  auto& it = open(*world_.current);
  it.now = descriptor::phase::connecting;
  travel(it, it.fd, [this, to](descriptor& dialling) {
    auto* const door = find(ports_[to].tcp);
    dialling.now = door != nullptr ? descriptor::phase::open : descriptor::phase::refused;
    if (door == nullptr) return;
    auto& accepted = open(*door->of);
    accepted.peer = dialling.fd;
    dialling.peer = accepted.fd;
    door->arrived.push_back(
        {.from = {to.address, static_cast<std::uint16_t>(dialling.fd)}, .accepted = accepted.fd});
    poll(*door);
  });
  return it.fd;
}

class network::stream final : public net::transport_socket {
 public:
  stream(network& in, descriptor& it) : in_(in), it_(it) {}

  io_result establish() override {
    if (it_.now == phase::connecting) return {status::want_write};
    return {it_.now == phase::refused ? status::failed : status::ok};
  }

  io_result read(std::span<std::byte> into) override {
    if (it_.arrived.empty()) return {it_.now == phase::ended ? status::closed : status::want_read};
    std::size_t got = 0;
    while (got < into.size() && !it_.arrived.empty()) {
      auto& first = it_.arrived.front().bytes;
      const auto some = std::min(into.size() - got, first.size());
      std::memcpy(into.data() + got, first.data(), some);
      got += some;
      if (first.erase(0, some).empty()) it_.arrived.pop_front();
    }
    if (auto* const writer = in_.find(it_.peer)) {
      writer->unread -= got;
      in_.poll(*writer);
    }
    return {status::ok, got};
  }

  io_result write(std::span<const iovec> pieces) override {
    if (it_.unread == window_bytes) return {it_.now == phase::ended ? status::failed : status::want_write};
    const auto taken = in_.carry(it_, it_.peer, pieces, window_bytes - it_.unread);
    it_.unread += taken;
    return {status::ok, taken};
  }

  std::string problem() const override {
    return net::describe_errno(it_.now == phase::refused ? ECONNREFUSED : ECONNRESET);
  }

 private:
  using phase = descriptor::phase;
  using status = io_result::status;

  network& in_;
  descriptor& it_;
};

std::unique_ptr<net::transport_socket> network::bytes_of(int fd) {
  return std::make_unique<stream>(*this, open_.at(fd));
}

}  // namespace troupe::testing
