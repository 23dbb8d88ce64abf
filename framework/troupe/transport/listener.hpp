// Accepts connections on the event loop.
#pragma once

#include <cstddef>
#include <functional>

#include <troupe/base/endpoint.hpp>
#include <troupe/transport/event_loop.hpp>
#include <troupe/transport/socket.hpp>
#include <troupe/transport/watched_fd.hpp>

namespace troupe::transport {

class listener final : public watched_fd {
 public:
  /// `accepted` gets each connection. `refused` is told of those that could not be taken because this
  /// process has no file descriptors left; without the reserve descriptor that is kept for this case, the
  /// loop would spin on them.
  listener(event_loop& loop, owned_fd fd, std::function<void(owned_fd, endpoint)> accepted,
           std::function<void()> refused);

  using watched_fd::start;
  using watched_fd::stop;

  void handle_event(caf::io::network::operation what) override;

 private:
  enum class turned_away : bool { nobody, somebody };
  turned_away turn_one_away();

  owned_fd reserve_;
  std::function<void(owned_fd, endpoint)> accepted_;
  std::function<void()> refused_;
};

}  // namespace troupe::transport
