// Accepts connections on the event loop.
#pragma once

#include <cstddef>
#include <functional>

#include <troupe/base/endpoint.hpp>

#include "net/event_loop.hpp"
#include "net/socket.hpp"
#include "net/timer.hpp"
#include "net/watched_fd.hpp"

namespace troupe::net {

class listener final : public watched_fd {
 public:
  /// `accepted` gets each connection. `refused` is told of those that could not be taken because this
  /// process has no file descriptors left; without the reserve descriptor that is kept for this case, the
  /// loop would spin on them. If the reserve does not help either, `refused` is called and the listener
  /// pauses for 100 ms.
  listener(event_loop& loop, owned_fd fd, std::function<void(owned_fd, endpoint)> accepted,
           std::function<void()> refused);

  void start();
  void stop();

  void handle_event(caf::io::network::operation what) override;

 private:
  /// Accepts one connection with the reserve descriptor and closes it. Returns 0, or the errno of `accept`.
  int reject_one();
  /// Stops accepting for a moment. The socket stays readable, so retrying at once would spin.
  void back_off();

  owned_fd reserve_;
  timer retry_;
  std::function<void(owned_fd, endpoint)> accepted_;
  std::function<void()> refused_;
};

}  // namespace troupe::net
