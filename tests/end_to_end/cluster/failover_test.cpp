// Failover tests with real processes. One caller sends a steady load of idempotent calls to three replicas.
// No call may fail while a replica is killed, paused, stopped or restarted.
#include <csignal>
#include <load/generator.hpp>
#include <optional>
#include <string>
#include <thread>

#include <doctest/doctest.h>

#include <troupe/admin.troupe.hpp>

#include "end_to_end/cluster/running_example.hpp"
#include "hello.troupe.hpp"
#include "runtime/clock.hpp"

namespace {

using namespace std::chrono_literals;
using troupe::test::example;

constexpr double calls_per_second = 1000;

/// Three replicas of the hello example's greeter service, and a caller that sends them a steady load.
class loaded_greeters {
 public:
  loaded_greeters()
      : hello_("hello", {}, 3),
        load_(troupe::load::steady_rate(calls_per_second),
              [greeter = hello_.node().client<hello::Greeter>()](auto, auto done) {
                greeter.greet("ann").then(done);
              }) {
    std::this_thread::sleep_for(500ms);  // Let the router measure all three replicas.
  }

  example& hello() { return hello_; }

  /// Polls until `condition` is true. The timeout is generous, so that a slow machine does not fail the test.
  template <class Condition>
  bool eventually(Condition condition) {
    for (const auto deadline = troupe::runtime::now() + 20s; troupe::runtime::now() < deadline;) {
      if (condition()) return true;
      std::this_thread::sleep_for(5ms);
    }
    return false;
  }

  /// Returns true if the caller's router may currently pick `node`.
  bool is_eligible(const std::string& node) {
    const auto explanation = hello_.node().explain("hello.Greeter");
    REQUIRE(bool(explanation));
    for (const auto& candidate : explanation->candidates)
      if (candidate.name == node) return candidate.exclusion_reason.empty();
    return false;
  }

  troupe::local::node_status status(const std::string& node) {
    auto found = hello_.cluster().find(node);
    REQUIRE(bool(found));
    return *found;
  }

  void check_no_call_failed() {
    const auto report = load_.finish(10s);
    for (const auto& failure : report.first_errors) FAIL_CHECK(failure.message);
    CHECK(report.all.errors == 0);
    CHECK(report.all.calls > 0);
  }

 private:
  example hello_;
  troupe::load::generator load_;
};

std::optional<troupe::node_id> id_of(troupe::node& observer, const std::string& name) {
  for (const auto& member : observer.members())
    if (member.name == name) return member.id.node;
  return std::nullopt;
}

}  // namespace

TEST_CASE("no idempotent call fails when one of three replicas is killed") {
  loaded_greeters greeters;
  greeters.hello().kill("greeter-2");
  CHECK(greeters.eventually([&] { return !greeters.is_eligible("greeter-2"); }));
  std::this_thread::sleep_for(500ms);
  greeters.check_no_call_failed();
}

TEST_CASE("a paused replica is avoided without failing a call and is picked again after it resumes") {
  loaded_greeters greeters;
  REQUIRE(greeters.hello().cluster().pause("greeter-2"));
  CHECK(greeters.eventually([&] { return !greeters.is_eligible("greeter-2"); }));
  std::this_thread::sleep_for(500ms);
  REQUIRE(greeters.hello().cluster().resume("greeter-2"));
  CHECK(greeters.eventually([&] { return greeters.is_eligible("greeter-2"); }));
  greeters.check_no_call_failed();
}

TEST_CASE("on SIGTERM a replica finishes its in-flight requests and exits with code 0") {
  loaded_greeters greeters;
  const auto id = id_of(greeters.hello().node(), "greeter-2");
  REQUIRE(id.has_value());
  // Delay the responses, so that some requests are in flight when the signal arrives.
  const auto fault_reply = greeters.hello()
                               .node()
                               .client<troupe::admin::Admin>()
                               .fault("hello.Greeter", 100'000, 0, 0)
                               .to_node(*id)
                               .result()
                               .wait();
  REQUIRE_MESSAGE(fault_reply, (fault_reply ? "" : fault_reply.error().explain()));
  REQUIRE(greeters.hello().cluster().kill("greeter-2", SIGTERM));
  CHECK(greeters.eventually(
      [&] { return greeters.status("greeter-2").state == troupe::local::process_state::exited; }));
  CHECK(greeters.status("greeter-2").exit_reason == "exited with code 0");
  greeters.check_no_call_failed();
}

TEST_CASE("no call fails during a rolling restart of all three replicas") {
  loaded_greeters greeters;
  for (const auto* node : {"greeter-1", "greeter-2", "greeter-3"}) {
    CAPTURE(node);
    REQUIRE(greeters.hello().cluster().restart(node));
    REQUIRE(troupe::local::wait_until_ready(greeters.hello().cluster(), {node}, 20s));
    CHECK(greeters.eventually([&] { return greeters.is_eligible(node); }));
  }
  greeters.check_no_call_failed();
}
