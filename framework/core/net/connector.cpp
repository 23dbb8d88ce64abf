#include "net/connector.hpp"

#include <limits>
#include <utility>

#include "net/os_interface.hpp"
#include "net/unix_socket.hpp"

namespace troupe::net {

result<std::unique_ptr<connection>> connector::dial(const endpoint& address,
                                                    connection::owner& event_owner) const {
  if (limits_.unix_sockets)
    if (auto unix_fd = connect_unix(address))
      return make_connection(std::move(*unix_fd), side::dialing, address, event_owner);
  auto tcp_fd = os_interface::current().connect(address);
  if (!tcp_fd) return tcp_fd.error();
  return make_connection(std::move(*tcp_fd), side::dialing, address, event_owner);
}

std::unique_ptr<connection> connector::adopt(owned_fd fd, const endpoint& peer,
                                             connection::owner& event_owner) const {
  return make_connection(std::move(fd), side::accepting, peer, event_owner);
}

std::unique_ptr<transport_socket> connector::make_tcp_transport(int fd, side role, const endpoint&) {
  return os_interface::current().make_transport(fd, role);
}

std::unique_ptr<connection> connector::make_connection(owned_fd fd, side role, const endpoint& peer,
                                                       connection::owner& event_owner) const {
  using sender = wire::frame_splitter::sender;
  auto transport = factory_(fd.get(), role, peer);
  auto limits = limits_;
  if (role == side::dialing) limits.chunked_high_watermark = std::numeric_limits<std::size_t>::max();
  return std::make_unique<connection>(
      loop_, std::move(fd), std::move(transport), peer, event_owner, limits,
      role == side::accepting ? sender::handshake_pending : sender::established);
}

}  // namespace troupe::net
