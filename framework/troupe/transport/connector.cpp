#include <limits>
#include <utility>

#include <troupe/transport/connector.hpp>
#include <troupe/transport/kernel.hpp>
#include <troupe/transport/near_socket.hpp>

namespace troupe::transport {

connector::connector(event_loop& loop, const link_limits& limits, connection_factory make)
    : loop_(loop), limits_(limits), make_(std::move(make)) {}

result<std::unique_ptr<link>> connector::dial(const endpoint& to, link::owner& told) const {
  if (limits_.nearby)
    if (auto near = connect_nearby(to)) return make_link(std::move(*near), side::dialling, to, told);
  auto connecting = kernel::here().connect(to);
  if (!connecting) return connecting.error();
  return make_link(std::move(*connecting), side::dialling, to, told);
}

std::unique_ptr<link> connector::adopt(owned_fd fd, const endpoint& from, link::owner& told) const {
  return make_link(std::move(fd), side::accepting, from, told);
}

std::unique_ptr<connection> connector::make_tcp_connection(int fd, side which, const endpoint&) {
  return kernel::here().bytes_of(fd, which);
}

std::unique_ptr<link> connector::make_link(owned_fd fd, side which, const endpoint& peer,
                                           link::owner& told) const {
  using sender = wire::frame_splitter::sender;
  auto bytes = make_(fd.get(), which, peer);
  auto limits = limits_;
  if (which == side::dialling) limits.long_high_water = std::numeric_limits<std::size_t>::max();
  return std::make_unique<link>(loop_, std::move(fd), std::move(bytes), peer, told, limits,
                                which == side::accepting ? sender::stranger : sender::known);
}

}  // namespace troupe::transport
