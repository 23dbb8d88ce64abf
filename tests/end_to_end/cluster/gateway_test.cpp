// What happens to a service's processes under load, and that those who call it through a gateway do not
// notice.
#include <atomic>
#include <chrono>
#include <csignal>
#include <sstream>
#include <string>
#include <thread>

#include <capnp/ez-rpc.h>
#include <doctest/doctest.h>

#include <troupe/gateway.capnp.h>
#include <troupe/node/node.hpp>

#include "end_to_end/cluster/desk.hpp"
#include "end_to_end/cluster/running_example.hpp"
#include "gateway/http.hpp"
#include "hello.troupe.hpp"

namespace {

using namespace std::chrono_literals;

/// Of one thread, until it has ended.
struct calls {
  int all = 0;
  std::string failures;

  /// `problem`: empty where there is none.
  void count(const std::string& problem) {
    ++all;
    if (!problem.empty()) failures += problem + "\n";
  }
};

troupe::node gateway_of(const troupe::local::local_cluster& cluster) {
  troupe::node_options options;
  options.name = "gateway";
  options.cluster = cluster.name();
  options.join = cluster.addresses();
  options.keyring = cluster.keyring();
  options.log.level = "warn";
  options.gateway.listen = options.gateway.rpc_listen = "127.0.0.1:0";
  return troupe::node(options);
}

void call_by_http(const troupe::endpoint& to, const std::atomic<bool>& over, calls& told) {
  while (!over) {
    const auto said = http::post(to, "/hello.Greeter/greet", R"({"name": "ann"})");
    told.count(said.status == 200 ? "" : std::to_string(said.status) + " " + said.body);
    std::this_thread::sleep_for(2ms);
  }
}

void call_by_rpc(const troupe::endpoint& to, const std::atomic<bool>& over, calls& told) {
  capnp::EzRpcClient client(to_string(to));
  auto ask = client.getMain<troupe::gateway::idl::Gateway>().serviceRequest();
  ask.setName("hello.Greeter");
  auto greeter = ask.send().getService().castAs<hello::Greeter>();
  while (!over) {
    auto greet = greeter.greetRequest();
    greet.setName("ann");
    std::string problem;
    KJ_IF_MAYBE (thrown, kj::runCatchingExceptions([&] { greet.send().wait(client.getWaitScope()); }))
      problem = thrown->getDescription().cStr();
    told.count(problem);
    std::this_thread::sleep_for(2ms);
  }
}

}  // namespace

TEST_CASE("a killed and a frozen replica fail no idempotent call over HTTP, nor over Cap'n Proto RPC") {
  troupe::test::example hello("hello", {}, 3);
  auto gateway = gateway_of(hello.cluster());
  gateway.mark_ready();
  std::atomic<bool> over{false};
  calls by_http, by_rpc;
  std::thread http_caller([&] { call_by_http(*gateway.gateway_address(), over, by_http); });
  std::thread rpc_caller([&] { call_by_rpc(*gateway.rpc_address(), over, by_rpc); });
  std::this_thread::sleep_for(500ms);
  hello.kill("greeter-1");
  std::this_thread::sleep_for(1s);
  CHECK(hello.cluster().kill("greeter-2", SIGSTOP));
  std::this_thread::sleep_for(2s);
  CHECK(hello.cluster().kill("greeter-2", SIGCONT));
  std::this_thread::sleep_for(500ms);
  over = true;
  http_caller.join();
  rpc_caller.join();
  for (const auto* each : {&by_http, &by_rpc}) {
    CHECK(each->all > 200);
    CHECK(each->failures == "");
  }
}

TEST_CASE("explain foretells the replica of the very first call, in 100 columns") {
  const desk at;
  const auto url = at.succeeds("up " + at.shop() + " -o json").read().at("http").get<std::string>();
  const std::string explain = R"(explain shop.Cart.get '{"user": "ann"}' --why-not cart-1)";
  const auto foretold = at.succeeds(explain + " -o json").read().at("views").at(0);
  const auto before = at.succeeds(explain).out;
  const auto said =
      http::post(troupe::parse_endpoint(url.substr(7)).value(), "/shop.Cart/get", R"({"user": "ann"})");
  for (const auto& each : foretold.at("candidates")) {
    CHECK(each.at("state") == "healthy");
    CHECK(has(said.body, each.at("node").get<std::string>()) ==
          (each.at("pickProbability").get<double>() == 1));
  }
  at.succeeds("policy shop.Cart dynamic_score");
  std::istringstream lines(before + at.succeeds(explain).out);
  for (std::string line; std::getline(lines, line);) CHECK_MESSAGE(line.size() <= 100, line);
}
