#include "net/connector.hpp"

#include <limits>
#include <utility>

#include "net/os_interface.hpp"
#include "net/unix_socket.hpp"

namespace troupe::net {

connector::connector(event_loop& loop, const connection_limits& limits, connection_factory make)
    : loop_(loop), limits_(limits), make_(std::move(make)) {}

result<std::unique_ptr<connection>> connector::dial(const endpoint& to, connection::owner& told) const {
  if (limits_.unix_sockets)
    if (auto near = connect_nearby(to)) return make_link(std::move(*near), side::dialling, to, told);
  auto connecting = os_interface::here().connect(to);
  if (!connecting) return connecting.error();
  return make_link(std::move(*connecting), side::dialling, to, told);
}

std::unique_ptr<connection> connector::adopt(owned_fd fd, const endpoint& from,
                                             connection::owner& told) const {
  return make_link(std::move(fd), side::accepting, from, told);
}

std::unique_ptr<transport_socket> connector::make_tcp_connection(int fd, side which, const endpoint&) {
  return os_interface::here().bytes_of(fd, which);
}

std::unique_ptr<connection> connector::make_link(owned_fd fd, side which, const endpoint& peer,
                                                 connection::owner& told) const {
  using sender = wire::frame_splitter::sender;
  auto bytes = make_(fd.get(), which, peer);
  auto limits = limits_;
  if (which == side::dialling) limits.chunked_high_watermark = std::numeric_limits<std::size_t>::max();
  return std::make_unique<connection>(
      loop_, std::move(fd), std::move(bytes), peer, told, limits,
      which == side::accepting ? sender::handshake_pending : sender::established);
}

}  // namespace troupe::net
