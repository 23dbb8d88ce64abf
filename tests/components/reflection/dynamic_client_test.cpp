// Tests for the dynamic client on real nodes in one process. A method's annotations must have the same effect
// as they do with a generated stub.
#include <chrono>
#include <future>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <troupe/reflection/dynamic_client.hpp>

#include "components/reflection/schema_helpers.hpp"
#include "core/api/lab.hpp"
#include "desk.troupe.hpp"
#include "node/config/options.hpp"

using namespace troupe;
using lab::eventually;

namespace {

/// Calls `method` of `lab.Bench` through the dynamic client, with the parameters in `json`.
response<capnp::AnyPointer> call_bench(const node& caller, const std::string& method,
                                       const std::string& json) {
  const auto bench = described::load_interface<lab::zero_copy::Bench>("lab.Bench");
  const auto* const target = bench.find(method);
  REQUIRE(target != nullptr);
  const described::params params(*target, json);
  REQUIRE(params.outcome);
  return reflection::dynamic_client(caller).start(*target, params.builder.asReader()).result().wait();
}

std::string observed_criticality(const response<capnp::AnyPointer>& reply) {
  REQUIRE(reply);
  return reply->getAs<lab::zero_copy::Bench::MinorResults>().getFacts().getCriticality().cStr();
}

class clerk_service final : public desk::ClerkService {
 public:
  explicit clerk_service(std::string name) : name_(std::move(name)) {}
  task<std::string> serve(context&, std::string) override { co_return name_; }

 private:
  std::string name_;
};

/// A service that streams one item (a parcel) for each letter of the alphabet.
class post_service final : public desk::PostService {
 public:
  task<> parcels(context& ctx, std::string after, sink<desk::Crate> parcels) override {
    for (char label = after.empty() ? 'a' : static_cast<char>(after[0] + 1); label <= 'z'; ++label) {
      const desk::Crate parcel{.label = std::string(1, label)};
      co_await parcels.send(parcel);
      co_await ctx.sleep(3ms);
    }
  }
};

}  // namespace

TEST_CASE("a dynamic stream resumes on another replica after a connection is lost") {
  node first(lab::options_of("one"));
  node second(lab::options_of("two", {lab::address_of(first)}));
  for (auto* server : {&first, &second}) server->host<post_service>({});
  node caller(lab::options_of("caller", {lab::address_of(first)}));
  REQUIRE(eventually([&] { return lab::known_replica_count(caller, "test.Post") == 2; }));
  const auto interface = described::load_interface<desk::zero_copy::Post>("test.Post");
  const auto& parcels = *interface.find("parcels");
  const described::params params(parcels, "{}");
  auto stream =
      reflection::dynamic_client(caller).start_stream(parcels, params.builder.asReader()).result().wait();
  REQUIRE(stream);
  std::string labels;
  while (const auto parcel = stream.next().wait()) {
    labels += parcel->getAs<desk::zero_copy::Crate>().getLabel().cStr();
    if (labels.size() == 5) lab::cut_connections_to(first.address());
    if (labels.size() == 10) lab::cut_connections_to(second.address());
    if (labels.size() == 15) lab::cut_connections_to(first.address());
  }
  CHECK(labels == "abcdefghijklmnopqrstuvwxyz");
}

TEST_CASE("a dynamic call returns the results of the method") {
  node server(lab::options_of("server"));
  lab::host_bench(server, std::make_shared<lab::bench_state>());
  node caller(lab::options_of("caller", {lab::address_of(server)}));
  REQUIRE(eventually([&] { return lab::known_replica_count(caller, "lab.Bench") == 1; }));
  const auto reply = call_bench(caller, "echo", R"({"text": "mirror"})");
  REQUIRE(reply);
  CHECK(reply->getAs<lab::zero_copy::Bench::EchoResults>().getText() == "mirror");
}

TEST_CASE("a dynamic call has the criticality that its method declares") {
  node server(lab::options_of("server"));
  lab::host_bench(server, std::make_shared<lab::bench_state>());
  server.host<lab::aide>({}, server.name());
  CHECK(observed_criticality(call_bench(server, "minor", R"({"how": "ask"})")) == "sheddable");
  CHECK(observed_criticality(call_bench(server, "major", R"({"how": "ask"})")) == "critical");
}

TEST_CASE("a slow dynamic call is hedged if its method allows hedging") {
  const auto handler_state = std::make_shared<lab::bench_state>();
  node first(lab::options_of("one"));
  node second(lab::options_of("two", {lab::address_of(first)}));
  auto caller_options = lab::options_of("caller", {lab::address_of(first)});
  // Rules out hedging on a stalled replica, so that only the method's hedge annotation can cause a second
  // attempt.
  tune(caller_options).routing.min_stall_hedge_delay = 30s;
  // On a slow machine, 5% of the warm-up calls are hedged, which would use up the default budget.
  tune(caller_options).routing.retry_tuning.hedge_budget_ratio = .1;
  node caller(caller_options);
  lab::host_bench(first, handler_state);
  lab::host_bench(second, handler_state);
  REQUIRE(eventually([&] { return lab::known_replica_count(caller, "lab.Bench") == 2; }));
  REQUIRE(caller.set_policy("lab.Bench", balancing::policy_kind::round_robin));
  const auto make_calls = [&](int count, const char* slow_node) {
    {
      const std::lock_guard lock(handler_state->mutex);
      handler_state->slow_node = slow_node;
    }
    for (int i = 0; i < count; ++i) REQUIRE(call_bench(caller, "swift", "{}"));
  };
  const auto gets_past_slow_node = [&] {
    make_calls(300, "");
    handler_state->release = false;
    handler_state->cancelled = 0;
    const auto calls = std::async(std::launch::async, make_calls, 2, "two");
    const bool are_done = calls.wait_for(1s) == std::future_status::ready;
    handler_state->release = !are_done;
    return are_done;
  };
  // A burst of load on the machine can use up even that budget, so try again if necessary.
  CHECK(eventually(gets_past_slow_node, 60s));
  CHECK(eventually([&] { return handler_state->cancelled > 0; }));
}

TEST_CASE("dynamic calls and stub calls with the same affinity key reach the same replica") {
  node first(lab::options_of("one"));
  node second(lab::options_of("two", {lab::address_of(first)}));
  node third(lab::options_of("three", {lab::address_of(first)}));
  for (auto* const server : {&first, &second, &third}) server->host<clerk_service>({}, server->name());
  node caller(lab::options_of("caller", {lab::address_of(first)}));
  REQUIRE(eventually([&] { return lab::known_replica_count(caller, "test.Clerk") == 3; }));
  const auto view = described::load_interface<desk::zero_copy::Clerk>("test.Clerk");
  const auto& serve = *view.find("serve");
  const auto stub = caller.client<desk::Clerk>();
  std::set<std::string> replica_names;
  for (int i = 0; i < 12; ++i) {
    const auto customer = "customer " + std::to_string(i);
    const auto stub_reply = stub.serve(customer).result().wait();
    REQUIRE(stub_reply);
    const described::params params(serve, R"({"customer": ")" + customer + R"("})");
    const auto dynamic_reply =
        reflection::dynamic_client(caller).start(serve, params.builder.asReader()).result().wait();
    REQUIRE(dynamic_reply);
    CHECK(dynamic_reply->getAs<desk::zero_copy::Clerk::ServeResults>().getBy() == stub_reply->c_str());
    replica_names.insert(*stub_reply);
  }
  CHECK(replica_names.size() > 1);
}
