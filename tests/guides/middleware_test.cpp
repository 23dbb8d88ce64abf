// Checks the code and the claims in framework/docs/guides/middleware.md.
#include <atomic>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>
#include <troupe/testing/simulate.hpp>
#include <troupe/troupe.hpp>

#include "middleware.troupe.hpp"

namespace guides::middleware {

using troupe::testing::simulation;

bool is_valid_token(std::string_view token) { return token == "secret"; }

class require_token final : public troupe::interceptor {
 public:
  void protect(const troupe::interface_descriptor& service) {
    for (const auto& method : service.methods) protected_methods_.insert(method.name);
  }

  void before_request(troupe::context& ctx, std::string_view method) override {
    if (!protected_methods_.contains(method)) return;  // for example, a method of troupe.Admin
    if (!is_valid_token(ctx.metadata("token")))
      ctx.fail(troupe::code::unauthenticated, "missing or invalid token");
  }

 private:
  std::set<std::string_view> protected_methods_;
};

class send_token final : public troupe::interceptor {
 public:
  explicit send_token(std::string token) : token_(std::move(token)) {}

  troupe::result<void> before_call(troupe::intercepted_call& call) override {
    if (call.service() == "store.Orders") call.add_metadata("token", token_);
    return {};
  }

 private:
  std::string token_;
};

class count_failures final : public troupe::interceptor {
 public:
  void after_call(const troupe::intercepted_call&, const troupe::call_error* failure,
                  troupe::duration) override {
    if (failure != nullptr) ++failures;
  }

  std::atomic<std::uint64_t> failures{0};
};

class orders_service final : public OrdersService {
 public:
  troupe::task<> place(troupe::context&, PlaceParams::Reader, PlaceResults::Builder results) override {
    results.setAccepted(true);
    co_return;
  }
};

troupe::node_options server_options() {
  auto authentication = std::make_shared<require_token>();
  authentication->protect(OrdersService::descriptor());

  troupe::node_options options;
  options.interceptors.push_back(authentication);
  return options;
}

int server_main(int argc, char** argv) {
  return troupe::run(argc, argv, server_options(), [](troupe::node& node) { node.host<orders_service>({}); });
}

TEST_CASE("middleware: a service needs a token, and troupe.Admin does not") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    sim.options.interceptors = server_options().interceptors;
    const auto orders = sim.host<orders_service>();
    const auto denied = orders.place("tea").wait();
    sim.check(!denied && denied.error().code == troupe::code::unauthenticated, "no token");
    sim.check(denied.error().attempts.size() == 1, "the call is not retried");
    sim.check(!orders.place("tea").metadata("token", "guess").wait(), "a wrong token");
    const auto reply = orders.place("tea").metadata("token", "secret").wait();
    sim.check(reply && reply->getAccepted(), "the right token");
    sim.check(sim.client<troupe::admin::Admin>().members().to_node(reply.replica()).wait(),
              "the call with which troupe up checks readiness succeeds");
  }));
}

TEST_CASE("middleware: an interceptor that rejects every request also blocks troupe.Admin") {
  struct require_token_everywhere final : troupe::interceptor {
    void before_request(troupe::context& ctx, std::string_view) override {
      if (ctx.metadata("token").empty()) ctx.fail(troupe::code::unauthenticated, "missing token");
    }
  };
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    sim.options.interceptors = {std::make_shared<require_token_everywhere>()};
    const auto reply = sim.host<orders_service>().place("tea").metadata("token", "secret").wait();
    const auto members = sim.client<troupe::admin::Admin>().members().to_node(reply.replica()).wait();
    sim.check(!members && members.error().code == troupe::code::unauthenticated, "Admin is intercepted");
  }));
}

TEST_CASE("middleware: client interceptors add metadata and observe failures") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto counter = std::make_shared<count_failures>();
    sim.options.interceptors = server_options().interceptors;
    sim.options.interceptors.push_back(std::make_shared<send_token>("secret"));
    sim.options.interceptors.push_back(counter);
    const auto orders = sim.host<orders_service>();
    sim.check(orders.place("tea").wait(), "the interceptor adds the token");
    sim.check(counter->failures == 0, "no call has failed");
    sim.kill(0);
    sim.check(!orders.place("tea").wait(), "the only replica is down");
    sim.check(counter->failures == 1, "after_call runs once per call");
  }));
}

}  // namespace guides::middleware
