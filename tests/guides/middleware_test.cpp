// Checks the code and the claims in framework/docs/guides/middleware.md.
#include <memory>
#include <mutex>
#include <stdexcept>
#include <string>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>
#include <troupe/clock.hpp>
#include <troupe/interceptor.hpp>
#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "middleware.troupe.hpp"

namespace guides::middleware {

using troupe::testing::simulation;

class access_log final : public troupe::server_interceptor {
 public:
  troupe::task<> intercept(troupe::context& ctx, troupe::intercepted_request& request) override {
    const auto start = troupe::steady_now();
    const auto status = co_await request.proceed();
    ctx.log().info("{}.{} {} in {}", request.service(), request.method(), troupe::to_string(status),
                   troupe::format_duration(troupe::steady_now() - start));
  }
};

class require_token final : public troupe::server_interceptor {
 public:
  troupe::task<> intercept(troupe::context& ctx, troupe::intercepted_request& request) override {
    const bool is_valid = co_await ctx.client<Tokens>().verify(ctx, ctx.metadata("token"));
    if (!is_valid) co_return ctx.fail(troupe::code::unauthenticated, "invalid token");
    co_await request.proceed();
  }
};

class hide_internal_errors final : public troupe::server_interceptor {
 public:
  troupe::task<> intercept(troupe::context& ctx, troupe::intercepted_request& request) override {
    const auto status = co_await request.proceed();
    if (status == troupe::code::internal) ctx.fail(status, "internal error in call " + ctx.call_id());
  }
};

class send_token final : public troupe::client_interceptor {
 public:
  troupe::task<> intercept(troupe::context& ctx, troupe::intercepted_call& call) override {
    auto token = cached_token();
    if (token.empty()) {
      token = co_await ctx.client<Tokens>().issue(ctx);
      cache_token(token);
    }
    call.add_metadata("token", token);
    const auto status = co_await call.proceed();
    if (status == troupe::code::unauthenticated) cache_token("");  // the next call gets a new one
  }

 private:
  std::string cached_token() {
    const std::lock_guard lock(mutex_);
    return token_;
  }
  void cache_token(const std::string& token) {
    const std::lock_guard lock(mutex_);
    token_ = token;
  }

  std::mutex mutex_;  // All event loops share this interceptor. Never hold the lock across a co_await.
  std::string token_;
};

class orders_service final : public OrdersService {
 public:
  troupe::task<bool> place(troupe::context&, std::string item) override {
    if (item == "bug") throw std::runtime_error("cannot open /etc/orders");
    co_return true;
  }
};

/// Only the latest token is valid.
class tokens_service final : public TokensService {
 public:
  troupe::task<std::string> issue(troupe::context&) override { co_return token_ += "!"; }
  troupe::task<bool> verify(troupe::context&, std::string token) override { co_return token == token_; }

 private:
  std::string token_ = "secret";
};

void host_orders(troupe::node& node) {
  node.host<orders_service>({.interceptors = {std::make_shared<require_token>()}});
}

int server_main(int argc, char** argv) {
  troupe::node_options options;
  options.interceptors.server.push_back(std::make_shared<access_log>());
  return troupe::run(argc, argv, options, host_orders);
}

TEST_CASE("middleware: a service needs a token, and every request is logged") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    sim.options.interceptors.server.push_back(std::make_shared<access_log>());
    sim.host<tokens_service>();
    sim.add("orders", 1, host_orders);
    const auto orders = sim.client<Orders>();
    const auto denied = orders.place("tea").result().wait();
    sim.check(!denied.succeeded() && denied.error().code == troupe::code::unauthenticated, "no token");
    sim.check(denied.error().attempts.size() == 1, "the call is not retried");
    sim.check(!orders.place("tea").metadata("token", "guess").result().wait().succeeded(), "a wrong token");
    const auto reply = orders.place("tea").metadata("token", "secret").result().wait();
    sim.check(reply.succeeded() && *reply, "the right token");
    sim.check(sim.log().find("store.Orders.place UNAUTHENTICATED in ") != std::string::npos, "the log");
  }));
}

TEST_CASE("middleware: an interceptor for all services does not block troupe.Admin") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    sim.options.interceptors.server.push_back(std::make_shared<require_token>());
    sim.check(!sim.host<orders_service>().place("tea").result().wait().succeeded(),
              "the service is protected");
    sim.check(sim.client<troupe::admin::Admin>().members().result().wait(), "troupe up can check readiness");
  }));
}

TEST_CASE("middleware: an interceptor replaces an error") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    sim.options.interceptors.server.push_back(std::make_shared<hide_internal_errors>());
    const auto reply = sim.host<orders_service>().place("bug").result().wait();
    sim.check(reply.error().message.starts_with("internal error in call "), "the path is hidden");
  }));
}

TEST_CASE("middleware: a client interceptor fetches a token, and replaces it once it is rejected") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    auto& options = sim.options;
    options.interceptors.client_by_service["store.Orders"].push_back(std::make_shared<send_token>());
    const auto tokens = sim.host<tokens_service>();
    sim.add("orders", 1, host_orders);
    const auto orders = sim.client<Orders>();
    sim.check(orders.place("tea").result().wait().succeeded(), "the interceptor adds a token");
    sim.check(tokens.issue().result().wait(), "that token is revoked");
    sim.check(!orders.place("tea").result().wait().succeeded(), "the cached token is rejected");
    sim.check(orders.place("tea").result().wait().succeeded(), "the next call has a new token");
  }));
}

}  // namespace guides::middleware
