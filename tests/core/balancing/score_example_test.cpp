// Checks the worked example of the score in framework/docs/guides/load-balancing.md against the code.
#include <array>
#include <cstdio>
#include <fstream>
#include <iterator>
#include <string>

#include <doctest/doctest.h>

#include "core/balancing/replica_set_fixture.hpp"

namespace troupe::balancing::test {

TEST_CASE("the guide's example has the terms and scores that the router computes") {
  struct example_replica {
    char name;
    int handler_millis, in_flight;
  };
  constexpr std::array<example_replica, 3> example{{{'X', 100, 1}, {'Y', 100, 3}, {'Z', 300, 0}}};
  const auto report_of = [&](replica_index i, int other_load) {
    const duration handler = example[i].handler_millis * 1ms;
    auto load = make_load_report(1 + other_load, 1, handler);
    load.recent.long_run_service_time = load.spent.executing = handler;
    return load;
  };
  replica_set_fixture fixture(3);
  // The measured error falls to 0, because all calls to a replica take equally long.
  for (replica_index call = 0; call < 3000; ++call) {
    const auto load = report_of(call % 3, 0);
    fixture.complete_call(call % 3, load.spent.total(), outcome::success, &load);
  }
  for (replica_index i = 0; i < 3; ++i) {
    const auto load = report_of(i, example[i].in_flight);
    fixture.complete_call(i, 0s, outcome::success, &load);
  }
  fixture.replicas.on_options_changed();  // recomputes the medians

  std::ifstream file(TROUPE_GUIDE);
  const std::string guide(std::istreambuf_iterator<char>(file), {});
  for (replica_index i = 0; i < 3; ++i) {
    const candidate replica = fixture.explain_replica(i);
    std::array<char, 100> row{};
    std::snprintf(row.data(), row.size(), "| %c | %d | %d | %.0f | %.0f | %.2f | %.2f | %.2f | %.2f |",
                  example[i].name, example[i].handler_millis, example[i].in_flight, replica.inputs.cost * 1e3,
                  replica.inputs.slowness * 1e3, fixture.term_value(i, score_term::cost),
                  fixture.term_value(i, score_term::slow), fixture.term_value(i, score_term::load),
                  replica.score);
    CHECK_MESSAGE(guide.find(row.data()) != std::string::npos,
                  "the guide lacks this row: ", std::string(row.data()));
  }
  CHECK(fixture.pick().replica == 0);
}

}  // namespace troupe::balancing::test
