// Tests overload control in simulated call graphs.
#include <simulator/graphs/random_graph.hpp>
#include <simulator/graphs/trial.hpp>
#include <simulator/scenario_files.hpp>
#include <string>

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::simulator;

namespace {

constexpr const char* chain_graph = R"(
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

std::string graph_error_message(const std::string& text) {
  const auto parsed = parse_graph_scenario(text, "test.toml");
  return parsed ? "" : parsed.error().message;
}

graph_outcome run_chain(const std::string& policy_name) {
  const auto cells = parse_graph_scenario(chain_graph, "test.toml").value();
  const auto trials = run_graph_trials(cells, {.policies = {policy_name}, .seeds = {1, 2, 3}}).value();
  return trials.at(0).rows.at(0).median;
}

}  // namespace

TEST_CASE("parsing a graph computes its capacity and reports invalid definitions") {
  const auto cells = parse_graph_scenario(chain_graph, "test.toml");
  REQUIRE(cells);
  CHECK(cells->front().capacity() == doctest::Approx(4000. / 3));
  CHECK(graph_error_message("").find("the scenario has no services; add a [[service]] table") !=
        std::string::npos);
  CHECK(graph_error_message("[[service]]\nname = \"a\"\nsteps = [\"a\"]")
            .find("must be defined after the services that call it") != std::string::npos);
  CHECK(graph_error_message("[[service]]\nname = \"a\"\n[[entry]]\nservice = \"b\"")
            .find("unknown service 'b'") != std::string::npos);
}

TEST_CASE("a chain at three times its capacity wastes little work only if it sheds by priority") {
  const auto with_priorities = run_chain("troupe");
  CHECK(with_priorities.goodput > .9);
  CHECK(with_priorities.wasted < .2);
  const auto without_priorities = run_chain("troupe_no_priority_shedding");
  CHECK(without_priorities.goodput < .7);
  CHECK(without_priorities.wasted > .3);
}

TEST_CASE("random graphs recover within a second after a surge") {
  const auto summary = run_random_graphs(1, 20, 2, *find_graph_policy("troupe").value());
  CHECK_MESSAGE(summary.failures == 0, "seed " << summary.first_failed_seed);
  CHECK(summary.max_recovery_s < 1);
}

TEST_CASE("entry rate limits converge to the bottleneck's capacity and do not affect other entry points") {
  const auto cells = parse_graph_scenario(R"(
warm_up = "10s"
service = [{ name = "front", steps = ["full"] }, { name = "full", work = "8ms" }, { name = "other" }]
entry = [{ service = "front", surge = 4, surge_until = "20s" }, { service = "other" }]
)",
                                          "test.toml")
                         .value();
  const auto metrics = graph_world(cells.at(0), *find_graph_policy("topfull").value(), 1).run();
  // Goodput is a fraction of the total capacity, of which each entry point has half. The overloaded entry
  // point can contribute at most 0.5, and the other one 0.4, so the best possible goodput is 0.9.
  CHECK(metrics.goodput > .85);
  CHECK(metrics.wasted < .05);
  CHECK(metrics.worst_entry > .99);
}

TEST_CASE("priority shedding does not starve the largest requests in Alibaba's call graphs") {
  const auto file = find_scenarios("graphs", "alibaba").value().at(0);
  auto graph = read_graph_scenario(file).value().back();
  REQUIRE(graph.load == 3);
  graph.run_duration = 6s;
  const auto metrics = graph_world(graph, *find_graph_policy("troupe").value(), 1).run();
  CHECK(metrics.goodput > .95);
  CHECK(metrics.worst_entry > .1);
}
