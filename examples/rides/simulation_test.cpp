// Tests the whole backend in deterministic simulations. To try more random seeds, set TROUPE_SEEDS.
#include <cstddef>
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include <troupe/testing/virtual_actors.hpp>

#include "backend.hpp"

namespace rides {

using troupe::testing::simulation;

const auto rider = troupe::end_user("ann").add_claim("roles", "rider");

troupe::end_user make_driver(const std::string& name) {
  return troupe::end_user(name).add_claim("roles", "driver");
}

/// Runs `test` against three nodes, once for each of `seeds` random seeds.
void simulate_backend(std::uint64_t seeds, void (*test)(simulation&, const troupe::client<Dispatch>&)) {
  const auto result = troupe::testing::simulate(seeds, [&](simulation& sim) {
    sim.add("backend", 3, [store = store_of(sim)](troupe::node& node) { host_backend(node, store); });
    test(sim, sim.client<Dispatch>());
  });
  CHECK_MESSAGE(result, result);
}

TEST_CASE("rides: a rider's stream survives the crash of any node") {
  simulate_backend(5, [](simulation& sim, const troupe::client<Dispatch>& dispatch) {
    dispatch.book("r1", "berlin", 5).as_user(rider).wait();
    const auto spied = dispatch.watch("r1", Status::none).as_user(troupe::end_user("eve")).result().wait();
    sim.check(!spied && spied.error().code == troupe::code::not_found, "eve cannot watch it");
    auto events = dispatch.watch("r1", Status::none).as_user(rider).wait();
    const auto next_status = [&] {
      const auto event = events.next().wait();
      return event ? event->status : Status::none;
    };
    sim.check(next_status() == Status::booked, "the stream starts with the current status");

    sim.kill(sim.random.below(3));
    for (const auto status : {Status::accepted, Status::finished}) {
      dispatch.advance("r1", status).as_user(make_driver("bob")).wait();
      const auto advanced = sim.now();
      sim.check(next_status() == status, "ann sees the new status");
      if (status == Status::finished) sim.check(sim.now() - advanced < 50ms, "the ride pushes it at once");
    }
    sim.check(next_status() == Status::none, "the stream ends");
  });
}

TEST_CASE("rides: two drivers never get the same ride, despite random faults") {
  simulate_backend(5, [](simulation& sim, const troupe::client<Dispatch>& dispatch) {
    constexpr int ride_count = 10;
    for (int i = 0; i < ride_count; ++i) dispatch.book(std::to_string(i), "paris", 5).as_user(rider).wait();

    sim.start_faults();
    for (int i = 0; i < ride_count; ++i) {
      const auto ride = std::to_string(i);
      int winners = 0;
      sim.run(2, [&](std::size_t number) -> troupe::task<> {
        const auto driver = make_driver("driver-" + std::to_string(number));
        for (;;) {  // until the outcome is known
          co_await troupe::sleep(sim.random.below(2000) * 1ms);
          const auto reply = co_await dispatch.advance(ride, Status::accepted).as_user(driver).result();
          if (reply) ++winners;
          if (reply || reply.error().code == troupe::code::failed_precondition) co_return;
        }
      });
      sim.check(winners == 1, "exactly one driver gets the ride");
    }
  });
}

TEST_CASE("rides: fares rise with demand") {
  simulate_backend(1, [](simulation& sim, const troupe::client<Dispatch>& dispatch) {
    const auto book = [&](const std::string& ride) {
      return dispatch.book(ride, "berlin", 1).as_user(rider).wait();
    };
    for (const auto* ride : {"r1", "r2", "r3", "r3"}) sim.check(book(ride) == 200, "the base fare applies");
    sim.wait(80s);  // the job has run once, and each Pricing replica has reloaded its tariffs
    sim.check(book("r4") == 230, "three bookings add 30 cents, and the retry of r3 adds nothing");
    double booked = 0;
    for (std::size_t i = 0; i < sim.size(); ++i)
      booked += sim[i].metrics().value("rides_booked_total", {"berlin"}).value_or(0);
    sim.check(booked == 4, "the metric counts each ride once");
  });
}

}  // namespace rides
