// UDP on the event loop: packets in by recvmmsg, packets out by sendmmsg, a turn's worth at once. No error
// ever closes the socket: an unreachable peer is that peer's trouble, not everybody's.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include <troupe/base/endpoint.hpp>

#include "net/event_loop.hpp"
#include "net/socket.hpp"
#include "net/watched_fd.hpp"

namespace troupe::net {

class datagram_socket final : public watched_fd {
 public:
  static constexpr std::size_t bytes_max = 2048;  // longer packets are dropped, and counted

  using receiver = std::function<void(std::span<const std::byte> packet, const endpoint& from)>;
  datagram_socket(event_loop& loop, owned_fd fd, receiver received);

  using watched_fd::start;
  void stop();

  /// Leaves with the next `flush`, or at once when `batch` packets have come together. What the kernel does
  /// not take then is as good as lost on the way, and counted.
  void send(std::vector<std::byte> packet, const endpoint& to);
  /// While packets are being received this does nothing: the answers to all of them leave together.
  void flush();
  /// One that a fault has held back.
  void deliver(std::span<const std::byte> packet, const endpoint& from) { received_(packet, from); }

  struct counters {
    std::uint64_t received = 0, sent = 0, unsent = 0, oversized = 0;
  };
  const counters& counted() const { return counted_; }

  void handle_event(caf::io::network::operation what) override;

 private:
  static constexpr std::size_t batch = 16;

  void put();

  struct outgoing {
    std::vector<std::byte> packet;
    socket_address to;
  };

  event_loop& loop_;
  receiver received_;
  std::vector<outgoing> outgoing_;  // at most `batch`
  counters counted_;
  bool receiving_ = false;
  alignas(8) std::array<std::array<std::byte, bytes_max>, batch> buffers_{};
};

}  // namespace troupe::net
