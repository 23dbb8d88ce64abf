// Tests for process-level behavior: bounded shutdown, signals as PID 1, forked children and the thread limit.
#include <csignal>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include <doctest/doctest.h>
#include <sched.h>
#include <sys/wait.h>
#include <unistd.h>

#include <troupe/node.hpp>

#include "core/api/lab.hpp"
#include "support/forked.hpp"
#include "support/no_new_threads.hpp"
#include "support/skip.hpp"

using namespace troupe;

namespace {

[[noreturn]] void run_program(const node_options& options, const std::function<void(node&)>& setup) {
  char name[] = "program";
  char* arguments[] = {name, nullptr};
  ::_exit(run(1, arguments, options, setup));
}

/// Blocks a handler for 30 s, and sends this process `count` SIGTERMs once the node is ready.
void block_handler_and_terminate(node& server, placement runs_on, int count) {
  const auto bench_state = std::make_shared<lab::bench_state>();
  lab::host_bench(server, bench_state, {.runs_on = runs_on});
  std::thread([&server, bench_state, count] {
    lab::eventually([&] { return server.members().front().mode == member_mode::ready; });
    server.client<lab::Bench>().block(30'000).then([](auto) {});
    lab::eventually([&] { return bench_state->running == 1; });
    for (int i = 0; i < count; ++i) (void)::raise(SIGTERM);
  }).detach();
}

/// Runs `program` as PID 1 and returns its exit status. Returns nullopt if this machine does not allow PID
/// namespaces.
std::optional<int> exit_status_as_pid_1(const std::function<void()>& program) {
  constexpr int not_allowed = 77;
  const auto parent = test::run_forked([&] {
    if (::unshare(CLONE_NEWPID) != 0 && ::unshare(CLONE_NEWUSER | CLONE_NEWPID) != 0) ::_exit(not_allowed);
    const auto child = ::fork();
    if (child == 0) program();
    int status = 0;
    ::waitpid(child, &status, 0);
    ::_exit(WEXITSTATUS(status));
  });
  const int status = WEXITSTATUS(parent.status);
  return status == not_allowed ? std::nullopt : std::optional(status);
}

/// A service whose handler forks. The child process returns from the handler instead of exiting.
class forking_service final : public lab::AideService {
 public:
  task<lab::Facts> urgent(context&) override {
    const auto child = ::fork();
    if (child == 0) {
      ::close(STDERR_FILENO);
      ::alarm(10);
      co_return {.node = "child"};
    }
    int status = 0;
    ::waitpid(child, &status, 0);
    co_return {.node = WIFEXITED(status) ? "parent" : "the child did not exit"};
  }
};

}  // namespace

TEST_CASE("SIGTERM stops the process even if a handler never returns" * doctest::test_suite("slow")) {
  for (const auto runs_on : {placement::pool, placement::event_loop}) {
    auto options = lab::options_of("stuck");
    options.drain_timeout = 10ms;
    const auto program = test::run_forked([&] {
      run_program(options, [&](node& server) { block_handler_and_terminate(server, runs_on, 1); });
    });
    CHECK(WEXITSTATUS(program.status) == 1);
    CHECK(program.stderr_text.find("shutdown did not finish") != std::string::npos);
  }
}

TEST_CASE("a second SIGTERM aborts a drain") {
  const auto program = test::run_forked([] {
    run_program(lab::options_of("draining"),
                [](node& server) { block_handler_and_terminate(server, placement::pool, 2); });
  });
  REQUIRE(WIFSIGNALED(program.status));
  CHECK(WTERMSIG(program.status) == SIGTERM);
}

TEST_CASE("a process running as PID 1 exits on SIGTERM during setup and on a second SIGTERM during a drain" *
          doctest::test_suite("namespaces")) {
  const auto during_setup = [](node&) {
    (void)::raise(SIGTERM);
    ::_exit(0);
  };
  const auto during_drain = [](node& server) { block_handler_and_terminate(server, placement::pool, 2); };
  for (const auto& setup : {+during_setup, +during_drain}) {
    const auto status = exit_status_as_pid_1([&] { run_program(lab::options_of("init"), setup); });
    SKIP_UNLESS(status, "PID namespaces");
    CHECK(*status == 128 + SIGTERM);
  }
}

TEST_CASE("a forked child that uses and destroys its parent's node does not harm the parent") {
  std::optional<node> server(lab::options_of("parent"));
  lab::host_bench(*server, std::make_shared<lab::bench_state>());
  const auto bench = server->client<lab::Bench>();
  REQUIRE(bench.echo("").result().wait());
  const auto child = test::run_forked([&] {
    ::alarm(10);
    server->mark_ready();
    const bool is_rejected = server->explain("lab.Bench").error().code == code::failed_precondition;
    (void)server->stop();
    server.reset();
    ::_exit(is_rejected ? 0 : 1);
  });
  CHECK(child.status == 0);
  CHECK(bench.echo("").result().wait());
}

TEST_CASE("a forked child that returns from a handler exits without responding") {
  node server(lab::options_of("parent"));
  server.host<forking_service>({.runs_on = placement::event_loop});
  const node caller(lab::options_of("caller", {lab::address_of(server)}));
  REQUIRE(lab::eventually([&] { return lab::known_replica_count(caller, "lab.Aide") == 1; }));
  const auto reply = caller.client<lab::Aide>().urgent().result().wait();
  CHECK(reply.value().node == "parent");
}

TEST_CASE("hosting a service fails without harming the node if its thread cannot be created") {
  node server(lab::options_of("limited"));
  const auto bench_state = std::make_shared<lab::bench_state>();
  {
    const test::no_new_threads limit;
    CHECK_THROWS_WITH_AS(lab::host_bench(server, bench_state, {.runs_on = placement::thread}),
                         doctest::Contains("cannot start the service thread"), start_error);
  }
  lab::host_bench(server, bench_state, {.runs_on = placement::thread});
  CHECK(server.client<lab::Bench>().echo("").result().wait());
}
