// How a program ends: each case is a process of its own.
#include <csignal>
#include <cstdlib>
#include <string>
#include <thread>

#include <doctest/doctest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <troupe/node/node.hpp>

#include "api/lab.hpp"
#include "forked.hpp"
#include "node/systemd_notifier.hpp"

using namespace troupe;
using namespace std::chrono_literals;

namespace {

/// Of a program with these defaults.
template <class Setup>
test::ending end_of_run(const node_options& defaults, Setup setup) {
  return test::end_of([&] {
    char name[] = "program";
    char* arguments[] = {name, nullptr};
    ::_exit(run(1, arguments, defaults, setup));
  });
}

void signal_later(int which) {
  std::thread([which] {
    std::this_thread::sleep_for(50ms);
    ::kill(::getpid(), which);
  }).detach();
}

/// What systemd is to this process, and to those that it forks.
class systemd_double {
 public:
  systemd_double() {
    const auto name = "troupe-test-" + std::to_string(::getpid());
    sockaddr_un where{.sun_family = AF_UNIX};
    name.copy(where.sun_path + 1, name.size());
    const auto size = static_cast<socklen_t>(sizeof where.sun_family + 1 + name.size());
    REQUIRE(::bind(socket_, reinterpret_cast<const sockaddr*>(&where), size) == 0);
    ::setenv("NOTIFY_SOCKET", ("@" + name).c_str(), 1);
    ::setenv("WATCHDOG_USEC", "30000000", 1);
  }
  ~systemd_double() {
    ::unsetenv("NOTIFY_SOCKET");
    ::unsetenv("WATCHDOG_USEC");
    ::close(socket_);
  }

  std::string next(int flags = MSG_DONTWAIT) const {
    char text[64] = {};
    (void)::recv(socket_, text, sizeof text - 1, flags);
    return text;
  }
  void await(const std::string& text) const {
    while (next(0) != text) continue;
  }

 private:
  int socket_ = ::socket(AF_UNIX, SOCK_DGRAM, 0);
};

}  // namespace

TEST_CASE("systemd hears that a program is ready, that it lives, and that it stops") {
  const systemd_double systemd;
  const auto seen = end_of_run(lab::options_of("one"), [&](node&) {
    std::thread([&] {
      systemd.await("READY=1");
      systemd.await("WATCHDOG=1");
      ::kill(::getpid(), SIGTERM);
    }).detach();
  });
  CHECK(seen.status == 0);
  systemd.await("STOPPING=1");
}

TEST_CASE("the watchdog hears nothing while the event loop stands still") {
  const systemd_double systemd;
  std::function<void()> waiting;
  systemd_notifier manager([&](std::function<void()> turn) { waiting = std::move(turn); });
  manager.feed_watchdog();
  CHECK(systemd.next() == "WATCHDOG=1");
  manager.feed_watchdog();
  CHECK(systemd.next().empty());
  waiting();
  manager.feed_watchdog();
  CHECK(systemd.next() == "WATCHDOG=1");
}

TEST_CASE("SIGTERM and SIGINT end a program well") {
  for (const int stop : {SIGTERM, SIGINT}) {
    const auto seen = end_of_run(lab::options_of("one"), [&](node&) { signal_later(stop); });
    CHECK(WIFEXITED(seen.status));
    CHECK(WEXITSTATUS(seen.status) == 0);
  }
}

TEST_CASE("a signal while services are set up ends the process at once") {
  const auto seen = end_of_run(lab::options_of("slow"), [](node&) {
    ::raise(SIGTERM);
    std::this_thread::sleep_for(1h);
  });
  REQUIRE(WIFSIGNALED(seen.status));
  CHECK(WTERMSIG(seen.status) == SIGTERM);
}

TEST_CASE("programs that a service starts have all of their signals") {
  const auto seen = end_of_run(lab::options_of("parent"), [](node&) {
    signal_later(SIGTERM);
    (void)std::system("sed -nE 's/Sig(Blk|Ign):\\s*//p' /proc/self/status >&2");
  });
  char* rest = nullptr;
  const auto blocked = std::strtoull(seen.said.c_str(), &rest, 16);
  const auto ignored = std::strtoull(rest, nullptr, 16);
  CHECK(blocked == 0);
  CHECK((ignored & (1u << (SIGPIPE - 1) | 1u << (SIGTERM - 1))) ==
        0);  // others may be so for this test already
}

#ifndef __SANITIZE_THREAD__  // which lets no child of a process with threads have any
TEST_CASE("a program that the cluster does not take fails, and says why") {
  node here(lab::options_of("here"));
  auto foreign = lab::options_of("foreign", {lab::address_of(here)});
  foreign.cluster = "elsewhere";
  const auto refused = end_of_run(foreign, [](node&) {});
  CHECK(WEXITSTATUS(refused.status) == 1);
  CHECK(refused.said == "program: " + lab::address_of(here) +
                            " refuses this node: node here belongs to cluster 'lab', the caller to "
                            "'elsewhere': check the address, or the cluster's name\n");
  const auto second = end_of_run(lab::options_of("here", {lab::address_of(here)}), [](node&) {});
  CHECK(WEXITSTATUS(second.status) == 1);
  CHECK(second.said.find("a process named 'here' lives in cluster lab already") != std::string::npos);
}
#endif
