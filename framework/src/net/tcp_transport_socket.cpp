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
#include "net/unix_socket.hpp"

namespace troupe::net {

using status = io_result::status;

namespace {

// Besides, 1 MiB echoes with 16 in flight are a fifth faster than without a bound: it is still in the cache.
constexpr int unsent_max = 64 << 10;
// What has come since a connection was read empty has waited no longer than since then. The kernel takes some
// 0.4 us longer for a read that tells the time, a hundredth of a single call: not asked of so little.
constexpr duration untold_max = 200us;
// What the peer's kernel was given and this side has not read yet nothing overtakes either. So near a peer
// needs no longer queue than this to keep a link of 10 Gbit/s busy; for one farther away the kernel finds its
// length. Small calls beside answers of 16 MiB, p99: .2 ms instead of .4.
constexpr std::uint32_t near_us = 100;
constexpr int unread_max = 208 << 10;  // the kernel doubles it, for its own notes

void keep_queue_short(int fd) {
  tcp_info known{};
  socklen_t size = sizeof known;
  if (::getsockopt(fd, IPPROTO_TCP, TCP_INFO, &known, &size) == 0 && known.tcpi_rtt > 0 &&
      known.tcpi_rtt <= near_us)
    (void)::setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &unread_max, sizeof unread_max);
}

}  // namespace

tcp_transport_socket::tcp_transport_socket(int fd, state now, arrivals when)
    : fd_(fd), is_nearby_(is_nearby(fd)), now_(now), when_(is_nearby_ ? arrivals::unknown : when) {
  if (is_nearby_) return;
  // What the kernel has and the peer cannot take yet nothing may overtake any more.
  (void)::setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_max, sizeof unsent_max);
  const int yes = 1;
  if (when_ == arrivals::noted && ::setsockopt(fd, SOL_SOCKET, SO_TIMESTAMPNS, &yes, sizeof yes) != 0)
    when_ = arrivals::unknown;
  if (now == state::connected) keep_queue_short(fd);
}

io_result tcp_transport_socket::establish() {
  if (now_ == state::connected) return {};
  // A connection that is being made becomes writable when it is there or has failed.
  if (!std::exchange(tried_, true)) return {status::want_write};
  errno_ = connect_outcome(fd_);
  if (errno_ != 0) return {status::failed};
  now_ = state::connected;
  keep_queue_short(fd_);
  return {};
}

io_result tcp_transport_socket::read(std::span<std::byte> into) {
  arrived_ = duration{0};
  const auto at = when_ == arrivals::noted ? net::now() : time_point{};
  auto got = at - drained_ > untold_max
                 ? read_with_time(into)
                 : outcome_of(::recv(fd_, into.data(), into.size(), 0), status::want_read);
  if (got.outcome == status::ok && got.bytes == 0) got.outcome = status::closed;
  if (got.outcome == status::ok && got.bytes < into.size()) drained_ = at;
  return got;
}

io_result tcp_transport_socket::read_with_time(std::span<std::byte> into) {
  iovec piece{into.data(), into.size()};
  alignas(cmsghdr) char notes[CMSG_SPACE(sizeof(timespec))];
  msghdr message{};
  message.msg_iov = &piece;
  message.msg_iovlen = 1;
  message.msg_control = notes;
  message.msg_controllen = sizeof notes;
  const auto got = outcome_of(::recvmsg(fd_, &message, 0), status::want_read);
  if (got.outcome != status::ok) return got;
  const auto* const note = CMSG_FIRSTHDR(&message);
  if (note != nullptr && note->cmsg_level == SOL_SOCKET && note->cmsg_type == SCM_TIMESTAMPNS) {
    timespec at{};
    std::memcpy(&at, CMSG_DATA(note), sizeof at);
    arrived_ = std::chrono::seconds(at.tv_sec) + std::chrono::nanoseconds(at.tv_nsec);
  }
  return got;
}

io_result tcp_transport_socket::write(std::span<const iovec> pieces) {
  const auto done = write_now(pieces);
  if (!is_nearby_ || done.outcome != status::failed || errno_ != EPIPE) return done;
  // By TCP a little would have left once: what the peer said before it closed is still to be read.
  std::size_t all = 0;
  for (const auto& each : pieces) all += each.iov_len;
  if (all > unsent_max || std::exchange(peer_is_gone_, true)) return done;
  return {status::ok, all};
}

io_result tcp_transport_socket::write_now(std::span<const iovec> pieces) {
  if (pieces.size() == 1) {
    const auto& [bytes, count] = pieces.front();
    return outcome_of(::send(fd_, bytes, count, MSG_NOSIGNAL), status::want_write);
  }
  msghdr message{};
  message.msg_iov = const_cast<iovec*>(pieces.data());
  message.msg_iovlen = pieces.size();
  return outcome_of(::sendmsg(fd_, &message, MSG_NOSIGNAL), status::want_write);
}

io_result tcp_transport_socket::outcome_of(ssize_t transferred, status wanted) {
  if (transferred >= 0) return {status::ok, static_cast<std::size_t>(transferred)};
  if (errno == EAGAIN || errno == EINTR) return {wanted};
  errno_ = errno;
  return {status::failed};
}

std::string tcp_transport_socket::problem() const {
  return (now_ == state::connected ? "connection lost: " : "") + describe_errno(errno_);
}

}  // namespace troupe::net
