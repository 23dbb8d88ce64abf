// A listening socket that accepts connections on the event loop.
#pragma once

#include <functional>

#include <sys/socket.h>

#include <troupe/endpoint.hpp>

#include "net/event_loop.hpp"
#include "net/socket.hpp"
#include "net/timer.hpp"
#include "net/watched_fd.hpp"

namespace troupe::net {

class listener final : public watched_fd {
 public:
  /// Calls `on_accept` for each new connection, and `on_reject` if a connection cannot be accepted for lack
  /// of file descriptors or memory.
  ///
  /// A connection that cannot be accepted keeps the socket readable, which would make the loop spin. The
  /// listener therefore keeps a spare descriptor, which it frees in order to accept and close such a
  /// connection. If that also fails, the listener pauses for 100 ms.
  listener(event_loop& loop, owned_fd fd, std::function<void(owned_fd, endpoint)> on_accept,
           std::function<void()> on_reject);

  void start();
  void stop();
  /// Accepts nothing until `resume_at`, and shortens the backlog, so that the kernel drops the connection
  /// attempts that the owner cannot serve soon. The backlog then doubles in each second without such a call.
  void throttle(time_point resume_at);
  bool is_throttled() const { return backlog_grows_at_ != never; }
  /// Leaves the remaining connections to the loop's next iteration. Call it from `on_accept`.
  void end_batch() { accepts_left_ = 0; }

  void handle_event(readiness event) override;

 private:
  /// Frees the spare descriptor, uses it to accept one connection, and closes that connection. Returns 0, or
  /// the errno of `accept`.
  int reject_one();
  void pause_until(time_point resume_at);
  void set_backlog(int size);
  void on_timer();

  owned_fd spare_fd_;
  timer timer_;
  int backlog_ = SOMAXCONN, accepts_left_ = 0;
  time_point resume_at_{}, backlog_grows_at_ = never;
  std::function<void(owned_fd, endpoint)> on_accept_;
  std::function<void()> on_reject_;
};

}  // namespace troupe::net
