// Tests of how inbound connections are assigned to event loops and counted across them.
#include "server/connection_registry.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using troupe::server::connection_registry;

TEST_CASE("a new connection goes to the event loop with the fewest connections") {
  connection_registry registry({}, 1u << 20, 3, {std::make_shared<troupe::runtime::budget>(1u << 30)});
  const auto source = *parse_endpoint("192.0.2.1:7000");
  std::array<std::vector<server::connection_id>, 3> by_loop;
  for (int i = 0; i < 6; ++i) {
    const auto id = registry.add(source)->id;
    by_loop[registry.loop_of(id)].push_back(id);
  }
  for (const auto& ids : by_loop) CHECK(ids.size() == 2);
  for (const auto id : by_loop[2]) registry.remove(id, "", source);
  for (int i = 0; i < 2; ++i) CHECK(registry.loop_of(registry.add(source)->id) == 2);

  registry.set_blocked(1, true);
  for (int i = 0; i < 6; ++i) CHECK(registry.loop_of(registry.add(source)->id) != 1);
}

TEST_CASE("the calls of clients that each subscribe first are spread over all event loops") {
  connection_registry registry({}, 1u << 20, 2, {std::make_shared<troupe::runtime::budget>(1u << 30)});
  const auto source = *parse_endpoint("192.0.2.1:7000");
  std::array<int, 2> calling{};
  for (int client = 0; client < 20; ++client) {
    const auto subscription = registry.add(source)->id;
    registry.exclude_from_load(subscription);
    ++calling[registry.loop_of(registry.add(source)->id)];
    if (client % 2 == 0) registry.remove(subscription, "", source);
  }
  CHECK(calling == std::array{10, 10});
}

TEST_CASE("the limits on connections and handshakes apply to all event loops together") {
  server::options options;
  options.max_connections = 3;
  options.max_pending_handshakes = 2;
  connection_registry registry(options, 1u << 20, 4, {std::make_shared<troupe::runtime::budget>(1u << 30)});
  const auto add = [&] { return *registry.add(*parse_endpoint("192.0.2.1:7000")); };
  const auto first = add(), second = add(), third = add(), fourth = add();
  CHECK_FALSE(second.evicted);
  CHECK(third.evicted == first.id);
  CHECK(fourth.evicted == second.id);  // The other loop has not closed the first connection yet.
  CHECK_FALSE(third.is_over_limit);
  CHECK(fourth.is_over_limit);
}
