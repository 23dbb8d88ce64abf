#include "net/tcp_transport_socket.hpp"

#include <cerrno>
#include <chrono>
#include <cstring>
#include <utility>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "net/clock.hpp"
#include "net/socket.hpp"
#include "net/tcp_options.hpp"
#include "net/unix_socket.hpp"

namespace troupe::net {

using status = io_result::status;

namespace {

// The limit on unsent bytes in the kernel (TCP_NOTSENT_LOWAT). A short send queue also keeps the data in the
// CPU cache, which makes 1 MiB echo calls with 16 in flight about 20% faster.
constexpr int max_unsent_bytes = 64 << 10;
// A read asks for the kernel's receive timestamp only if the socket was last emptied more than this long ago.
// Otherwise the data cannot have waited long, and the timestamp is not worth its cost (0.4 us, 1% of a call).
constexpr duration timestamp_threshold = 200us;
// If the round-trip time to a peer is at most this many microseconds, the kernel's receive buffer is kept
// small, because small messages have to wait behind the data in it. At such round-trip times, the small
// buffer still saturates a 10 Gbit/s link. For small calls that share a connection with 16 MiB responses, it
// lowers the p99 latency from 0.4 ms to 0.2 ms. For more distant peers, the kernel tunes the buffer size.
constexpr std::uint32_t max_nearby_rtt_micros = 100;
constexpr int nearby_receive_buffer_bytes = 208 << 10;  // The kernel doubles this for its bookkeeping.

void limit_receive_buffer(int fd) {
  if (const auto rtt = tcp_info_of(fd).tcpi_rtt; rtt > 0 && rtt <= max_nearby_rtt_micros)
    (void)set_socket_option(fd, SOL_SOCKET, SO_RCVBUF, nearby_receive_buffer_bytes);
}

}  // namespace

tcp_transport_socket::tcp_transport_socket(int fd, state initial_state, timestamps timestamp_mode)
    : fd_(fd),
      is_unix_(is_unix_socket(fd)),
      state_(initial_state),
      timestamps_(is_unix_ ? timestamps::disabled : timestamp_mode) {
  if (is_unix_) return;
  // With Nagle's algorithm, a small message can wait 40 ms for the peer's delayed acknowledgement.
  (void)set_no_delay(fd);
  // Keep the kernel's send queue short, because small messages cannot overtake data that is already in it.
  (void)set_socket_option(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, max_unsent_bytes);
  if (timestamps_ == timestamps::enabled && !set_socket_option(fd, SOL_SOCKET, SO_TIMESTAMPNS, 1))
    timestamps_ = timestamps::disabled;
  if (initial_state == state::connected) limit_receive_buffer(fd);
}

io_result tcp_transport_socket::establish() {
  if (state_ == state::connected) return {};
  // A connecting socket becomes writable when the connect succeeds or fails.
  if (!std::exchange(connect_started_, true)) return {status::want_write};
  errno_ = take_socket_error(fd_);
  if (errno_ != 0) return {status::failed};
  state_ = state::connected;
  limit_receive_buffer(fd_);
  return {};
}

io_result tcp_transport_socket::read(std::span<std::byte> buffer) {
  arrival_time_ = duration{0};
  const auto read_time = timestamps_ == timestamps::enabled ? net::now() : time_point{};
  auto read_result = read_time - last_drained_ > timestamp_threshold
                         ? read_with_timestamp(buffer)
                         : to_io_result(::recv(fd_, buffer.data(), buffer.size(), 0), status::want_read);
  if (read_result.outcome == status::ok && read_result.bytes == 0) read_result.outcome = status::closed;
  if (read_result.outcome == status::ok && read_result.bytes < buffer.size()) last_drained_ = read_time;
  return read_result;
}

io_result tcp_transport_socket::read_with_timestamp(std::span<std::byte> buffer) {
  iovec piece{buffer.data(), buffer.size()};
  alignas(cmsghdr) char control_buffer[CMSG_SPACE(sizeof(timespec))];
  msghdr message{.msg_iov = &piece,
                 .msg_iovlen = 1,
                 .msg_control = control_buffer,
                 .msg_controllen = sizeof control_buffer};
  const auto read_result = to_io_result(::recvmsg(fd_, &message, 0), status::want_read);
  if (read_result.outcome != status::ok) return read_result;
  const auto* const control_message = CMSG_FIRSTHDR(&message);
  if (control_message != nullptr && control_message->cmsg_level == SOL_SOCKET &&
      control_message->cmsg_type == SCM_TIMESTAMPNS) {
    timespec timestamp{};
    std::memcpy(&timestamp, CMSG_DATA(control_message), sizeof timestamp);
    arrival_time_ = std::chrono::seconds(timestamp.tv_sec) + std::chrono::nanoseconds(timestamp.tv_nsec);
  }
  return read_result;
}

io_result tcp_transport_socket::write(std::span<const iovec> pieces) {
  const auto write_result = send_pieces(pieces);
  if (!is_unix_ || write_result.outcome != status::failed || errno_ != EPIPE) return write_result;
  // A Unix socket fails the first write after the peer has closed, whereas TCP accepts one small write.
  // Emulate TCP, so that the peer's last messages can still be read.
  std::size_t total_bytes = 0;
  for (const auto& piece : pieces) total_bytes += piece.iov_len;
  if (total_bytes > max_unsent_bytes || std::exchange(peer_closed_, true)) return write_result;
  return {status::ok, total_bytes};
}

io_result tcp_transport_socket::send_pieces(std::span<const iovec> pieces) {
  if (pieces.size() == 1) {
    const auto& [bytes, count] = pieces.front();
    return to_io_result(::send(fd_, bytes, count, MSG_NOSIGNAL), status::want_write);
  }
  const msghdr message{.msg_iov = const_cast<iovec*>(pieces.data()), .msg_iovlen = pieces.size()};
  return to_io_result(::sendmsg(fd_, &message, MSG_NOSIGNAL), status::want_write);
}

io_result tcp_transport_socket::to_io_result(ssize_t transferred, status blocked_status) {
  if (transferred >= 0) return {status::ok, static_cast<std::size_t>(transferred)};
  if (errno == EAGAIN || errno == EINTR) return {blocked_status};
  errno_ = errno;
  return {status::failed};
}

std::string tcp_transport_socket::failure_reason() const {
  return (state_ == state::connected ? "connection lost: " : "") + describe_errno(errno_);
}

}  // namespace troupe::net
