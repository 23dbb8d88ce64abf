// Checks that a test crashes with an explanation if it uses a Reader after its message was released.
#include <string>
#include <vector>

#include <doctest/doctest.h>
#include <sys/mman.h>
#include <sys/resource.h>

#include <troupe/testing/simulation.hpp>

#include "core/wire/values/depot_services.hpp"
#include "support/contains.hpp"
#include "support/forked.hpp"

namespace {

/// Responds with the count from the previous request, whose Reader it has kept.
class careless_depot final : public depot::DepotService {
  troupe::task<> restock(troupe::context&, RestockParams::Reader params,
                         RestockResults::Builder results) override {
    co_return results.setCount(std::exchange(previous_, params).getCount());
  }

  depot::Item::Reader previous_;
};

/// Runs `test` in a simulation in a child process. Returns what the child has printed before it crashed.
std::string crash_report_of(const troupe::testing::simulation::test& test) {
  const auto child = troupe::test::run_forked([&] {
    const rlimit no_core_dump{};
    ::setrlimit(RLIMIT_CORE, &no_core_dump);
    (void)troupe::testing::simulate(1, test);
  });
  CHECK(child.status != 0);  // a sanitizer turns the signal into an exit code
  return child.stderr_text;
}

constexpr std::string_view zero_copy_guide = "guides/zero-copy.md";

}  // namespace

TEST_CASE("a handler that uses kept parameters crashes") {
  const auto report = crash_report_of([](troupe::testing::simulation& cluster) {
    const auto stub = cluster.host<careless_depot>();
    for (int i = 0; i < 2; ++i) (void)stub.restock({.count = 1}).result().wait();
  });
  CHECK(contains(report, zero_copy_guide));
}

TEST_CASE("a caller that uses the Reader of a destroyed response crashes") {
  const auto report = crash_report_of([](troupe::testing::simulation& cluster) {
    cluster.host<value_depot>();
    auto reply = cluster.client<depot::zero_copy::Depot>().take("pen").result().wait();
    const auto results = reply.value();
    reply = {};
    cluster.check(results.getLeft() == 9, "the results are intact");
  });
  CHECK(contains(report, zero_copy_guide));
}

TEST_CASE("a caller that uses the Readers of destroyed stream items crashes") {
  const auto report = crash_report_of([](troupe::testing::simulation& cluster) {
    cluster.host<value_depot>();
    auto listing = cluster.client<depot::zero_copy::Depot>().list("n").result().wait();
    std::vector<capnp::Text::Reader> names;
    while (const auto item = listing.next().wait()) names.push_back(item->getName());
    cluster.check(names.back()[0] == 'n', "the last item is intact");
  });
  CHECK(contains(report, zero_copy_guide));
}

TEST_CASE("another invalid access is not blamed on a Reader") {
  const auto report = crash_report_of([](troupe::testing::simulation&) {
    *static_cast<volatile char*>(::mmap(nullptr, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)) = 1;
  });
  CHECK_FALSE(contains(report, zero_copy_guide));
}
