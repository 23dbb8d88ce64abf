#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <stdexcept>

#include <spdlog/fmt/fmt.h>

#include <troupe/testing/simulate.hpp>

namespace troupe::testing {

namespace {

std::uint64_t number_in(std::string_view text, const char* wanted) {
  std::uint64_t number = 0;
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (problem != std::errc() || end != text.data() + text.size())
    throw std::invalid_argument(fmt::format("'{}' is no number: {}", text, wanted));
  return number;
}

run_plan read_plan(std::string_view text) {
  constexpr auto wanted = "a replay is a seed, 417, or a seed and faults, 417:2,5";
  const auto colon = text.find(':');
  run_plan plan{.seed = number_in(text.substr(0, colon), wanted), .is_traced = true};
  if (colon == std::string_view::npos) return plan;
  plan.faults.emplace();
  std::istringstream faults{std::string(text.substr(colon + 1))};
  for (std::string each; std::getline(faults, each, ',');) plan.faults->insert(number_in(each, wanted));
  return plan;
}

/// Leaves out all faults, then halves, quarters and so on, where it still fails alike (delta debugging:
/// Zeller and Hildebrandt 2002).
run_plan shrink(run_plan plan, run_record failed, const simulation::test& what) {
  for (auto at_once = failed.faults.size(); at_once > 0; at_once /= 2)
    for (std::size_t first = 0; first < failed.faults.size();) {
      run_plan fewer{plan.seed, std::set<std::size_t>()};
      for (std::size_t i = 0; const auto& [number, line] : failed.faults) {
        if (i < first || i >= first + at_once) fewer.faults->insert(number);
        ++i;
      }
      auto tried = simulation::run_once(fewer, what);
      if (!tried.failure || tried.failure_origin != failed.failure_origin) {
        first += at_once;
        continue;
      }
      plan = std::move(fewer);
      failed = std::move(tried);
    }
  return plan;
}

/// Empty where there is none.
std::string first_difference(const run_record& one, const run_record& other) {
  const auto whole = [](const run_record& of) {
    return of.trace + of.log + of.failure.value_or("it passes");
  };
  std::istringstream these(whole(one)), those(whole(other));
  while (these || those) {
    std::string mine, theirs;
    std::getline(these, mine);
    std::getline(those, theirs);
    if (mine != theirs) return "\n  once: " + mine + "\n  then: " + theirs;
  }
  return {};
}

run_record perform_twice(run_plan plan, const simulation::test& what) {
  plan.is_traced = true;
  auto first = simulation::run_once(plan, what);
  if (const auto differs = first_difference(first, simulation::run_once(plan, what)); !differs.empty())
    first.failure =
        "the test does not repeat itself. Look for a clock of std::chrono, a random device, a static "
        "variable, or an order by addresses, just before this:" +
        differs;
  return first;
}

std::string_view last_lines(std::string_view text, int count) {
  auto from = text.size();
  for (; from > 0; --from)
    if (text[from - 1] == '\n' && count-- == 0) break;
  return text.substr(from);
}

}  // namespace

simulation_result replay(std::string_view plan, const simulation::test& what) {
  auto run = simulation::run_once(read_plan(plan), what);
  return {1, run.elapsed, std::string(plan), std::move(run)};
}

simulation_result simulate(std::uint64_t seeds, const simulation::test& what) {
  if (const auto* const plan = std::getenv("TROUPE_REPLAY")) {
    auto again = replay(plan, what);
    if (const auto* const file = std::getenv("TROUPE_TRACE");
        file && !(std::ofstream(file) << again.run.trace << again.run.log))
      throw std::invalid_argument(fmt::format("TROUPE_TRACE: {} cannot be written", file));
    return again;
  }
  if (const auto* const said = std::getenv("TROUPE_SEEDS"))
    seeds = number_in(said, "TROUPE_SEEDS says how many");
  if (seeds == 0) throw std::invalid_argument("without a seed nothing is tried: 1 at least");
  simulation_result all;
  while (all && all.seeds_run < seeds) {
    run_plan plan{++all.seeds_run};
    all.run = plan.seed == 1 ? perform_twice(plan, what) : simulation::run_once(plan, what);
    all.simulated_time += all.run.elapsed;
    if (all.run.used_real_thread) {
      all.run.failure =
          "another thread has woken a node, which no seed repeats: use troupe::on_thread instead of "
          "std::thread, and a store in memory";
    } else if (!all) {
      plan = shrink(plan, all.run, what);
      if (auto least = perform_twice(plan, what); least.failure)
        all.run = std::move(least);
      else
        *all.run.failure +=
            "\n  It passed when it was run again: something outlives a run, or is not simulated.";
    }
    all.plan = plan.to_string();
  }
  return all;
}

std::ostream& operator<<(std::ostream& to, const simulation_result& of) {
  if (of)
    return to << fmt::format("{} seeds passed, {:.0f} simulated seconds", of.seeds_run,
                             to_seconds(of.simulated_time));
  to << fmt::format("seed {} fails at step {}, after {:.6f} s: {}\n", read_plan(of.plan).seed, of.run.steps,
                    to_seconds(of.run.elapsed), *of.run.failure);
  if (!of.run.failure_origin.empty()) to << "Found by " << of.run.failure_origin << "\n";
  to << (of.run.faults.empty() ? "It takes no random fault.\n" : "The faults that it takes:\n");
  for (const auto& [number, line] : of.run.faults) to << line;
  return to << "The end of the log:\n"
            << last_lines(of.run.log, 20) << "Again: TROUPE_REPLAY=" << of.plan << "\n";
}

}  // namespace troupe::testing
