#include "net/listener.hpp"

#include <atomic>
#include <chrono>
#include <thread>
#include <vector>

#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/net/loop_fixture.hpp"
#include "net/clock.hpp"

namespace troupe::net {

TEST_CASE("a throttled listener leaves the excess to the kernel, and later accepts all of it" *
          doctest::test_suite("slow")) {
  loop_fixture fixture;
  auto listening = listen_tcp(*parse_endpoint("127.0.0.1:0")).value();
  std::atomic<int> accepted{0};
  listener acceptor(
      fixture.loop(), std::move(listening.fd), [&](owned_fd, endpoint) { ++accepted; }, [] {});
  const auto address = to_socket_address(listening.bound);
  std::vector<owned_fd> clients;
  int connected = 0;
  fixture.on_loop([&] {
    acceptor.start();
    acceptor.throttle(now() + 50ms);
    for (int i = 0; i < 50; ++i) {
      const int client = clients.emplace_back(::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0)).get();
      (void)::connect(client, address.get(), address.size);
      socket_address peer;
      peer.size = sizeof peer.storage;
      connected += ::getpeername(client, peer.get(), &peer.size) == 0;
    }
  });
  CHECK(connected < 50);
  CHECK(fixture.eventually([&] { return accepted == 50; }));
  fixture.on_loop([&] { acceptor.stop(); });
}

TEST_CASE("a listener that is out of file descriptors rejects connections instead of spinning") {
  // The descriptor limit applies to the whole process, so the test runs in a child process.
  const auto child = ::fork();
  REQUIRE(child >= 0);
  if (child == 0) {
    ::alarm(30);
    // The child process reports a failed step by calling `_exit` with a distinct code. No destructors run, so
    // the event loop need not be stopped first.
    loop_fixture fixture;
    auto listening = listen_on(*parse_endpoint("127.0.0.1:0"));
    if (!listening) ::_exit(10);
    std::atomic<int> accepted{0};
    std::atomic<int> rejected{0};
    std::vector<owned_fd> accepted_fds;
    listener acceptor(
        fixture.loop(), std::move(listening->tcp),
        [&](owned_fd fd, endpoint) {
          accepted_fds.push_back(std::move(fd));
          ++accepted;
        },
        [&] { ++rejected; });
    fixture.on_loop([&] { acceptor.start(); });
    const auto address = to_socket_address(listening->bound);
    std::vector<owned_fd> clients;
    for (int i = 0; i < 3; ++i) clients.emplace_back(::socket(AF_INET, SOCK_STREAM, 0));
    if (::connect(clients[0].get(), address.get(), address.size) != 0) ::_exit(11);
    while (accepted == 0) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    rlimit limit{};
    ::getrlimit(RLIMIT_NOFILE, &limit);
    limit.rlim_cur = static_cast<rlim_t>(accepted_fds[0].get()) + 1;
    if (::setrlimit(RLIMIT_NOFILE, &limit) != 0) ::_exit(12);
    // Use up the free descriptor numbers below the limit.
    std::vector<owned_fd> filler_fds;
    for (int fd = ::dup(accepted_fds[0].get()); fd >= 0; fd = ::dup(accepted_fds[0].get()))
      filler_fds.emplace_back(fd);
    for (int i = 1; i < 3; ++i)
      if (::connect(clients[static_cast<std::size_t>(i)].get(), address.get(), address.size) != 0)
        ::_exit(13);
    while (rejected < 2) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    char byte = 0;
    if (::recv(clients[1].get(), &byte, 1, 0) > 0) ::_exit(14);
    if (rejected != 2 || accepted != 1) ::_exit(15);
    // The listener accepts connections again once descriptors are available.
    limit.rlim_cur = limit.rlim_max;
    if (::setrlimit(RLIMIT_NOFILE, &limit) != 0) ::_exit(17);
    owned_fd late_client(::socket(AF_INET, SOCK_STREAM, 0));
    if (::connect(late_client.get(), address.get(), address.size) != 0) ::_exit(16);
    while (accepted < 2) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    fixture.on_loop([&] { acceptor.stop(); });
    fixture.on_loop([] {});
    ::_exit(0);
  }
  int status = 0;
  REQUIRE(::waitpid(child, &status, 0) == child);
  REQUIRE(WIFEXITED(status));
  CHECK(WEXITSTATUS(status) == 0);
}

}  // namespace troupe::net
