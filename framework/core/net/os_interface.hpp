// The interface through which a node uses the operating system: clocks, timers, sockets and threads.
//
// The default implementation calls Linux. A thread that runs a deterministic simulation installs a simulated
// one. Higher layers cannot observe the difference, so simulations run the production code.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <utility>

#include <troupe/endpoint.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "net/loop_backend.hpp"
#include "net/socket.hpp"
#include "net/transport_socket.hpp"

namespace troupe::net {

class event_loop;

class os_interface {
 public:
  /// Returns the calling thread's implementation.
  static os_interface& current() { return *current_; }
  /// Installs `replacement` for the calling thread, and returns the previous implementation.
  static os_interface& install(os_interface& replacement) { return *std::exchange(current_, &replacement); }

  // --- Time --------------------------------------------------------------------------------------------

  virtual time_point now() = 0;
  /// A `coarse` reading may lag by a few milliseconds, but is about five times cheaper.
  enum class clock_precision : bool { coarse, exact };
  /// Returns the time since the Unix epoch.
  virtual duration wall_time(clock_precision precision) = 0;

  /// Creates a timer descriptor that becomes readable when it expires. The descriptor is invalid if the
  /// process has run out of descriptors.
  virtual owned_fd create_timer() = 0;
  virtual void arm_timer(int timer_fd, time_point deadline) = 0;
  /// Returns true if the timer has expired, and resets its readable state.
  virtual bool consume_expiration(int timer_fd) = 0;

  // --- Non-blocking sockets ----------------------------------------------------------------------------

  /// These behave like `listen_on` and `begin_connect` in socket.hpp.
  virtual result<listening_sockets> listen(const endpoint& address) = 0;
  virtual result<owned_fd> connect(const endpoint& address) = 0;
  /// These behave like `accept4`, `sendmmsg` and `recvmmsg`, and set `errno` on failure.
  virtual owned_fd accept(int listen_fd, socket_address& peer) = 0;
  virtual int send(int udp_fd, std::span<mmsghdr> packets) = 0;
  virtual int receive(int udp_fd, std::span<mmsghdr> packets) = 0;
  /// Creates the plaintext transport for a descriptor returned by `connect` or `accept`.
  virtual std::unique_ptr<transport_socket> make_transport(int fd, side role) = 0;
  virtual void close(int fd) = 0;

  // --- Threads -----------------------------------------------------------------------------------------

  /// Starts running `loop`. Throws `os::thread_error` if no thread or no file descriptor is available.
  virtual std::unique_ptr<loop_backend> create_loop(event_loop& loop) = 0;
  virtual void sleep(duration time) = 0;
  /// Must be called before the thread blocks until `is_done` returns true. A simulation has no other thread
  /// that could make progress, so it runs its events here until the condition holds.
  virtual void before_blocking(const std::function<bool()>& is_done) = 0;

 protected:
  ~os_interface() = default;

 private:
  static constinit thread_local os_interface* current_;
};

}  // namespace troupe::net
