// What a node asks of its operating system: clocks, sockets, alarms, threads. That is Linux, except on a
// thread that runs a simulation (testing/simulated_kernel.hpp). Nothing above this knows the difference, so
// what is simulated is the very node that is shipped.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <utility>

#include <troupe/base/endpoint.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

#include "net/socket.hpp"
#include "net/transport_socket.hpp"

namespace troupe::net {

class loop_backend;
class watched_fd;

enum class readiness : std::uint8_t { readable, writable };

class os_interface {
 public:
  /// This thread's.
  static os_interface& here() { return *of_thread; }
  /// Makes it this thread's, and gives the one before.
  static os_interface& use(os_interface& another) { return *std::exchange(of_thread, &another); }

  // --- Time --------------------------------------------------------------------------------------------

  virtual time_point now() = 0;
  /// `coarse` may be some milliseconds behind, and costs a fifth.
  enum class reading : bool { coarse, exact };
  /// Since 1970.
  virtual duration wall(reading how) = 0;

  /// Readable once it has rung; not valid where no descriptor is left.
  virtual owned_fd make_alarm() = 0;
  virtual void set_alarm(int alarm, time_point when) = 0;
  /// Whether it has rung; then it is readable no more.
  virtual bool take_ring(int alarm) = 0;

  // --- Sockets, none of which blocks -------------------------------------------------------------------

  /// As listen_on, and begin_connect.
  virtual result<listening_sockets> listen(const endpoint& where) = 0;
  virtual result<owned_fd> connect(const endpoint& to) = 0;
  /// As accept4, sendmmsg and recvmmsg, with errno.
  virtual owned_fd accept(int listening, socket_address& peer) = 0;
  virtual int send(int udp, std::span<mmsghdr> packets) = 0;
  virtual int receive(int udp, std::span<mmsghdr> packets) = 0;
  /// Of what `connect` or `accept` gave.
  virtual std::unique_ptr<transport_socket> bytes_of(int fd, side which) = 0;
  /// While it is wanted, and for as long as it is so, `which` is told on its event loop.
  virtual void watch(watched_fd& which, readiness what, bool wanted) = 0;
  virtual void close(int fd) = 0;

  // --- Threads -----------------------------------------------------------------------------------------

  /// Where there are no threads: the event loop of a node that starts now, and runs all of it. Else null.
  virtual loop_backend* lend_loop() = 0;
  virtual void sleep(duration time) = 0;
  /// This thread is about to block until that is so. Where there is no other to bring it about, this does.
  virtual void before_blocking(const std::function<bool()>& is_over) = 0;

 protected:
  ~os_interface() = default;

 private:
  static constinit thread_local os_interface* of_thread;
};

}  // namespace troupe::net
