// Tests `connection_pool` on real threads, with a fake connection. tests/guides/databases uses real servers.
#include <atomic>
#include <functional>
#include <memory>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include <doctest/doctest.h>

#include <troupe/troupe.hpp>

#include "core/api/node_pair.hpp"
#include "waits.troupe.hpp"

namespace pool_test {
namespace {

using namespace troupe;
using lab::eventually;

static_assert(detail::non_owning<int&> && detail::non_owning<const char*> &&
              detail::non_owning<std::string_view> && detail::non_owning<std::span<int>> &&
              detail::non_owning<std::reference_wrapper<int>>);
static_assert(!detail::non_owning<std::string> && !detail::non_owning<std::shared_ptr<int>>);

struct fake_server {
  std::atomic<int> opened{0}, closed{0}, queries{0}, cancels{0}, restarts{0};
  std::atomic<bool> is_down{false}, blocks_queries{false}, blocks_cancels{false};
};

class fake_connection {
 public:
  explicit fake_connection(std::shared_ptr<fake_server> server) : server_(std::move(server)) {
    if (server_->is_down) throw std::runtime_error("connection refused");
    ++server_->opened;
  }
  fake_connection(const fake_connection&) = delete;
  ~fake_connection() { ++server_->closed; }

  bool is_reusable() const {
    if (in_transaction_) throw std::logic_error("a transaction is open");
    return restarts_ == server_->restarts;
  }
  void cancel() {
    ++server_->cancels;
    eventually([this] { return !server_->blocks_cancels; });
  }
  void begin() { in_transaction_ = true; }
  void query() {
    ++server_->queries;
    std::this_thread::sleep_for(1ms);
    eventually([this] { return !server_->blocks_queries; });
  }

 private:
  std::shared_ptr<fake_server> server_;
  int restarts_ = server_->restarts;
  bool in_transaction_ = false;
};

using fake_pool = connection_pool<fake_connection>;

class runner final : public waits::RunnerService {
 public:
  explicit runner(task_function body) : body_(std::move(body)) {}
  task<> run(context& ctx) override { return body_(ctx); }

 private:
  task_function body_;
};

/// A node with four service instances that share a pool of one connection.
struct pool_fixture {
  ~pool_fixture() { server->blocks_queries = server->blocks_cancels = false; }

  void host(task_function body) { local.host<runner>({.instances = 4}, std::move(body)); }
  void host_query() {
    host([this](context& ctx) { return query(ctx); });
  }
  task<> query(const context& ctx) const { return pool.run(ctx, &fake_connection::query); }
  call_error failure(duration timeout = 30s) const {
    const auto reply = stub.run().timeout(timeout).result().wait();
    REQUIRE_FALSE(reply);
    return reply.error();
  }
  double metric(const std::string& name, auto... labels) const {
    return local.metrics().value("troupe_pool_" + name, {"fake", labels...}).value_or(0);
  }
  double discarded(const char* reason) const { return metric("discarded_connections_total", reason); }

  std::shared_ptr<fake_server> server = std::make_shared<fake_server>();
  fake_pool pool{{.name = "fake", .size = 1, .default_timeout = 1h}, server};
  node local{lab::options_of("local")};
  client<waits::Runner> stub = local.client<waits::Runner>();
};

TEST_CASE("connection pool: misuse throws") {
  const auto server = std::make_shared<fake_server>();
  CHECK_THROWS_WITH(fake_pool({.name = "db", .size = 0}, server),
                    "the size of the connection pool 'db' is 0; it must be at least 1");
  CHECK_THROWS_AS(fake_pool({.name = ""}, server), std::invalid_argument);
  CHECK_THROWS_AS(fake_pool({.name = "db", .default_timeout = 0s}, server), std::invalid_argument);
  CHECK_THROWS_AS(remaining_job_time(), std::logic_error);
}

TEST_CASE_FIXTURE(pool_fixture, "connection pool: instances share a connection that is opened on demand") {
  host_query();
  CHECK(server->opened == 0);
  CHECK(lab::call_concurrently(10, [&](int) { return stub.run(); }) == 10);
  CHECK(server->opened == 1);
  CHECK(metric("jobs_total", "OK") == 10);
  CHECK(metric("wait_duration_seconds") == 10);
  CHECK(metric("run_duration_seconds") == 10);
  CHECK(metric("connections_in_use") == 0);
}

TEST_CASE_FIXTURE(pool_fixture, "connection pool: a job owns its arguments and yields its value") {
  host([this](context& ctx) -> task<> {
    const auto append = [](fake_connection&, std::unique_ptr<std::string> text, std::string_view suffix) {
      *text += suffix;
      return text;
    };
    std::string suffix = "b";
    auto job = pool.run(ctx, append, std::make_unique<std::string>("a"), std::string_view(suffix));
    suffix = "c";
    const auto text = co_await std::move(job);
    CHECK(*text == "ab");
  });
  stub.run().wait();
}

TEST_CASE_FIXTURE(pool_fixture, "connection pool: a job inherits the deadline unless it is uninterruptible") {
  host([this](context& ctx) -> task<> {
    const auto read_time = [](fake_connection&) { return remaining_job_time(); };
    const auto inherited = co_await pool.run(ctx, read_time);
    CHECK((inherited > 1s && inherited <= 30s));
    const auto detached = co_await uninterruptible(pool.run(ctx, read_time));
    CHECK((detached > 59min && detached <= 1h));
  });
  stub.run().wait();
}

TEST_CASE_FIXTURE(pool_fixture, "connection pool: an exception is private and closes the connection") {
  host([this](context& ctx) {
    return pool.run(ctx, [](fake_connection&) { throw std::runtime_error("no such table"); });
  });
  CHECK_FALSE(failure().is_message_public);
  CHECK(server->closed == 1);
  CHECK(discarded("job_failed") == 1);
  CHECK(metric("jobs_total", "INTERNAL") == 1);
}

TEST_CASE_FIXTURE(pool_fixture, "connection pool: a forgotten transaction fails the job") {
  host([this](context& ctx) { return pool.run(ctx, &fake_connection::begin); });
  CHECK(failure().code == code::internal);
  CHECK(server->closed == 1);
}

TEST_CASE_FIXTURE(pool_fixture, "connection pool: it recovers after a restart of the server") {
  host_query();
  stub.run().wait();
  ++server->restarts;
  server->is_down = true;
  const auto outage = failure();
  CHECK(outage.code == code::unavailable);
  CHECK_FALSE(outage.is_message_public);
  server->is_down = false;
  stub.run().wait();
  CHECK(discarded("not_reusable") == 1);
}

TEST_CASE_FIXTURE(pool_fixture, "connection pool: a deadline ends the wait, and the job never runs") {
  host_query();
  server->blocks_queries = true;
  stub.run().then([](auto) {});
  REQUIRE(eventually([&] { return server->queries == 1; }));
  CHECK(failure(300ms).code == code::deadline_exceeded);
  CHECK(eventually([&] { return metric("waiting_jobs") == 0; }));
  server->blocks_queries = false;
  stub.run().wait();
  CHECK(server->queries == 2);
  CHECK(server->cancels == 0);
}

TEST_CASE_FIXTURE(pool_fixture, "connection pool: a slow cancellation cannot reach the next job") {
  host_query();
  server->blocks_queries = server->blocks_cancels = true;
  CHECK(failure(500ms).code == code::deadline_exceeded);
  REQUIRE(eventually([&] { return server->cancels == 1; }));
  server->blocks_queries = false;
  stub.run().then([](auto) {});
  REQUIRE(eventually([&] { return metric("waiting_jobs") == 1; }));
  CHECK(server->closed == 0);
  server->blocks_cancels = false;
  REQUIRE(eventually([&] { return metric("jobs_total", "OK") == 1; }));
  CHECK(server->opened == 2);
  CHECK(discarded("interrupted") == 1);
}

TEST_CASE_FIXTURE(pool_fixture, "connection pool: an abandoned job is cancelled until it ends") {
  server->blocks_queries = true;
  host([this](context& ctx) -> task<> { co_await with_timeout(300ms, query(ctx)); });
  CHECK(failure().code == code::deadline_exceeded);
  CHECK(eventually([&] { return server->cancels >= 2; }));
  CHECK(metric("connections_in_use") == 1);
  CHECK(metric("jobs_total", "CANCELLED") == 1);
}

TEST_CASE_FIXTURE(pool_fixture, "connection pool: the default timeout ends a background job") {
  pool = fake_pool({.name = "fake", .default_timeout = 50ms}, server);
  server->blocks_queries = true;
  host([this](context& ctx) -> task<> {
    co_return ctx.spawn([this](context& background) { return query(background); });
  });
  stub.run().wait();
  CHECK(eventually([&] { return metric("jobs_total", "DEADLINE_EXCEEDED") == 1; }));
}

TEST_CASE_FIXTURE(pool_fixture, "connection pool: overload sheds waiting jobs") {
  host([this](context& ctx) {
    return pool.run(ctx, [](fake_connection&) { std::this_thread::sleep_for(20ms); });
  });
  CHECK(eventually([&] {
    stub.run().timeout(500ms).then([](auto) {});
    return metric("jobs_total", "RESOURCE_EXHAUSTED") > 0;
  }));
}

}  // namespace
}  // namespace pool_test
