#include "net/os_interface.hpp"

#include <algorithm>
#include <ctime>
#include <thread>

#include <sys/timerfd.h>
#include <unistd.h>

#include "net/epoll_backend.hpp"
#include "net/tcp_transport_socket.hpp"

namespace troupe::net {

namespace {

duration read_clock(clockid_t clock_id) {
  timespec reading{};
  ::clock_gettime(clock_id, &reading);
  return std::chrono::seconds(reading.tv_sec) + std::chrono::nanoseconds(reading.tv_nsec);
}

class linux_os final : public os_interface {
 public:
  time_point now() override { return time_point(read_clock(CLOCK_MONOTONIC)); }
  duration wall_time(clock_precision precision) override {
    return read_clock(precision == clock_precision::coarse ? CLOCK_REALTIME_COARSE : CLOCK_REALTIME);
  }

  owned_fd create_timer() override {
    return owned_fd(::timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC));
  }
  void arm_timer(int timer_fd, time_point deadline) override {
    // A value of zero would disarm the timer, so clamp to 1 ns, which is in the past and expires immediately.
    const auto nanos = std::max<duration::rep>(deadline.time_since_epoch().count(), 1);
    const itimerspec spec{.it_value = {.tv_sec = nanos / 1'000'000'000, .tv_nsec = nanos % 1'000'000'000}};
    ::timerfd_settime(timer_fd, TFD_TIMER_ABSTIME, &spec, nullptr);
  }
  bool consume_expiration(int timer_fd) override {
    std::uint64_t expirations = 0;
    return ::read(timer_fd, &expirations, sizeof expirations) == sizeof expirations;
  }

  result<listening_sockets> listen(const endpoint& address) override { return listen_on(address); }
  result<owned_fd> connect(const endpoint& address) override { return begin_connect(address); }
  owned_fd accept(int listen_fd, socket_address& peer) override {
    peer.size = sizeof peer.storage;
    return owned_fd(::accept4(listen_fd, peer.get(), &peer.size, SOCK_NONBLOCK | SOCK_CLOEXEC));
  }
  int send(int udp_fd, std::span<mmsghdr> packets) override {
    return ::sendmmsg(udp_fd, packets.data(), static_cast<unsigned>(packets.size()),
                      MSG_DONTWAIT | MSG_NOSIGNAL);
  }
  int receive(int udp_fd, std::span<mmsghdr> packets) override {
    return ::recvmmsg(udp_fd, packets.data(), static_cast<unsigned>(packets.size()), MSG_DONTWAIT, nullptr);
  }
  std::unique_ptr<transport_socket> make_transport(int fd, side role) override {
    using state = tcp_transport_socket::state;
    if (role == side::dialing) return std::make_unique<tcp_transport_socket>(fd, state::connecting);
    return std::make_unique<tcp_transport_socket>(fd, state::connected,
                                                  tcp_transport_socket::timestamps::enabled);
  }
  void close(int fd) override { ::close(fd); }

  std::unique_ptr<loop_backend> create_loop(event_loop& loop) override {
    return std::make_unique<epoll_backend>(loop);
  }
  void sleep(duration time) override { std::this_thread::sleep_for(time); }
  void before_blocking(const std::function<bool()>&) override {}
};

constinit linux_os linux_instance;  // Stateless, so all threads share it.

}  // namespace

constinit thread_local os_interface* os_interface::current_ = &linux_instance;

}  // namespace troupe::net
