// Tests of `supervisor` with real actors: starting services, reporting startup errors, and restarting crashed
// services with backoff. Restarts are triggered by passing explicit times.
#include "server/supervisor.hpp"

#include <future>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <type_traits>
#include <utility>
#include <vector>

#include <caf/behavior.hpp>
#include <doctest/doctest.h>

#include "core/net/loop_fixture.hpp"
#include "core/runtime/node_context_fixture.hpp"
#include "runtime/clock.hpp"

namespace {

using namespace troupe;
using namespace troupe::server;
using phase = admission::service_phase;

constexpr auto echo_name = "test.Echo";

/// The actor that owns the supervisor.
class host_actor final : public runtime::pinned_actor {
 public:
  explicit host_actor(const runtime::node_context& shared)
      : services(shared, shared.engine.loop(), {.on_instance_exited = [this] { ++exit_count; }}) {}

  supervisor services;
  int exit_count = 0;

 private:
  caf::behavior make_behavior(caf::event_based_actor& self) override { return services.make_behavior(self); }
};

struct idle_handler final : request_handler {
  time_point start(request_ptr) override { return runtime::now(); }
  void reap(time_point, time_point) override {}
  void caught() override { throw; }
};

class supervisor_fixture {
 public:
  /// Runs `function` on the loop of the actor that owns the supervisor, and returns its result.
  template <class Function>
  auto run_on_host(Function function) {
    return io.on_loop(function);
  }
  ~supervisor_fixture() {
    run_on_host([&] { services().stop(); });
    CHECK(eventually([&] { return services().have_all_exited(); }));
    run_on_host([&] { services().remove_all(); });
    host.request_exit();
    host.wait_for_exit();
  }

  template <class Condition>
  bool eventually(Condition condition) {
    return io.eventually(condition);
  }
  supervisor& services() { return host.services; }

  service_spec spec(placement runs_on = placement::pool) {
    return {.name = echo_name, .config = {.runs_on = runs_on}, .make_handler = [this](std::size_t) {
              constructor_threads.push_back(std::this_thread::get_id());
              if (constructor_throws) throw std::runtime_error("no disk");
              return std::make_unique<idle_handler>();
            }};
  }
  /// Adds `service` to the supervisor, waits for its first start, and returns whether that start succeeded.
  result<void> start(service_spec service) {
    std::optional<result<void>> start_result;
    run_on_host([&] {
      services().host(std::make_shared<hosted_service>(std::move(service)),
                      [&start_result](result<void> status) { start_result = std::move(status); });
    });
    REQUIRE(eventually([&] { return start_result.has_value(); }));
    return *start_result;
  }
  phase current_phase() {
    return run_on_host([&] { return find_service(services().services(), echo_name)->admission.phase; });
  }
  /// Crashes the service by throwing from its actor. Returns a lower and an upper bound for the time of the
  /// crash.
  std::pair<time_point, time_point> crash() {
    const auto before = runtime::now();
    const int previous_exits = run_on_host([&] { return host.exit_count; });
    run_on_host([&] {
      find_service(services().services(), echo_name)->instances[0].queue->post([] {
        throw std::runtime_error("a bug");
      });
    });
    REQUIRE(eventually([&] { return host.exit_count == previous_exits + 1; }));
    return {before, runtime::now()};
  }
  void restart_due(time_point time) {
    run_on_host([&] { services().restart_due(time); });
  }
  time_point next_restart() {
    return run_on_host([&] { return services().next_restart(); });
  }
  std::vector<service_report> reports() {
    return run_on_host([&] {
      std::vector<service_report> collected;
      services().collect_stats(collected, runtime::now());
      return collected;
    });
  }
  /// Posts a task to the service's queue, and returns true if the service runs it before a timeout.
  bool is_running() {
    auto ran = std::make_shared<std::promise<void>>();
    run_on_host([&] {
      find_service(services().services(), echo_name)->instances[0].queue->post([ran] { ran->set_value(); });
    });
    return ran->get_future().wait_for(net::wait_timeout) == std::future_status::ready;
  }

  net::loop_fixture io;
  runtime::node_context shared = troupe::test::make_node_context(io.engine(), "pay-2");
  bool constructor_throws = false;
  std::vector<std::thread::id> constructor_threads;  // The thread on which each start ran the constructor.

  std::shared_ptr<host_actor> handle = io.engine().spawn<host_actor>(io.loop(), shared);
  host_actor& host = *handle;
};

}  // namespace

TEST_CASE("a service starts on the thread that its placement selects") {
  supervisor_fixture fixture;
  for (const auto runs_on : {placement::pool, placement::event_loop, placement::thread}) {
    auto service = fixture.spec(runs_on);
    service.name = to_string(runs_on);
    CHECK(fixture.start(std::move(service)));
  }
  const auto reports = fixture.reports();
  REQUIRE(reports.size() == 3);
  for (const auto& report : reports) {
    CHECK(report.name == to_string(report.runs_on));
    CHECK(report.restarts == 0);
  }
  const auto loop_thread = fixture.io.on_loop([] { return std::this_thread::get_id(); });
  REQUIRE(fixture.constructor_threads.size() == 3);
  CHECK(fixture.constructor_threads[0] != loop_thread);
  CHECK(fixture.constructor_threads[1] == loop_thread);
  CHECK(fixture.constructor_threads[2] != loop_thread);
  CHECK(fixture.constructor_threads[2] != fixture.constructor_threads[0]);
  CHECK(fixture.next_restart() == never);
}

TEST_CASE("a second service with the same name is rejected and the first keeps running") {
  supervisor_fixture fixture;
  REQUIRE(fixture.start(fixture.spec()));
  const auto duplicate = fixture.start(fixture.spec());
  REQUIRE_FALSE(duplicate);
  CHECK(duplicate.error().code == code::already_exists);
  CHECK(duplicate.error().message.find(echo_name) != std::string::npos);
  CHECK(fixture.constructor_threads.size() == 1);
  CHECK(fixture.is_running());
}

TEST_CASE("a service whose constructor throws is removed and its name can be reused") {
  supervisor_fixture fixture;
  fixture.constructor_throws = true;
  for (const auto runs_on : {placement::pool, placement::event_loop, placement::thread}) {
    const auto start_result = fixture.start(fixture.spec(runs_on));
    REQUIRE_FALSE(start_result);
    CHECK(start_result.error().code == code::internal);
    CHECK(start_result.error().message.find("no disk") != std::string::npos);
    CHECK(fixture.reports().empty());
    CHECK(fixture.next_restart() == never);
  }
  fixture.constructor_throws = false;
  CHECK(fixture.start(fixture.spec()));
  CHECK(fixture.current_phase() == phase::serving);
}

TEST_CASE("a crashed service restarts after 100 ms and the delay doubles with each crash") {
  supervisor_fixture fixture;
  REQUIRE(fixture.start(fixture.spec()));
  for (const auto delay : {100ms, 200ms, 400ms}) {
    CAPTURE(delay.count());
    const auto [before, after] = fixture.crash();
    CHECK(fixture.current_phase() == phase::down);
    const auto due = fixture.next_restart();
    CHECK(due >= before + delay);
    CHECK(due <= after + delay);
    fixture.restart_due(due - 1ns);
    CHECK(fixture.current_phase() == phase::down);
    fixture.restart_due(due);
    CHECK(fixture.current_phase() == phase::serving);
    CHECK(fixture.next_restart() == never);
    REQUIRE(fixture.is_running());
  }
  CHECK(fixture.reports().at(0).restarts == 3);
  CHECK(fixture.constructor_threads.size() == 4);
}

TEST_CASE("each launch of a service gets its own copy of the constructor's arguments") {
  supervisor_fixture fixture;
  auto service = fixture.spec();
  service.make_handler = [uses = 0](std::size_t) mutable {
    ++uses;
    CHECK(uses == 1);
    return std::make_unique<idle_handler>();
  };
  REQUIRE(fixture.start(std::move(service)));
  fixture.crash();
  fixture.restart_due(fixture.next_restart());
  CHECK(fixture.is_running());
}

TEST_CASE("a service with a dedicated thread keeps that thread across restarts") {
  supervisor_fixture fixture;
  REQUIRE(fixture.start(fixture.spec(placement::thread)));
  fixture.crash();
  fixture.restart_due(fixture.next_restart());
  REQUIRE(fixture.is_running());
  REQUIRE(fixture.constructor_threads.size() == 2);
  CHECK(fixture.constructor_threads[0] == fixture.constructor_threads[1]);
}

TEST_CASE("a service whose constructor throws during a restart is restarted again") {
  supervisor_fixture fixture;
  REQUIRE(fixture.start(fixture.spec()));
  fixture.crash();
  fixture.constructor_throws = true;
  fixture.restart_due(fixture.next_restart());
  REQUIRE(fixture.eventually([&] { return fixture.host.exit_count == 2; }));
  CHECK(fixture.current_phase() == phase::down);
  fixture.constructor_throws = false;
  fixture.restart_due(fixture.next_restart());
  CHECK(fixture.is_running());
}

TEST_CASE("a restarted service gets a new queue and the old queue rejects further items") {
  supervisor_fixture fixture;
  REQUIRE(fixture.start(fixture.spec()));
  const auto queue = [&] {
    return fixture.run_on_host(
        [&] { return find_service(fixture.services().services(), echo_name)->instances[0].queue; });
  };
  const auto first = queue();
  fixture.crash();
  runtime::run_queue::item late = std::function<void()>([] {});
  CHECK_FALSE(first->put(late));
  fixture.restart_due(fixture.next_restart());
  CHECK(queue() != first);
}

TEST_CASE("a fault can be injected only into a service that the node hosts") {
  supervisor_fixture fixture;
  REQUIRE(fixture.start(fixture.spec()));
  CHECK(fixture.run_on_host([&] { return fixture.services().set_fault(echo_name, {.fail_percent = 50}); }));
  const auto unknown = fixture.run_on_host([&] { return fixture.services().set_fault("test.Other", {}); });
  REQUIRE_FALSE(unknown);
  CHECK(unknown.error().code == code::not_found);
  CHECK(unknown.error().message == "node pay-2 does not serve test.Other");
}

TEST_CASE("a stopped supervisor stops all services and starts no new ones") {
  supervisor_fixture fixture;
  REQUIRE(fixture.start(fixture.spec()));
  auto other = fixture.spec(placement::thread);
  other.name = "test.Dead";
  REQUIRE(fixture.start(std::move(other)));
  fixture.crash();
  CHECK_FALSE(fixture.run_on_host([&] { return fixture.services().have_all_exited(); }));
  fixture.run_on_host([&] { fixture.services().stop(); });
  CHECK(fixture.next_restart() == never);
  REQUIRE(fixture.eventually([&] { return fixture.services().have_all_exited(); }));
  fixture.restart_due(never - 1ns);
  CHECK(fixture.run_on_host([&] { return fixture.services().have_all_exited(); }));
  CHECK(fixture.current_phase() == phase::down);
  const auto late = fixture.start(fixture.spec());
  REQUIRE_FALSE(late);
  CHECK(late.error().code == code::unavailable);
}

TEST_CASE("the start of a service fails with unavailable if the node stops first") {
  supervisor_fixture fixture;
  std::promise<void> release;
  const auto released = release.get_future().share();
  std::optional<result<void>> start_result;
  fixture.run_on_host([&] {
    auto slow = fixture.spec();
    slow.make_handler = [released](std::size_t) {
      released.wait();
      throw std::runtime_error("it took too long");
      return std::unique_ptr<request_handler>();
    };
    fixture.services().host(std::make_shared<hosted_service>(std::move(slow)),
                            [&start_result](result<void> status) { start_result = std::move(status); });
    fixture.services().stop();
  });
  CHECK_FALSE(start_result);
  release.set_value();
  REQUIRE(fixture.eventually([&] { return start_result.has_value(); }));
  REQUIRE_FALSE(*start_result);
  CHECK(start_result->error().code == code::unavailable);
}
