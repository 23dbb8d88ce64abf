// Tests for a port's connection table, its clients' accounts and its eviction pools, in virtual time.
#include <chrono>
#include <coroutine>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "http/port/client_limits.hpp"
#include "http/port/connection_table.hpp"
#include "http/port/eviction_pool.hpp"
#include "node/config/gateway_options.hpp"
#include "runtime/run_queue.hpp"

using namespace troupe;
using namespace troupe::http;
using namespace std::chrono_literals;

namespace {

constexpr std::size_t mebibyte = 1u << 20;

client_address address_of_host(int number) {
  return client_address_of(parse_endpoint("10.0.0." + std::to_string(number) + ":1").value());
}

struct connection_table_fixture {
  connection_table::admission connect(int host) {
    now += 1ms;
    return table.add(address_of_host(host), now);
  }
  connection_id connect_busy(int host) {
    const auto id = connect(host).accepted.value_or(0);
    table.record_use(id, true, now);
    return id;
  }

  connection_table table{4};
  time_point now{};
};

struct accounts_fixture {
  static gateway::options small_options() { return {{.max_calls = 80}}; }
  /// Admits requests until the account is full, and returns their number.
  std::size_t fill(const account_ptr& account) {
    const auto before = held.size();
    while (account->calls.requests->has_room(1)) held.emplace_back(account->calls.requests, 1);
    return held.size() - before;
  }
  account_ptr user(const std::string& name, int host = 1) {
    return limits.account_of("user:" + name, address_of_host(host));
  }

  runtime::budget_ptr memory = std::make_shared<runtime::budget>(64 * mebibyte);
  client_limits limits{small_options(), memory, 4, 1000};
  std::vector<permit> held;
};

task<> occupy_pool_thread(account_ptr account, int& running_jobs) {
  const auto granted = co_await account->pool_jobs.acquire();
  ++running_jobs;
  co_await std::suspend_always();
}

}  // namespace

TEST_CASE("IPv6 clients are grouped by their /64 prefix") {
  const auto address = [](const char* text) { return client_address_of(parse_endpoint(text).value()); };
  CHECK(address("[2001:db8::1]:1") == address("[2001:db8::2]:2"));
  CHECK(address("[2001:db8::1]:1") != address("[2001:db8:0:1::1]:1"));
  CHECK(address("10.0.0.1:1") != address("10.0.0.2:1"));
}

TEST_CASE_FIXTURE(connection_table_fixture,
                  "one address may use every connection and nothing is evicted below the limit") {
  for (int i = 0; i < 4; ++i) {
    now += 1h;
    const auto outcome = connect(1);
    CHECK(outcome.accepted);
    CHECK(!outcome.evicted);
  }
  table.remove(1);
  CHECK(!connect(1).evicted);
}

TEST_CASE_FIXTURE(connection_table_fixture,
                  "busy connections are evicted only until the clients have equal shares") {
  for (int i = 0; i < 4; ++i) connect_busy(1);
  CHECK(!connect(1).accepted);
  CHECK(connect_busy(2) != 0);
  CHECK(connect_busy(2) != 0);
  CHECK(!connect(2).accepted);
  CHECK(!connect(1).accepted);
  CHECK(connect(3).accepted);
}

TEST_CASE_FIXTURE(connection_table_fixture,
                  "a flood of connections evicts only connections from the same address") {
  const auto other = connect(2).accepted;
  for (int i = 0; i < 100; ++i) CHECK(connect(1).evicted != other);
}

TEST_CASE_FIXTURE(
    connection_table_fixture,
    "connections that never sent a request are evicted first and then idle ones before busy ones") {
  connect_busy(1);
  const auto idle = connect_busy(1);
  table.record_use(idle, false, now);
  connect_busy(1);
  const auto unused = connect(2).accepted.value_or(0);
  CHECK(table.unused_connections(now).empty());
  now += 1s;
  CHECK(table.unused_connections(now) == std::vector{unused});
  CHECK(connect(3).evicted == unused);
  CHECK(connect(3).evicted == idle);
}

TEST_CASE_FIXTURE(accounts_fixture,
                  "a principal may use 90% of the calls that others leave, from any address") {
  CHECK(fill(user("eve")) == 72);
  CHECK(fill(user("eve", 2)) == 0);
  CHECK(fill(user("ann")) == 8);
  CHECK(user("eve")->streams.requests->has_room(1));
  held.clear();
  CHECK(fill(user("eve")) == 72);
}

TEST_CASE_FIXTURE(accounts_fixture, "the clients of an open gateway have the full limits, by address") {
  CHECK(fill(limits.account_of("anonymous", address_of_host(1))) == 72);
  CHECK(fill(limits.account_of("anonymous", address_of_host(2))) == 8);
}

TEST_CASE_FIXTURE(accounts_fixture,
                  "anonymous clients together count as one if the gateway also has principals") {
  auto config = small_options();
  config.tokens = "file";
  config.allow_anonymous = true;
  client_limits mixed(config, memory, 4, 1000);
  for (int host = 1; host < 100; ++host) fill(mixed.account_of("anonymous", address_of_host(host)));
  CHECK(held.size() == 72);
  CHECK(mixed.account_of("user:ann", address_of_host(1))->calls.requests->has_room(1));
}

TEST_CASE_FIXTURE(accounts_fixture, "unauthenticated requests share small limits") {
  std::size_t calls = 0, bytes = 0;
  for (int host = 1; host < 100; ++host) {
    const auto stranger = limits.unauthenticated_account(address_of_host(host));
    calls += fill(stranger);
    bytes += held.emplace_back(stranger->memory, stranger->memory->limit()).size();
  }
  CHECK(calls == 10);
  CHECK(bytes <= 16 * mebibyte);
  CHECK(fill(user("ann")) == 72);
  CHECK(user("ann")->memory->has_room(12 * mebibyte));
}

TEST_CASE_FIXTURE(accounts_fixture, "unused accounts are removed, and those in use are kept") {
  const auto busy = user("ann");
  std::vector<std::weak_ptr<client_account>> unused;
  for (int i = 0; i < 10'000; ++i) unused.emplace_back(user(std::to_string(i)));
  std::erase_if(unused, [](const auto& account) { return account.expired(); });
  CHECK(unused.size() < 2000);
  CHECK(user("ann") == busy);
}

TEST_CASE_FIXTURE(accounts_fixture, "a principal's jobs take at most half of the worker pool") {
  const auto queue = std::make_shared<runtime::run_queue>();
  const runtime::run_queue::scope scope(queue);
  int greedy_jobs = 0, modest_jobs = 0, unauthenticated_jobs = 0;
  std::vector<task<>> jobs;
  for (int host = 1; host <= 10; ++host) {
    jobs.push_back(occupy_pool_thread(user("eve", host), greedy_jobs));
    jobs.push_back(
        occupy_pool_thread(limits.unauthenticated_account(address_of_host(host)), unauthenticated_jobs));
  }
  jobs.push_back(occupy_pool_thread(user("ann"), modest_jobs));
  for (auto& job : jobs) job.start();
  CHECK(greedy_jobs == 2);
  CHECK(unauthenticated_jobs == 1);
  CHECK(modest_jobs == 1);
}

TEST_CASE_FIXTURE(accounts_fixture,
                  "a full share of memory rejects only large messages of the same principal") {
  permit full(user("eve")->memory), further(user("eve")->memory), other(user("ann")->memory);
  CHECK(reserve(full, 16 * mebibyte, response_dropped));
  CHECK_FALSE(reserve(further, mebibyte, response_dropped));
  CHECK(reserve(further, max_small_message_bytes, response_dropped));
  CHECK(reserve(other, 8 * mebibyte, response_dropped));
  full.resize(0);
  CHECK(reserve(further, mebibyte, response_dropped));
}

TEST_CASE("a full eviction pool evicts the large and old members, and nothing else") {
  const auto memory = std::make_shared<runtime::budget>(8 * mebibyte);
  int alarms = 0;
  eviction_pool pool(memory, SIZE_MAX, 1, [&] { ++alarms; });
  std::map<std::string, eviction_pool::member> members;
  const auto add = [&](const std::string& name, std::size_t bytes) {
    members.try_emplace(name, pool, client_address(), [&members, name] { members.erase(name); })
        .first->second.resize(bytes);
  };
  add("small", 1024);
  add("progressing", 4 * mebibyte);
  add("stalled", 3 * mebibyte);
  CHECK((alarms == 0 && pool.evict() == 0));
  members.at("progressing").resize(3 * mebibyte);
  add("new", 3 * mebibyte);
  CHECK((alarms == 1 && !pool.would_overflow(mebibyte) && pool.would_overflow(4 * mebibyte)));
  CHECK((pool.evict() == 1 && !members.contains("stalled")));
  CHECK(pool.evict() == 0);
  members.clear();
  CHECK(memory->used() == 0);
}

TEST_CASE("a flood of small requests does not evict an older and larger member of another address") {
  eviction_pool pool(std::make_shared<runtime::budget>(mebibyte), SIZE_MAX, 1, [] {});
  std::map<int, eviction_pool::member> members;
  for (int id = 0; id < 400; ++id) {
    const auto added = members.try_emplace(id, pool, address_of_host(id == 0 ? 1 : 2),
                                           [&members, id] { members.erase(id); });
    added.first->second.resize(id == 0 ? 16384 : 8192);
    pool.evict();
  }
  CHECK((members.contains(0) && members.size() < 200));
}

TEST_CASE_FIXTURE(accounts_fixture, "streams leave memory for calls, whichever client opens them first") {
  const auto stranger = limits.unauthenticated_account(address_of_host(1));
  for (const auto& account : {stranger, user("eve"), user("ann")})
    held.emplace_back(account->streams.memory, account->streams.memory->limit());
  CHECK(stranger->calls.memory->has_room(10 * call_overhead));
  CHECK(user("ann")->calls.memory->has_room(100 * call_overhead));
}
