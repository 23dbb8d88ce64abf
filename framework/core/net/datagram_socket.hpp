// A UDP socket on the event loop. It receives and sends packets in batches, with `recvmmsg` and `sendmmsg`.
// Errors never close the socket, because one unreachable peer must not affect the others.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include <troupe/endpoint.hpp>

#include "net/event_loop.hpp"
#include "net/socket.hpp"
#include "net/watched_fd.hpp"

namespace troupe::net {

class datagram_socket final : public watched_fd {
 public:
  /// The size limit for a packet. Larger packets are dropped and counted. This is also the upper bound of
  /// `membership::tuning::max_packet_bytes`.
  static constexpr std::size_t max_packet_bytes = 2048;

  using receiver = std::function<void(std::span<const std::byte> packet, const endpoint& source)>;
  datagram_socket(event_loop& loop, owned_fd fd, receiver on_packet);

  using watched_fd::start;
  void stop();

  /// Queues a packet. It is sent by the next `flush`, or immediately if the batch is full. Packets that the
  /// kernel does not accept are dropped and counted in `unsent`.
  void send(std::vector<std::byte> packet, const endpoint& destination);
  /// Sends the queued packets. While a batch of received packets is being handled, the flush is deferred so
  /// that all responses are sent together.
  void flush();
  /// Passes a packet to the receive callback. The fault injector calls this for packets that it has delayed.
  void deliver(std::span<const std::byte> packet, const endpoint& source) { on_packet_(packet, source); }

  struct counters {
    std::uint64_t received = 0, sent = 0, unsent = 0, oversized = 0;
  };
  const counters& stats() const { return stats_; }

  void handle_event(readiness event) override;

 private:
  static constexpr std::size_t batch_size = 16;

  void send_batch();

  struct outgoing_packet {
    std::vector<std::byte> packet;
    socket_address destination;
  };

  receiver on_packet_;
  std::vector<outgoing_packet> outgoing_;  // At most `batch_size` packets.
  counters stats_;
  bool receiving_ = false;
  alignas(8) std::array<std::array<std::byte, max_packet_bytes>, batch_size> buffers_{};
};

}  // namespace troupe::net
