// Tests the code and the claims in framework/docs/guides/rate-limiting.md.
#include <string>

#include <doctest/doctest.h>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "rate_limiting.troupe.hpp"

namespace guides::rate_limiting {

using namespace std::chrono_literals;

class quote_service final : public QuotesService {
 public:
  troupe::task<> get(troupe::context&, std::string) override { co_return; }
};

void host_with_limit(troupe::node& node) {
  node.host<quote_service>({.rate_limit = 1, .rate_limit_burst = 20});
}

int count_admitted(const troupe::client<Quotes>& quotes, int calls) {
  int admitted = 0;
  for (int i = 0; i < calls; ++i) admitted += static_cast<bool>(quotes.get("tea").result().wait());
  return admitted;
}

TEST_CASE("rate limiting: each caller has its own limit, and learns when to retry") {
  const auto result = troupe::testing::simulate(2, [](troupe::testing::simulation& sim) {
    sim.add("quotes", 1, host_with_limit);
    const auto quotes = sim.client<Quotes>();
    CHECK(count_admitted(quotes, 50) == 20);

    troupe::duration pause{0};
    const auto reply = quotes.get("tea").result().wait();
    if (!reply && reply.error().retry_after > 0s) pause = reply.error().retry_after;
    REQUIRE_FALSE(reply);
    CHECK(reply.error().code == troupe::code::resource_exhausted);
    CHECK_FALSE(reply.error().may_have_executed);
    CHECK(reply.error().message.starts_with("shop.Quotes: too many requests (rate_limit)"));
    CHECK(pause <= 1s);
    sim.wait(pause);
    CHECK(count_admitted(quotes, 5) == 1);
    CHECK(count_admitted(sim[0].client<Quotes>(), 50) == 20);
  });
  CHECK_MESSAGE(static_cast<bool>(result), result);
}

TEST_CASE("rate limiting: a rejected call is not retried on another replica") {
  const auto result = troupe::testing::simulate(2, [](troupe::testing::simulation& sim) {
    sim.add("quotes", 3, host_with_limit);
    const auto quotes = sim.client<Quotes>();
    CHECK(count_admitted(quotes, 100) <= 63);
    int rejected = 0;
    for (int i = 0; i < 100; ++i)
      if (const auto reply = quotes.get("tea").result().wait(); !reply) {
        ++rejected;
        CHECK(reply.error().attempts.size() == 1);
      }
    CHECK(rejected > 50);
  });
  CHECK_MESSAGE(static_cast<bool>(result), result);
}

TEST_CASE("rate limiting: there is no limit by default") {
  const auto result = troupe::testing::simulate(1, [](troupe::testing::simulation& sim) {
    CHECK(count_admitted(sim.host<quote_service>(1), 200) == 200);
  });
  CHECK_MESSAGE(static_cast<bool>(result), result);
}

}  // namespace guides::rate_limiting
