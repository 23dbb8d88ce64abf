#include "net/os_interface.hpp"

#include <algorithm>
#include <ctime>
#include <thread>

#include <sys/timerfd.h>
#include <unistd.h>

#include "net/tcp_transport_socket.hpp"
#include "net/watched_fd.hpp"

namespace troupe::net {

namespace {

duration read_clock(clockid_t which) {
  timespec reading{};
  ::clock_gettime(which, &reading);
  return std::chrono::seconds(reading.tv_sec) + std::chrono::nanoseconds(reading.tv_nsec);
}

class linux_kernel final : public os_interface {
 public:
  time_point now() override { return time_point(read_clock(CLOCK_MONOTONIC)); }
  duration wall(reading how) override {
    return read_clock(how == reading::coarse ? CLOCK_REALTIME_COARSE : CLOCK_REALTIME);
  }

  owned_fd make_alarm() override {
    return owned_fd(::timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC));
  }
  void set_alarm(int alarm, time_point when) override {
    // Zero would disarm it: a time in the past is the first nanosecond of the machine's life.
    const auto nanos = std::max<duration::rep>(when.time_since_epoch().count(), 1);
    itimerspec spec{};
    spec.it_value.tv_sec = nanos / 1'000'000'000;
    spec.it_value.tv_nsec = nanos % 1'000'000'000;
    ::timerfd_settime(alarm, TFD_TIMER_ABSTIME, &spec, nullptr);
  }
  bool take_ring(int alarm) override {
    std::uint64_t times = 0;
    return ::read(alarm, &times, sizeof times) == sizeof times;
  }

  result<listening_sockets> listen(const endpoint& where) override { return listen_on(where); }
  result<owned_fd> connect(const endpoint& to) override { return begin_connect(to); }
  owned_fd accept(int listening, socket_address& peer) override {
    peer.size = sizeof peer.storage;
    return owned_fd(::accept4(listening, peer.get(), &peer.size, SOCK_NONBLOCK | SOCK_CLOEXEC));
  }
  int send(int udp, std::span<mmsghdr> packets) override {
    return ::sendmmsg(udp, packets.data(), static_cast<unsigned>(packets.size()),
                      MSG_DONTWAIT | MSG_NOSIGNAL);
  }
  int receive(int udp, std::span<mmsghdr> packets) override {
    return ::recvmmsg(udp, packets.data(), static_cast<unsigned>(packets.size()), MSG_DONTWAIT, nullptr);
  }
  std::unique_ptr<transport_socket> bytes_of(int fd, side which) override {
    using state = tcp_transport_socket::state;
    if (which == side::dialling) return std::make_unique<tcp_transport_socket>(fd, state::connecting);
    return std::make_unique<tcp_transport_socket>(fd, state::connected,
                                                  tcp_transport_socket::arrivals::noted);
  }
  void watch(watched_fd& which, readiness what, bool wanted) override {
    if (wanted)
      which.backend().add(operation_of(what), which.fd(), &which);
    else
      which.backend().del(operation_of(what), which.fd(), &which);
  }
  void close(int fd) override { ::close(fd); }

  loop_backend* lend_loop() override { return nullptr; }
  void sleep(duration time) override { std::this_thread::sleep_for(time); }
  void before_blocking(const std::function<bool()>&) override {}
};

constinit linux_kernel this_machine;  // it has no state

}  // namespace

constinit thread_local os_interface* os_interface::of_thread = &this_machine;

}  // namespace troupe::net
