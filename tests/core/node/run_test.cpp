// Tests for `troupe::run`: signals, exit status and systemd notifications. Each program runs in a child
// process.
#include <csignal>
#include <cstdlib>
#include <string>
#include <thread>

#include <doctest/doctest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <troupe/detail/sanitizers.hpp>
#include <troupe/node.hpp>
#include <troupe/offload.hpp>

#include "core/api/lab.hpp"
#include "node/systemd_notifier.hpp"
#include "support/forked.hpp"

using namespace troupe;
using namespace std::chrono_literals;

namespace {

/// Calls `run` with `defaults` and `setup` in a child process, and returns how the child exited.
template <class Setup>
test::child_result run_in_child(const node_options& defaults, Setup setup) {
  return test::run_forked([&] {
    char name[] = "program";
    char* arguments[] = {name, nullptr};
    ::_exit(run(1, arguments, defaults, setup));
  });
}

void signal_later(int signal_number) {
  std::thread([signal_number] {
    std::this_thread::sleep_for(50ms);
    ::kill(::getpid(), signal_number);
  }).detach();
}

/// A fake systemd notification socket for this process and its children.
class fake_systemd {
 public:
  fake_systemd() {
    const auto name = "troupe-test-" + std::to_string(::getpid());
    sockaddr_un address{.sun_family = AF_UNIX};
    name.copy(address.sun_path + 1, name.size());
    const auto size = static_cast<socklen_t>(sizeof address.sun_family + 1 + name.size());
    REQUIRE(::bind(socket_, reinterpret_cast<const sockaddr*>(&address), size) == 0);
    ::setenv("NOTIFY_SOCKET", ("@" + name).c_str(), 1);
    ::setenv("WATCHDOG_USEC", "30000000", 1);
  }
  ~fake_systemd() {
    ::unsetenv("NOTIFY_SOCKET");
    ::unsetenv("WATCHDOG_USEC");
    ::close(socket_);
  }

  std::string receive(int flags = MSG_DONTWAIT) const {
    char text[64] = {};
    (void)::recv(socket_, text, sizeof text - 1, flags);
    return text;
  }
  void wait_for(const std::string& text) const {
    while (receive(0) != text) continue;
  }

 private:
  int socket_ = ::socket(AF_UNIX, SOCK_DGRAM, 0);
};

/// A service whose start hook takes `delay`.
class slow_starter final : public lab::AideService {
 public:
  explicit slow_starter(duration delay) : delay_(delay) {}
  task<> on_start(context& ctx) override { co_await ctx.sleep(delay_); }

 private:
  duration delay_;
};

/// The frames are large, so that the real stack overflows before ThreadSanitizer's shadow stack does.
[[gnu::noinline]] int recurse_forever(int depth) {
  volatile int frame[128] = {};
  frame[depth % 128] = depth;
  return frame[0] < 0 ? 0 : recurse_forever(depth + 1) + frame[0];
}

/// Aborts at the point that the request's text names.
class crasher final : public lab::BenchService {
 public:
  task<EchoResults> echo(context& ctx, std::string point) override {
    std::fprintf(stderr, "expect call %s\n", ctx.call_id().c_str());
    if (point != "start") co_await sleep(1ms);
    if (point == "job") co_await on_thread(&std::abort);
    if (point == "overflow") (void)std::to_string(recurse_forever(0));
    std::abort();
  }
};

}  // namespace

TEST_CASE("a crash report names the signal, the method and the call, and has a stack trace") {
  for (const std::string point : {"start", "resumed", "job", "overflow"}) {
    const auto child = run_in_child(lab::options_of("one"), [&](node& server) {
      server.host<crasher>({});
      server.mark_ready();
      (void)server.client<lab::Bench>().echo(point).timeout(1min).result().wait();
    });
    const auto& report = child.stderr_text;
    INFO(point, ": ", report);
    const auto call = report.substr(report.find("expect call") + 7, 23);
    CHECK(child.status != 0);
    CHECK(report.find(point == "overflow" ? "crashed with SIGSEGV" : "crashed with SIGABRT") !=
          std::string::npos);
    CHECK(report.find("while handling lab.Bench.echo, " + call) != std::string::npos);
    if (point != "overflow") CHECK(report.find("abort") != std::string::npos);
#ifdef TROUPE_HAS_LIBBACKTRACE  // Only libbacktrace knows the name of a function that is not exported.
    if (point == "overflow") CHECK(report.find("recurse_forever") != std::string::npos);
#endif
  }
}

TEST_CASE("a program notifies systemd only after on_start has returned, and SIGTERM cancels that hook") {
  const fake_systemd systemd;
  const auto interrupted = run_in_child(lab::options_of("one"), [&](node& server) {
    server.host<slow_starter>({}, duration(1h));
    signal_later(SIGTERM);
  });
  CHECK(interrupted.status == 0);
  for (auto message = systemd.receive(); !message.empty(); message = systemd.receive())
    CHECK(message != "READY=1");

  const auto started = run_in_child(lab::options_of("one"), [&](node& server) {
    server.host<slow_starter>({}, duration(20ms));
    std::thread([&] {
      systemd.wait_for("READY=1");
      ::kill(::getpid(), SIGTERM);
    }).detach();
  });
  CHECK(started.status == 0);
}

TEST_CASE("a program does not report readiness to systemd while /ready would fail" *
          doctest::test_suite("slow")) {
  struct unready_service final : lab::AideService {
    task<> on_start(context& ctx) override { co_return ctx.set_ready(false); }
  };
  const fake_systemd systemd;
  auto options = lab::options_of("one");
  duration patience = 500ms;
  SUBCASE("it cannot join") { options.join = {"127.0.0.1:1"}, patience = 6s; }
  SUBCASE("a service is not ready") {}
  const auto child = run_in_child(options, [&](node& server) {
    if (options.join.empty()) server.host<unready_service>();
    std::thread([patience] { std::this_thread::sleep_for(patience), ::kill(::getpid(), SIGTERM); }).detach();
  });
  CHECK(child.status == 0);
  for (auto message = systemd.receive(); !message.empty(); message = systemd.receive())
    CHECK(message != "READY=1");
}

TEST_CASE("a program stops feeding the watchdog if a service stays stuck, and keeps running" *
          doctest::test_suite("slow")) {
  const fake_systemd systemd;
  auto options = lab::options_of("one");
  options.server.stuck_timeout = 1s;
  const auto child = run_in_child(options, [&](node& server) {
    const auto state = std::make_shared<lab::bench_state>();
    lab::host_bench(server, state, {.runs_on = placement::thread});
    std::thread([&systemd, state, bench = server.client<lab::Bench>()] {
      systemd.wait_for("READY=1");
      bench.block(lab::bench::until_released).then([](auto) {});
      for (bool was_fed = true; was_fed;) {
        std::this_thread::sleep_for(3s);
        for (was_fed = false; !systemd.receive().empty();) was_fed = true;
      }
      state->release = true;
      systemd.wait_for("WATCHDOG=1");
      ::kill(::getpid(), SIGTERM);
    }).detach();
  });
  CHECK(child.status == 0);
}

TEST_CASE("a program notifies systemd with the messages READY=1, WATCHDOG=1 and STOPPING=1") {
  const fake_systemd systemd;
  const auto child = run_in_child(lab::options_of("one"), [&](node&) {
    std::thread([&] {
      systemd.wait_for("READY=1");
      systemd.wait_for("WATCHDOG=1");
      ::kill(::getpid(), SIGTERM);
    }).detach();
  });
  CHECK(child.status == 0);
  systemd.wait_for("STOPPING=1");
}

TEST_CASE("a program logs why it cannot notify systemd that it is ready") {
  auto options = lab::options_of("one");
  options.log.level = "warn";
  const auto child = run_in_child(options, [](node&) {
    ::setenv("NOTIFY_SOCKET", "/missing/notify", 1);
    signal_later(SIGTERM);
  });
  CHECK(child.stderr_text.find("cannot notify systemd at NOTIFY_SOCKET=/missing/notify: No such file") !=
        std::string::npos);
}

TEST_CASE("the systemd watchdog is not fed while the event loop is stalled") {
  const fake_systemd systemd;
  std::function<void()> pending_turn;
  systemd_notifier notifier([&](std::function<void()> turn) { pending_turn = std::move(turn); });
  notifier.feed_watchdog();
  CHECK(systemd.receive() == "WATCHDOG=1");
  notifier.feed_watchdog();
  CHECK(systemd.receive().empty());
  pending_turn();
  notifier.feed_watchdog();
  CHECK(systemd.receive() == "WATCHDOG=1");
}

TEST_CASE("SIGTERM and SIGINT make a program exit with status 0") {
  for (const int signal_number : {SIGTERM, SIGINT}) {
    const auto child = run_in_child(lab::options_of("one"), [&](node&) { signal_later(signal_number); });
    CHECK(WIFEXITED(child.status));
    CHECK(WEXITSTATUS(child.status) == 0);
  }
}

TEST_CASE("a signal during service setup terminates the process immediately") {
  const auto child = run_in_child(lab::options_of("slow"), [](node&) {
    ::raise(SIGTERM);
    std::this_thread::sleep_for(1h);
  });
  REQUIRE(WIFSIGNALED(child.status));
  CHECK(WTERMSIG(child.status) == SIGTERM);
}

TEST_CASE("a child process of a service inherits no blocked or ignored signals") {
  const auto child = run_in_child(lab::options_of("parent"), [](node&) {
    signal_later(SIGTERM);
    (void)std::system("sed -nE 's/Sig(Blk|Ign):\\s*//p' /proc/self/status >&2");
  });
  char* rest = nullptr;
  const auto blocked = std::strtoull(child.stderr_text.c_str(), &rest, 16);
  const auto ignored = std::strtoull(rest, nullptr, 16);
  CHECK(blocked == 0);
  CHECK((ignored & (1u << (SIGPIPE - 1) | 1u << (SIGTERM - 1))) ==
        0);  // The test runner may ignore other signals.
}

#if !TROUPE_HAS_TSAN  // TSan does not support starting threads after a multithreaded fork.
TEST_CASE("a program that the cluster rejects exits with status 1 and prints the reason") {
  node seed(lab::options_of("here"));
  auto foreign = lab::options_of("foreign", {lab::address_of(seed)});
  foreign.cluster = "elsewhere";
  const auto foreign_child = run_in_child(foreign, [](node&) {});
  CHECK(WEXITSTATUS(foreign_child.status) == 1);
  CHECK(foreign_child.stderr_text ==
        "program: " + lab::address_of(seed) +
            " rejected this node: node here belongs to cluster 'lab', but the caller belongs to 'elsewhere'; "
            "check the address and the cluster name\n");
  const auto duplicate_child = run_in_child(lab::options_of("here", {lab::address_of(seed)}), [](node&) {});
  CHECK(WEXITSTATUS(duplicate_child.status) == 1);
  CHECK(duplicate_child.stderr_text.find("a node named 'here' is already running in cluster lab") !=
        std::string::npos);
}
#endif
