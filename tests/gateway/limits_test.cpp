// Tests for the gateway's connection table, memory budget and limit on calls in flight, in virtual time.
#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "gateway/call_limits.hpp"
#include "gateway/connection_table.hpp"
#include "gateway/memory_budget.hpp"
#include "gateway/stream_memory.hpp"

using namespace troupe;
using namespace troupe::gateway;
using namespace std::chrono_literals;

namespace {

constexpr std::size_t mebibyte = 1u << 20;

client_address address_of_host(int number) {
  return client_address_of(parse_endpoint("10.0.0." + std::to_string(number) + ":1").value());
}

struct connection_table_fixture {
  connection_table::admission connect(int host, route_set port = route_set::calls) {
    now += 1ms;
    return table.add({address_of_host(host), port}, now);
  }
  connection_id connect_busy(int host) {
    const auto id = connect(host).accepted.value_or(0);
    table.begin_request(id);
    return id;
  }

  connection_table table{4};
  time_point now{};
};

struct memory_budget_fixture {
  std::unique_ptr<reservation> reserve(int host, std::size_t bytes = 0) const {
    auto memory = std::make_unique<reservation>(budget, address_of_host(host));
    REQUIRE(memory->try_resize(bytes));
    return memory;
  }

  std::shared_ptr<memory_budget> budget = std::make_shared<memory_budget>(16 * mebibyte, 48 * mebibyte);
};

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
  CHECK(connect(1, route_set::monitoring).accepted);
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
  table.end_request(idle, now);
  connect_busy(1);
  const auto unused = connect(2).accepted.value_or(0);
  CHECK(table.unused_connections(now).empty());
  now += 1s;
  CHECK(table.unused_connections(now) == std::vector{unused});
  CHECK(connect(3).evicted == unused);
  CHECK(connect(3).evicted == idle);
}

TEST_CASE_FIXTURE(memory_budget_fixture,
                  "a full budget rejects only large reservations of the same address") {
  const auto full_budget = reserve(1, 16 * mebibyte);
  CHECK(!reserve(1)->try_resize(mebibyte));
  CHECK(reserve(1)->try_resize(memory_budget::small_bytes));
  CHECK(reserve(2)->try_resize(16 * mebibyte));
  const auto second = reserve(2, 16 * mebibyte), third = reserve(3, 16 * mebibyte);
  CHECK(!reserve(4)->try_resize(mebibyte));
  CHECK(full_budget->try_resize(15 * mebibyte));
  CHECK(reserve(4)->try_resize(mebibyte));
}

TEST_CASE_FIXTURE(memory_budget_fixture,
                  "a single message may exceed the memory budget but a second one may not") {
  const auto modest = reserve(1, mebibyte);
  const auto huge = reserve(1, 100 * mebibyte);
  CHECK(!reserve(1)->try_resize(100 * mebibyte));
}

TEST_CASE_FIXTURE(memory_budget_fixture,
                  "waiting reservations are granted in order and do not delay other addresses") {
  std::string granted;
  {
    auto holder = reserve(1, 7 * mebibyte);
    auto first = reserve(1), cancelled = reserve(1), second = reserve(1), other = reserve(2),
         small = reserve(1);
    first->resize_when_available(4 * mebibyte, [&] { granted += "first "; });
    cancelled->resize_when_available(mebibyte, [&] { granted += "cancelled "; });
    second->resize_when_available(mebibyte, [&] { granted += "second "; });
    other->resize_when_available(4 * mebibyte, [&] { granted += "other "; });
    small->resize_when_available(100, [&] { granted += "small "; });
    cancelled = nullptr;
    CHECK(granted == "other small ");
    // Reservations made with `resize_when_available` may fill only half of the client's 16 MiB limit, but
    // `try_resize` may use all of it.
    CHECK(reserve(1)->try_resize(8 * mebibyte));
    holder = nullptr;
    CHECK(granted == "other small first second ");
    CHECK(budget->used() == 9 * mebibyte);
  }
  CHECK(budget->used() == 0);
}

TEST_CASE_FIXTURE(memory_budget_fixture,
                  "stream items are charged on arrival and only large ones are rejected") {
  auto stream = std::make_shared<stream_memory>(reserve(1), false);
  const auto admit = stream->admission();
  CHECK(admit(8 * mebibyte));
  CHECK(budget->used() >= 8 * mebibyte);
  stream->release_item(8 * mebibyte);
  CHECK(budget->used() == 0);
  const auto full_budget = reserve(1, 16 * mebibyte);
  CHECK(!admit(mebibyte));
  for (int i = 0; i < 100; ++i) CHECK(admit(1000));
  CHECK(stream->try_resize_output(2000));
  stream = nullptr;
  CHECK(budget->used() == 16 * mebibyte);
  CHECK(!admit(1000));
}

TEST_CASE("one address may use at most 90% of the limit on calls in flight") {
  gateway::options config;
  config.max_calls = 20;
  call_limits limits(config);
  std::vector<permit> in_flight;
  const auto fill = [&](int host) {
    while (auto admitted = limits.admit_call(address_of_host(host)))
      in_flight.push_back(*std::move(admitted));
    return in_flight.size();
  };
  CHECK(fill(1) == 18);
  CHECK(fill(2) == 20);
  CHECK(limits.admit_stream(address_of_host(1)));
  in_flight.clear();
  CHECK(limits.is_idle());
  CHECK(fill(1) == 18);
}
