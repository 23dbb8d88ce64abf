// The plaintext transport, over TCP or a Unix socket (unix_socket.hpp). Each read or write is one system
// call.
#pragma once

#include "net/transport_socket.hpp"

namespace troupe::net {

class tcp_transport_socket final : public transport_socket {
 public:
  enum class state { connecting, connected };
  /// Whether to request receive timestamps from the kernel, for `arrival_time`.
  enum class timestamps { disabled, enabled };

  /// Wraps the socket `fd`, which must be non-blocking. The caller keeps ownership of `fd`.
  tcp_transport_socket(int fd, state initial_state, timestamps timestamp_mode = timestamps::disabled);

  io_result establish() override;
  io_result read(std::span<std::byte> buffer) override;
  duration arrival_time() const override { return arrival_time_; }
  bool shares_clock() const override { return is_unix_; }
  io_result write(std::span<const iovec> pieces) override;
  bool can_discard_unwritten() const override { return true; }
  std::string failure_reason() const override;

 private:
  /// Reads from the socket into `buffer`, and stores the kernel's receive timestamp in `arrival_time_`.
  io_result read_with_timestamp(std::span<std::byte> buffer);
  io_result send_pieces(std::span<const iovec> pieces);
  io_result to_io_result(ssize_t transferred, io_result::status blocked_status);

  int fd_;
  bool is_unix_;
  bool peer_closed_ = false;  // Set after a write has failed with EPIPE.
  state state_;
  timestamps timestamps_;
  bool connect_started_ = false;
  int errno_ = 0;  // The cause of the last failure.
  duration arrival_time_{0};
  time_point last_drained_{};  // When a read last emptied the socket. Set only if timestamps are enabled.
};

}  // namespace troupe::net
