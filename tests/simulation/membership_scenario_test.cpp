// Tests the membership simulator's scenarios: determinism, serialization, shrinking of failures, parsing and
// reports.
#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <simulator/membership/random_faults.hpp>
#include <simulator/membership/trial.hpp>
#include <simulator/scenario_files.hpp>
#include <string>
#include <vector>

#include <doctest/doctest.h>
#include <unistd.h>

using namespace troupe;
using namespace troupe::simulator;

TEST_CASE("the same seed produces the same packet trace") {
  for (std::uint64_t seed = 31; seed < 36; ++seed) {
    const auto schedule = random_schedule(seed);
    const auto first_run = run_scenario(schedule, seed);
    const auto second_run = run_scenario(schedule, seed);
    CHECK(first_run.trace_hash == second_run.trace_hash);
    CHECK(first_run.metrics == second_run.metrics);
    CHECK(first_run.trace_hash != run_scenario(schedule, seed + 1000).trace_hash);
  }
}

TEST_CASE("a fault schedule survives a round trip through TOML") {
  for (std::uint64_t seed = 50; seed < 60; ++seed) {
    const auto schedule = random_schedule(seed);
    const auto parsed = parse_cluster_scenario(to_toml(schedule), "again.toml");
    REQUIRE_MESSAGE(parsed, (parsed ? "" : parsed.error().message));
    REQUIRE(parsed->size() == 1);
    CHECK(parsed->front().seed == seed);
    CHECK(parsed->front().faults == schedule.faults);
    CHECK(run_scenario(parsed->front(), seed).trace_hash == run_scenario(schedule, seed).trace_hash);
  }
}

TEST_CASE("a failing schedule shrinks to the faults that cause the failure") {
  auto schedule = random_schedule(3);
  while (schedule.faults.size() < 20) schedule.faults.push_back(schedule.faults[schedule.faults.size() % 3]);
  schedule.nodes = 40;
  for (auto& injected : schedule.faults) injected.kind = fault_kind::publish;
  schedule.faults[11].kind = fault_kind::crash;
  schedule.faults[11].nodes = {7};
  schedule.faults[17].kind = fault_kind::pause;
  schedule.faults[17].nodes = {2};
  int runs = 0;
  const auto minimized = shrink(schedule, [&](const cluster_scenario& candidate) {
    ++runs;
    bool has_crash = false, has_pause = false;
    for (const auto& injected : candidate.faults) {
      has_crash |= injected.kind == fault_kind::crash && injected.nodes == std::vector<std::uint32_t>{7};
      has_pause |= injected.kind == fault_kind::pause;
    }
    return has_crash && has_pause && candidate.nodes >= 8;
  });
  CHECK(minimized.faults.size() == 2);
  CHECK(minimized.nodes == 8);
  CHECK(minimized.network.loss == 0);
  CHECK(runs <= 300);
}

TEST_CASE("every built-in membership scenario parses and produces the metrics that it lists") {
  const auto files = find_scenarios("membership", "");
  REQUIRE(files);
  CHECK(files->size() >= 15);
  for (const auto& file : *files) {
    CAPTURE(file.string());
    const auto cells = read_cluster_scenario(file);
    REQUIRE_MESSAGE(cells, (cells ? "" : cells.error().message));
    auto shortened = cells->front();
    if (!shortened.covered_by.empty()) continue;
    // Scale the scenario down, because only the presence of the metrics is checked.
    shortened.nodes = std::min(shortened.nodes, 40u);
    shortened.run_duration = std::min<duration>(shortened.run_duration, 60s);
    for (auto& injected : shortened.faults) {
      std::erase_if(injected.nodes, [](std::uint32_t node) { return node >= 40; });
      if (injected.nodes.empty() && injected.kind == fault_kind::loss) injected.nodes = {5};
      injected.fault_duration = std::min<duration>(injected.fault_duration, 45s);
      if (injected.until > duration{0}) injected.until = std::min<duration>(injected.until, 50s);
    }
    auto run_result = run_scenario(shortened, 1);
    add_quantiles(run_result.samples, run_result.metrics);
    for (const auto& metric : shortened.metrics)
      if (!metric.starts_with("sum of")) CHECK_MESSAGE(run_result.metrics.contains(metric), metric);
  }
}

TEST_CASE("an invalid membership scenario is rejected with the line and the reason") {
  const auto parse_error_message = [](const std::string& text) {
    const auto parsed = parse_cluster_scenario(text, "mine.toml");
    return parsed ? std::string() : parsed.error().message;
  };
  CHECK(parse_error_message("nodes = 0")
            .find("mine.toml, line 1: invalid nodes: expected an integer from 1 to") != std::string::npos);
  CHECK(parse_error_message("[[fault]]\nat = \"1s\"").find("is missing the required key 'kind'") !=
        std::string::npos);
  CHECK(parse_error_message("[settings]\nsuspicion_multiplier = 99").find("suspicion_multiplier") !=
        std::string::npos);
  CHECK(parse_error_message("threshold = [{ metric = 'suspicions', at_most = 1, baseline = 'swim' }]")
            .find("unknown baseline") != std::string::npos);
  CHECK(parse_error_message("speed = 1").find("unknown key speed") != std::string::npos);
}

TEST_CASE(
    "membership results are reported as JSON and charts and as a table with published values and "
    "thresholds") {
  auto cells = parse_cluster_scenario(R"(
    title = "a crash"
    metrics = ["gone_all_s_p50"]
    nodes = 12
    duration = "40s"
    fault = [{ kind = "crash", at = "5s" }]
    published = [{ metric = "gone_all_s_p50", value = 10, source = "somebody" }]
    threshold = [{ metric = "gone_all_s_p50", at_most = 30 }, { metric = "gone_all_s_p50", at_most = 0.1 }]
  )",
                                      "small.toml");
  REQUIRE_MESSAGE(cells, (cells ? "" : cells.error().message));
  const trial_options options{.seeds = {1, 2}};
  const auto results = run_trials(std::move(*cells), options);
  const auto text = format_comparison(results);
  CAPTURE(text);
  for (const char* part :
       {"published", "troupe/published", "  met: troupe", "  missed: troupe", "crash 2", "somebody"})
    CHECK_MESSAGE(text.find(part) != std::string::npos, part);
  CHECK(format_comparison_json(results, options).find("\"by_seed\"") != std::string::npos);
  const auto directory =
      std::filesystem::temp_directory_path() / ("troupe_pictures_" + std::to_string(::getpid()));
  const auto written = write_charts(results, directory);
  CHECK(written);
  CHECK(std::filesystem::exists(directory / "small_convergence.svg"));
  std::filesystem::remove_all(directory);
}
