// Tests for the lifetime of a node object: construction, stopping and destruction.
#include <atomic>
#include <cstdlib>
#include <memory>
#include <thread>
#include <utility>

#include <doctest/doctest.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/api/lab.hpp"
#include "support/forked.hpp"

TEST_CASE("a node in static storage is destroyed cleanly at exit") {
  if (troupe::test::is_rerun()) {
    troupe::node local_node(lab::options_of("lasting"));
    static const troupe::node static_node = std::move(local_node);
    std::exit(static_node.name() == "lasting" ? 0 : 1);  // NOLINT(concurrency-mt-unsafe)
  }
  // CAF's detached printer thread can briefly outlive the node of an earlier case. Such threads must not
  // affect the child's leak check, so this node ensures that there are always some.
  const troupe::node bystander(lab::options_of("bystander"));
  const auto child = troupe::test::rerun_in_new_process();
  INFO(child.stderr_text);
  CHECK(child.status == 0);
}

TEST_CASE("a node started with closed standard streams does not reuse their descriptors for sockets") {
  const auto child = troupe::test::run_forked([] {
    for (int fd = 0; fd < 3; ++fd) ::close(fd);
    const troupe::node server(lab::options_of("silent"));
    for (int fd = 0; fd < 3; ++fd) {
      struct stat file_stat {};
      if (::fstat(fd, &file_stat) != 0 || !S_ISCHR(file_stat.st_mode)) ::_exit(1);
    }
  });
  CHECK(child.status == 0);
}

TEST_CASE("a node can be stopped from a thread other than the one that created it") {
  troupe::node server(lab::options_of("server"));
  lab::host_bench(server, std::make_shared<lab::bench_state>());
  std::thread([&] { server.stop(); }).join();
  CHECK(!server.client<lab::Bench>().echo("x").result().wait());
}

TEST_CASE("concurrent calls to stop all wait until the node has stopped") {
  const auto bench_state = std::make_shared<lab::bench_state>();
  troupe::node server(lab::options_of("server"));
  lab::host_bench(server, bench_state);
  std::atomic<int> early_returns{0};
  const auto stop = [&] {
    server.stop();
    early_returns += bench_state->destroyed == bench_state->constructed ? 0 : 1;
  };
  std::thread second_stopper(stop);
  stop();
  second_stopper.join();
  CHECK(early_returns == 0);
}
