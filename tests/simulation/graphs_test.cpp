// Graphs of services under more load than they can take.
#include <simulator/graphs/random_graph.hpp>
#include <simulator/graphs/trial.hpp>
#include <simulator/scenario_files.hpp>
#include <string>

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::simulator;

namespace {

constexpr const char* chain = R"(
load = 3
duration = "8s"
warm_up = "3s"
[[service]]
name = "front"
steps = ["last", "last", "last"]
[[service]]
name = "last"
work = "1ms"
)";

std::string wrong_in(const std::string& text) {
  const auto read = parse_graph_scenario(text, "test.toml");
  return read ? "" : read.error().message;
}

graph_outcome run_chain(const std::string& rule) {
  const auto cells = parse_graph_scenario(chain, "test.toml").value();
  const auto told = hold_graph_trials(cells, {.policies = {rule}, .seeds = {1, 2, 3}}).value();
  return told.at(0).rows.at(0).median;
}

}  // namespace

TEST_CASE("a graph is read with what it can do, and what is wrong in it is named") {
  const auto cells = parse_graph_scenario(chain, "test.toml");
  REQUIRE(cells);
  CHECK(cells->front().capacity() == doctest::Approx(4000. / 3));
  CHECK(wrong_in("").find("there is no [[service]]") != std::string::npos);
  CHECK(wrong_in("[[service]]\nname = \"a\"\nsteps = [\"a\"]").find("behind it in the file") !=
        std::string::npos);
  CHECK(wrong_in("[[service]]\nname = \"a\"\n[[entry]]\nservice = \"b\"").find("no service 'b'") !=
        std::string::npos);
}

TEST_CASE(
    "at three times its capacity, a chain wastes little work with priority shedding, and much without") {
  const auto with_priorities = run_chain("troupe");
  CHECK(with_priorities.goodput > .9);
  CHECK(with_priorities.wasted < .2);
  const auto without = run_chain("troupe_no_priority_shedding");
  CHECK(without.goodput < .7);
  CHECK(without.wasted > .3);
}

TEST_CASE("no surge leaves anything behind, in graphs that nobody has drawn") {
  const auto told = run_random_graphs(1, 20, 2, *find_graph_policy("troupe").value());
  CHECK_MESSAGE(told.stayed == 0, "seed " << told.first_seed);
  CHECK(told.longest_s < 1);
}

TEST_CASE("limits at the entry find what a full service can do, and leave alone who does not need it") {
  const auto cells = parse_graph_scenario(R"(
warm_up = "10s"
service = [{ name = "front", steps = ["full"] }, { name = "full", work = "8ms" }, { name = "other" }]
entry = [{ service = "front", surge = 4, surge_until = "20s" }, { service = "other" }]
)",
                                          "test.toml")
                         .value();
  const auto told = graph_world(cells.at(0), *find_graph_policy("topfull").value(), 1).run();
  // Each kind is half of the capacity: .4 are the other one's, and .5 all that the full service can do.
  CHECK(told.goodput > .85);
  CHECK(told.wasted < .05);
  CHECK(told.worst_entry > .99);
}

TEST_CASE("in Alibaba's shapes, priority shedding leaves something for the largest requests under overload") {
  const auto file = find_scenarios("graphs", "alibaba").value().at(0);
  auto graph = read_graph_scenario(file).value().back();
  REQUIRE(graph.load == 3);
  graph.lasts = 6s;
  const auto told = graph_world(graph, *find_graph_policy("troupe").value(), 1).run();
  CHECK(told.goodput > .95);
  CHECK(told.worst_entry > .1);
}
