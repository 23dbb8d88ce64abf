// Tests who can read the text of an exception that a service does not catch.
#include <stdexcept>
#include <string>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>
#include <troupe/interceptor.hpp>
#include <troupe/troupe.hpp>

#include "core/api/lab.hpp"
#include "test_pki.hpp"

namespace exception_text {

using namespace troupe;

constexpr const char* secret = "the password is hunter2";

bool has_secret(std::string_view text) { return text.find("hunter2") != std::string_view::npos; }

struct unreachable_database {
  unreachable_database() { throw std::runtime_error(secret); }
  static bool is_reusable() { return true; }
  static void cancel() {}
};

class careless_service final : public lab::BenchService {
 public:
  task<EchoResults> echo(context& ctx, std::string source) override {
    if (source == "handler") throw std::runtime_error(secret);
    if (source == "job") co_await on_thread([] { throw std::runtime_error(secret); });
    if (source == "pool") co_await database_.run(ctx, [](unreachable_database&) {});
    if (source == "nested") (void)co_await ctx.client<lab::Bench>().echo(ctx, "handler");
    if (source == "client interceptor")
      (void)co_await ctx.client<lab::Bench>().echo(ctx, "").metadata("throw", "client");
    if (source == "restart") throw restart_service(secret);
    if (source == "public") throw application_error(code::not_found, secret);
    co_return {};
  }

 private:
  connection_pool<unreachable_database> database_{{.name = "users", .size = 1}};
};

struct careless_interceptor final : server_interceptor, client_interceptor {
  task<> intercept(context& ctx, intercepted_request& request) override {
    if (ctx.metadata("throw") == "server") throw std::runtime_error(secret);
    (void)co_await request.proceed();
    if (const auto failure = request.failure(); ctx.metadata("map") == "yes" && has_secret(failure->message))
      ctx.fail(code::already_exists, "mapped");
  }
  task<> intercept(context&, intercepted_call& call) override {
    if (call.metadata("throw") == "client") throw std::runtime_error(secret);
    (void)co_await call.proceed();
  }
};

struct unstartable_service final : lab::AideService {
  task<> on_start(context&) override {
    throw std::runtime_error(secret);
    co_return;
  }
};

node start_server(node_options options) {
  const auto interceptor = std::make_shared<careless_interceptor>();
  options.interceptors.server.push_back(interceptor);
  options.interceptors.client.push_back(interceptor);
  node server(std::move(options));
  server.host<careless_service>();
  server.mark_ready();
  return server;
}

std::string error_from(const node& caller, const char* source, const char* key = "a",
                       const char* value = "") {
  return caller.client<lab::Bench>()
      .echo(source)
      .metadata(key, value)
      .timeout(10s)
      .result()
      .wait()
      .error()
      .message;
}

TEST_CASE("with certificates, only an operator gets the text of an uncaught exception") {
  const test::test_pki pki;
  const auto root = test::make_root();
  const auto server = start_server(pki.options("n0", pki.issue(root, {"lab", "node", "n0"})));
  const auto connect_as = [&](const char* kind) {
    return connect(lab::address_of(server), pki.options("", pki.issue(root, {"lab", kind, kind})));
  };
  const auto stranger = connect_as("client"), administrator = connect_as("operator");
  for (const auto* source : {"handler", "job", "pool", "client interceptor"}) {
    CAPTURE(std::string(source));
    CHECK(has_secret(error_from(administrator, source)));
    CHECK(error_from(stranger, source).find("see that node's log") != std::string::npos);
    CHECK(!has_secret(error_from(stranger, source)));
    CHECK(!has_secret(error_from(server, source)));
  }
  CHECK(!has_secret(error_from(stranger, "nested")));
  CHECK(!has_secret(error_from(stranger, "", "throw", "server")));
  CHECK(error_from(stranger, "handler", "map", "yes") == "mapped");
  CHECK(error_from(stranger, "public") == secret);
  CHECK(!has_secret(error_from(stranger, "restart")));
}

TEST_CASE("without certificates, a holder of the cluster key gets the text of an uncaught exception") {
  auto options = lab::options_of("n0");
  options.cluster_key = security::key::generate().to_text();
  auto server = start_server(options);
  options.name.clear();
  const auto caller = connect(lab::address_of(server), options);
  CHECK(has_secret(error_from(caller, "nested")));
  server.host<unstartable_service>();
  CHECK(lab::eventually([&] {
    const auto reply = caller.client<admin::Admin>().services().to_node(server.self().node).wait();
    for (const auto service : reply->getServices())
      if (has_secret(service.getUnreadyReason().cStr())) return true;
    return false;
  }));
}

}  // namespace exception_text
