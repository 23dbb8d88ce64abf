// The code and the claims of framework/docs/guides/databases.md, against PostgreSQL, Redis and an HTTP
// server.
#include <csignal>
#include <cstdint>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/troupe.hpp>

#include "components/virtual_actors/storage/postgres_fixture.hpp"
#include "databases.troupe.hpp"
#include "guides/databases/connections.hpp"
#include "local_cluster/free_ports.hpp"
#include "local_cluster/process.hpp"
#include "support/scratch_directory.hpp"
#include "support/skip.hpp"

namespace guides::databases {
namespace {

using namespace std::chrono_literals;
namespace local = troupe::local;

void rename_user(postgres& db, std::uint64_t id, const std::string& name) {
  query(db, "BEGIN");
  query(db, "UPDATE users SET name = $2 WHERE id = $1", id, name);
  query(db, "INSERT INTO used_names VALUES ($1)", name);
  query(db, "COMMIT");
}

class user_service final : public UsersService {
 public:
  explicit user_service(const troupe::connection_pool<postgres>& database) : database_(database) {}

  troupe::task<std::string> name(troupe::context& ctx, std::uint64_t id) override {
    const auto names = co_await database_.run(ctx, query, "SELECT name FROM users WHERE id = $1", id);
    if (names.empty()) throw troupe::application_error(troupe::code::not_found, "no such user");
    co_return names.front();
  }

  troupe::task<> rename(troupe::context& ctx, std::uint64_t id, std::string name) override {
    co_await database_.run(ctx, rename_user, id, name);
  }

 private:
  troupe::connection_pool<postgres> database_;
};

class page_service final : public PagesService {
 public:
  troupe::task<std::string> fetch(troupe::context& ctx, std::string url) override {
    const std::vector<std::string> headers{"Accept: */*"};
    const auto response = co_await web_.run(ctx, &http_client::send, "GET", url, headers, "");
    if (response.status != 200) throw std::runtime_error("HTTP status " + std::to_string(response.status));
    co_return response.body;
  }

 private:
  troupe::connection_pool<http_client> web_{{.name = "web"}};
};

class visit_service final : public VisitsService {
 public:
  explicit visit_service(int port) : cache_({.name = "cache"}, "127.0.0.1", port) {}

  troupe::task<std::int64_t> count(troupe::context& ctx, std::string page) override {
    co_return co_await cache_.run(ctx, &redis::increment, "visits:" + page);
  }

 private:
  troupe::connection_pool<redis> cache_;
};

bool eventually(auto condition) {
  for (const auto deadline = troupe::steady_now() + 20s; troupe::steady_now() < deadline;) {
    if (condition()) return true;
    std::this_thread::sleep_for(20ms);
  }
  return false;
}

troupe::code code_of(auto&& call) {
  const auto reply = std::forward<decltype(call)>(call).result().wait();
  return reply ? troupe::code::ok : reply.error().code;
}

struct server_fixture {
  ~server_fixture() { kill_server(); }

  void start_server(const char* program, std::vector<std::string> arguments) {
    process = *local::start_process({.program = *local::find_program(program),
                                     .arguments = std::move(arguments),
                                     .log = directory.path() / "log",
                                     .working_directory = directory.path(),
                                     .lifetime = local::lifetime::bound});
  }
  void kill_server() const {
    if (!process) return;
    local::send_signal(*process, SIGKILL);
    CHECK(eventually([&] { return local::inspect_process(*process).state == local::process_state::exited; }));
  }
  bool becomes_idle(const char* pool) const {
    return eventually([&] { return node.metrics().value("troupe_pool_connections_in_use", {pool}) == 0; });
  }

  scratch_directory directory;
  int port = local::find_free_ports(1).value().front();
  std::optional<local::process_id> process;
  troupe::node node{troupe::node_options{.log = {.level = "off"}}};
};

TEST_CASE_FIXTURE(server_fixture, "databases: PostgreSQL") {
  SKIP_UNLESS(troupe::test::postgres_fixture::is_available(), "PostgreSQL");
  const troupe::test::postgres_fixture server;
  server.execute("CREATE TABLE users AS SELECT 7 AS id, 'Ann' AS name");
  server.execute("CREATE TABLE used_names (name text UNIQUE); INSERT INTO used_names VALUES ('Ann')");
  const auto uri = server.uri() + "&connect_timeout=5&tcp_user_timeout=10000";
  const troupe::connection_pool<postgres> database({.name = "users", .size = 8}, uri);
  node.host<user_service>({.instances = 2}, database);
  const auto users = node.client<Users>();
  users.rename(7, "Bea").wait();
  CHECK(code_of(users.name(8)) == troupe::code::not_found);

  SUBCASE("a failed transaction is rolled back") {
    CHECK(code_of(users.rename(7, "Ann")) == troupe::code::internal);
  }
  SUBCASE("the deadline interrupts a transaction that waits for a lock") {
    postgres rival(uri);
    query(rival, "BEGIN");
    query(rival, "LOCK used_names");
    CHECK(code_of(users.rename(7, "Cy").timeout(500ms)) == troupe::code::deadline_exceeded);
    CHECK(becomes_idle("users"));
  }
  SUBCASE("a restart between two calls fails neither") {
    server.stop();
    server.start();
  }
  SUBCASE("calls are UNAVAILABLE during an outage") {
    server.crash();
    CHECK(code_of(users.name(7)) == troupe::code::unavailable);
    server.start();
  }
  CHECK(users.name(7).wait() == "Bea");
}

TEST_CASE_FIXTURE(server_fixture, "databases: HTTP") {
  SKIP_UNLESS(local::find_program("python3"), "Python");
  curl_global_init(CURL_GLOBAL_DEFAULT);
  directory.write("page", "Hello");
  start_server("python3", {"-m", "http.server", "--bind", "127.0.0.1", std::to_string(port)});
  node.host<page_service>();
  const auto pages = node.client<Pages>();
  const auto url = "http://127.0.0.1:" + std::to_string(port) + "/page";
  REQUIRE(eventually([&] { return code_of(pages.fetch(url)) == troupe::code::ok; }));

  local::send_signal(*process, SIGSTOP);
  CHECK(code_of(pages.fetch(url).timeout(500ms)) == troupe::code::deadline_exceeded);
  CHECK(becomes_idle("web"));
  local::send_signal(*process, SIGCONT);
  CHECK(pages.fetch(url).wait() == "Hello");
}

TEST_CASE_FIXTURE(server_fixture, "databases: Redis") {
  SKIP_UNLESS(local::find_program("redis-server"), "Redis");
  std::signal(SIGPIPE, SIG_IGN);
  node.host<visit_service>({}, port);
  const auto visits = node.client<Visits>();
  for (int round = 0; round < 2; ++round) {
    CHECK(code_of(visits.count("home")) == troupe::code::unavailable);
    start_server("redis-server", {"--bind", "127.0.0.1", "--port", std::to_string(port)});
    REQUIRE(eventually([&] { return code_of(visits.count("home")) == troupe::code::ok; }));

    local::send_signal(*process, SIGSTOP);
    CHECK(code_of(visits.count("other").timeout(500ms)) == troupe::code::deadline_exceeded);
    CHECK(becomes_idle("cache"));
    local::send_signal(*process, SIGCONT);
    CHECK(visits.count("home").wait() == 2);  // not the late reply for "other"
    kill_server();
  }
}

}  // namespace
}  // namespace guides::databases
