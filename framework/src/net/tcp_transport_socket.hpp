// Plain TCP, or a Unix socket in its place (unix_socket.hpp): the bytes as they are, one system call a verb.
#pragma once

#include "net/transport_socket.hpp"

namespace troupe::net {

class tcp_transport_socket final : public transport_socket {
 public:
  enum class state { connecting, connected };
  /// Whether the kernel is asked when bytes came, for `arrived`.
  enum class arrivals { unknown, noted };

  /// `fd` is non-blocking, and stays its owner's.
  tcp_transport_socket(int fd, state now, arrivals when = arrivals::unknown);

  io_result establish() override;
  io_result read(std::span<std::byte> into) override;
  duration arrived() const override { return arrived_; }
  bool shares_clock() const override { return is_nearby_; }
  io_result write(std::span<const iovec> pieces) override;
  bool forgets_untaken() const override { return true; }
  std::string problem() const override;

 private:
  /// Sets `arrived_`, too.
  io_result read_with_time(std::span<std::byte> into);
  io_result write_now(std::span<const iovec> pieces);
  io_result outcome_of(ssize_t transferred, io_result::status wanted);

  int fd_;
  bool is_nearby_;
  bool peer_is_gone_ = false;  // a write has met that
  state now_;
  arrivals when_;
  bool tried_ = false;  // to connect
  int errno_ = 0;       // of the failure
  duration arrived_{0};
  time_point drained_{};  // when it was read empty last, where arrivals are noted
};

}  // namespace troupe::net
