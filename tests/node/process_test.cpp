// A node and its process: bounded shutdown, signals as PID 1, forked children and the thread limit.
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

#include <troupe/node/node.hpp>

#include "api/lab.hpp"
#include "forked.hpp"
#include "no_new_threads.hpp"

using namespace troupe;

namespace {

[[noreturn]] void run_program(const node_options& options, const std::function<void(node&)>& setup) {
  char name[] = "program";
  char* arguments[] = {name, nullptr};
  ::_exit(run(1, arguments, options, setup));
}

/// Blocks a handler for 30 s, and sends this process `count` SIGTERMs once the node is ready.
void block_handler_and_terminate(node& server, placement where, int count) {
  const auto notes = std::make_shared<lab::notes>();
  lab::host_bench(server, notes, {.runs_on = where});
  std::thread([&server, notes, count] {
    lab::eventually([&] { return server.members().front().mode == membership::mode::ready; });
    server.client<lab::Bench>().block(30'000).then([](auto) {});
    lab::eventually([&] { return notes->inside == 1; });
    for (int i = 0; i < count; ++i) (void)::raise(SIGTERM);
  }).detach();
}

/// The exit status of `program` as PID 1; empty if this machine does not allow PID namespaces.
std::optional<int> exit_status_as_pid_1(const std::function<void()>& program) {
  constexpr int not_allowed = 77;
  const auto parent = test::end_of([&] {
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

/// Forks in a handler, and lets the child return from it.
class forking_service final : public lab::AideService {
 public:
  task<> urgent(context&, UrgentParams::Reader, UrgentResults::Builder results) override {
    const auto child = ::fork();
    if (child == 0) {
      ::close(STDERR_FILENO);
      ::alarm(10);
      co_return results.initFacts().setNode("child");
    }
    int status = 0;
    ::waitpid(child, &status, 0);
    results.initFacts().setNode(WIFEXITED(status) ? "parent" : "the child did not exit");
  }
};

}  // namespace

TEST_CASE("SIGTERM ends the process although a handler never returns") {
  for (const auto where : {placement::pool, placement::event_loop}) {
    auto options = lab::options_of("stuck");
    options.drain_timeout = 10ms;
    const auto program = test::end_of(
        [&] { run_program(options, [&](node& server) { block_handler_and_terminate(server, where, 1); }); });
    CHECK(WEXITSTATUS(program.status) == 1);
    CHECK(program.said.find("shutdown did not finish") != std::string::npos);
  }
}

TEST_CASE("a second SIGTERM ends a drain") {
  const auto program = test::end_of([] {
    run_program(lab::options_of("draining"),
                [](node& server) { block_handler_and_terminate(server, placement::pool, 2); });
  });
  REQUIRE(WIFSIGNALED(program.status));
  CHECK(WTERMSIG(program.status) == SIGTERM);
}

TEST_CASE("as PID 1, SIGTERM during setup and a second SIGTERM end the process") {
  const auto during_setup = [](node&) {
    (void)::raise(SIGTERM);
    ::_exit(0);
  };
  const auto during_drain = [](node& server) { block_handler_and_terminate(server, placement::pool, 2); };
  for (const auto& setup : {+during_setup, +during_drain}) {
    const auto status = exit_status_as_pid_1([&] { run_program(lab::options_of("init"), setup); });
    if (status)
      CHECK(*status == 128 + SIGTERM);
    else
      MESSAGE("skipped: PID namespaces are not allowed here");
  }
}

TEST_CASE("a forked child that uses and destroys its parent's node does not harm the parent") {
  std::optional<node> server(lab::options_of("parent"));
  lab::host_bench(*server, std::make_shared<lab::notes>());
  const auto bench = server->client<lab::Bench>();
  REQUIRE(bench.echo("").wait());
  const auto child = test::end_of([&] {
    ::alarm(10);
    server->mark_ready();
    const bool refused = server->explain("lab.Bench").error().code == code::failed_precondition;
    (void)server->stop();
    server.reset();
    ::_exit(refused ? 0 : 1);
  });
  CHECK(child.status == 0);
  CHECK(bench.echo("").wait());
}

TEST_CASE("a forked child that returns from a handler exits without answering") {
  node server(lab::options_of("parent"));
  server.host<forking_service>({.runs_on = placement::event_loop});
  const node caller(lab::options_of("caller", {lab::address_of(server)}));
  REQUIRE(lab::eventually([&] { return lab::servers_known(caller, "lab.Aide") == 1; }));
  const auto reply = caller.client<lab::Aide>().urgent().wait();
  CHECK(reply.value().getFacts().getNode() == "parent");
}

TEST_CASE("a service whose thread cannot be created is not hosted, and the node survives") {
  node server(lab::options_of("limited"));
  const auto notes = std::make_shared<lab::notes>();
  {
    const test::no_new_threads limit;
    CHECK_THROWS_WITH_AS(lab::host_bench(server, notes, {.runs_on = placement::thread}),
                         doctest::Contains("cannot start the service thread"), start_error);
  }
  lab::host_bench(server, notes, {.runs_on = placement::thread});
  CHECK(server.client<lab::Bench>().echo("").wait());
}
