// Where a node may live, and how it ends.
#include <atomic>
#include <cstdlib>
#include <memory>
#include <thread>
#include <utility>

#include <doctest/doctest.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/lab.hpp"
#include "forked.hpp"

TEST_CASE("a node in static storage ends with its program") {
  const auto seen = troupe::test::end_of([] {
    troupe::node made(lab::options_of("lasting"));
    static const troupe::node lasting = std::move(made);
    std::exit(lasting.name() == "lasting" ? 0 : 1);  // NOLINT(concurrency-mt-unsafe)
  });
  CHECK(seen.status == 0);
}

TEST_CASE("a node that was started without standard streams has no socket in their place") {
  const auto seen = troupe::test::end_of([] {
    for (int stream = 0; stream < 3; ++stream) ::close(stream);
    const troupe::node made(lab::options_of("silent"));
    for (int stream = 0; stream < 3; ++stream) {
      struct stat what {};
      if (::fstat(stream, &what) != 0 || !S_ISCHR(what.st_mode)) ::_exit(1);
    }
  });
  CHECK(seen.status == 0);
}

TEST_CASE("a node may be stopped by another thread than the one that made it") {
  troupe::node server(lab::options_of("server"));
  lab::host_bench(server, std::make_shared<lab::notes>());
  std::thread([&] { server.stop(); }).join();
  CHECK(!server.client<lab::Bench>().echo("x").wait());
}

TEST_CASE("who stops a node that is stopped already waits for its end, too") {
  const auto told = std::make_shared<lab::notes>();
  troupe::node server(lab::options_of("server"));
  lab::host_bench(server, told);
  std::atomic<int> ended_before_the_service{0};
  const auto stop = [&] {
    server.stop();
    ended_before_the_service += told->destroyed == told->constructed ? 0 : 1;
  };
  std::thread other(stop);
  stop();
  other.join();
  CHECK(ended_before_the_service == 0);
}
