// The only maker of links: dials, and adopts what a listener accepted.
//
// What every link of a node has in common is decided here: the limits, and the connection that its bytes go
// through.
#pragma once

#include <functional>
#include <memory>

#include <troupe/base/endpoint.hpp>
#include <troupe/base/result.hpp>
#include <troupe/net/connection_limits.hpp>

#include "net/connection.hpp"
#include "net/event_loop.hpp"
#include "net/socket.hpp"
#include "net/transport_socket.hpp"

namespace troupe::net {

class connector {
 public:
  /// Makes what a link's bytes go through. `fd` is non-blocking and, when dialling, still being connected; it
  /// outlives the connection and is not the connection's to close. `peer` is what was dialled, or where it
  /// was accepted from.
  using connection_factory =
      std::function<std::unique_ptr<transport_socket>(int fd, side which, const endpoint& peer)>;

  /// `loop` outlives the connector. Plain TCP unless said otherwise.
  connector(event_loop& loop, const connection_limits& limits, connection_factory make = make_tcp_connection);

  /// A link to `to`, not yet started: `told` hears of its opening, or of why there is none. Errors:
  /// unavailable.
  result<std::unique_ptr<connection>> dial(const endpoint& to, connection::owner& told) const;
  /// A link over what was accepted from `from`, not yet started; for short frames until
  /// connection::introduced.
  std::unique_ptr<connection> adopt(owned_fd fd, const endpoint& from, connection::owner& told) const;

  static std::unique_ptr<transport_socket> make_tcp_connection(int fd, side which, const endpoint& peer);

 private:
  std::unique_ptr<connection> make_link(owned_fd fd, side which, const endpoint& peer,
                                        connection::owner& told) const;

  event_loop& loop_;
  connection_limits limits_;
  connection_factory make_;
};

}  // namespace troupe::net
