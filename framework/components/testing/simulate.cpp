#include <cstdlib>
#include <fstream>
#include <sstream>
#include <stdexcept>

#include <spdlog/fmt/fmt.h>

#include <troupe/testing/simulation.hpp>

#include "base/strings.hpp"

namespace troupe::testing {

namespace {

std::uint64_t parse_number(std::string_view text, const char* hint) {
  if (const auto number = strings::parse_number<std::uint64_t>(text)) return *number;
  throw std::invalid_argument(fmt::format("'{}' is not a number: {}", text, hint));
}

run_plan parse_plan(std::string_view text) {
  constexpr auto hint = "a replay plan is a seed (417) or a seed with fault numbers (417:2,5)";
  const auto colon = text.find(':');
  run_plan plan{.seed = parse_number(text.substr(0, colon), hint), .is_traced = true};
  if (colon == std::string_view::npos) return plan;
  plan.faults.emplace();
  std::istringstream faults{std::string(text.substr(colon + 1))};
  for (std::string number; std::getline(faults, number, ',');)
    plan.faults->insert(parse_number(number, hint));
  return plan;
}

/// Minimizes the faults of a failing run by delta debugging (Zeller and Hildebrandt, 2002). It tries to
/// remove all faults, then each half, each quarter and so on, and keeps a removal if the same check still
/// fails.
run_plan shrink(run_plan plan, run_record failed, const simulation::test& test) {
  for (auto chunk_size = failed.faults.size(); chunk_size > 0; chunk_size /= 2)
    for (std::size_t first = 0; first < failed.faults.size();) {
      run_plan candidate{plan.seed, std::set<std::size_t>()};
      for (std::size_t i = 0; const auto& [number, line] : failed.faults) {
        if (i < first || i >= first + chunk_size) candidate.faults->insert(number);
        ++i;
      }
      auto record = simulation::run_once(candidate, test);
      if (!record.failure || record.failure_origin != failed.failure_origin) {
        first += chunk_size;
        continue;
      }
      plan = std::move(candidate);
      failed = std::move(record);
    }
  return plan;
}

/// Returns the first line in which the two runs differ, or an empty string if they are identical.
std::string first_difference(const run_record& first, const run_record& second) {
  const auto transcript = [](const run_record& record) {
    return record.trace + record.log + record.failure.value_or("passed");
  };
  std::istringstream first_lines(transcript(first)), second_lines(transcript(second));
  while (first_lines || second_lines) {
    std::string first_line, second_line;
    std::getline(first_lines, first_line);
    std::getline(second_lines, second_line);
    if (first_line != second_line) return "\n  run 1: " + first_line + "\n  run 2: " + second_line;
  }
  return {};
}

run_record run_twice(run_plan plan, const simulation::test& test) {
  plan.is_traced = true;
  auto first = simulation::run_once(plan, test);
  if (const auto difference = first_difference(first, simulation::run_once(plan, test)); !difference.empty())
    first.failure =
        "the test is not deterministic: two runs with the same seed differed. Look for a std::chrono clock, "
        "a random device, a static variable or an ordering by address just before this difference:" +
        difference;
  return first;
}

std::string_view last_lines(std::string_view text, int count) {
  auto start = text.size();
  for (; start > 0; --start)
    if (text[start - 1] == '\n' && count-- == 0) break;
  return text.substr(start);
}

}  // namespace

simulation_result replay(std::string_view plan, const simulation::test& test) {
  auto run = simulation::run_once(parse_plan(plan), test);
  return {1, run.elapsed, std::string(plan), std::move(run)};
}

simulation_result simulate(std::uint64_t seeds, const simulation::test& test) {
  if (const auto* const plan = std::getenv("TROUPE_REPLAY")) {
    auto replayed = replay(plan, test);
    if (const auto* const file = std::getenv("TROUPE_TRACE");
        file && !(std::ofstream(file) << replayed.run.trace << replayed.run.log))
      throw std::invalid_argument(fmt::format("TROUPE_TRACE: cannot write {}", file));
    return replayed;
  }
  if (const auto* const seed_count = std::getenv("TROUPE_SEEDS"))
    seeds = parse_number(seed_count, "set TROUPE_SEEDS to the number of seeds to run");
  if (seeds == 0) throw std::invalid_argument("the number of seeds must be at least 1");
  simulation_result summary;
  while (summary && summary.seeds_run < seeds) {
    run_plan plan{++summary.seeds_run};
    summary.run = plan.seed == 1 ? run_twice(plan, test) : simulation::run_once(plan, test);
    summary.simulated_time += summary.run.elapsed;
    if (summary.run.used_real_thread) {
      summary.run.failure =
          "a real thread woke a node, so the run is not reproducible; use troupe::on_thread instead of "
          "std::thread, and keep actor state in an in-memory store";
    } else if (!summary) {
      plan = shrink(plan, summary.run, test);
      if (auto minimal = run_twice(plan, test); minimal.failure)
        summary.run = std::move(minimal);
      else
        *summary.run.failure +=
            "\n  The same plan passed when rerun, so the failure depends on state that outlives a run or is "
            "not simulated.";
    }
    summary.plan = plan.to_string();
  }
  return summary;
}

std::ostream& operator<<(std::ostream& out, const simulation_result& outcome) {
  if (outcome)
    return out << fmt::format("{} seeds passed, {:.0f} simulated seconds", outcome.seeds_run,
                              to_seconds(outcome.simulated_time));
  out << fmt::format("seed {} failed at step {}, after {:.6f} s: {}\n", parse_plan(outcome.plan).seed,
                     outcome.run.steps, to_seconds(outcome.run.elapsed), *outcome.run.failure);
  if (!outcome.run.failure_origin.empty()) out << "Origin: " << outcome.run.failure_origin << "\n";
  out << (outcome.run.faults.empty() ? "No random fault is needed to reproduce it.\n"
                                     : "Faults needed to reproduce it:\n");
  for (const auto& [number, line] : outcome.run.faults) out << line;
  return out << "End of the log:\n"
             << last_lines(outcome.run.log, 20) << "To reproduce: TROUPE_REPLAY=" << outcome.plan << "\n";
}

}  // namespace troupe::testing
