// The development tool `troupe_sim`, which `tools/dev/bench sim` builds and runs. Each subcommand runs
// simulations in virtual time and prints the results as a table or as JSON. It exits with 1 if a threshold
// is missed or an invariant is violated.
#include <cstdio>
#include <memory>
#include <span>
#include <stdexcept>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>

#include "balance/baselines/dynamic_score.hpp"
#include "balance/comparison.hpp"
#include "membership/settings.hpp"
#include "membership/trial.hpp"
#include "scenario_files.hpp"
#include "text_table.hpp"

namespace troupe::simulator {

namespace {

struct sim_args {
  std::vector<std::string> scenarios;
  std::vector<std::string> columns;  // the policies or membership protocol variants to compare
  std::vector<std::string> settings;
  std::uint64_t random_runs = 0;
  std::uint64_t seeds = 5;
  std::uint64_t first_seed = 1;
  std::uint64_t seed = 0;
  unsigned threads = 2;
  bool quick = false;
  bool check = false;
  bool table = false;
  std::string format = "table";
  std::string chart_dir;
};

constexpr double quick_duration_factor = .2;
constexpr std::uint32_t max_quick_nodes = 200;

template <class T>
T value_or_throw(result<T> maybe_value) {
  if (!maybe_value) throw std::runtime_error(maybe_value.error().message);
  if constexpr (!std::is_void_v<T>) return std::move(*maybe_value);
}

settings parse_setting_args(const std::vector<std::string>& assignments,
                            result<void> (*parse_setting)(std::string_view, std::string_view, settings&)) {
  settings parsed;
  for (const auto& assignment : assignments) {
    const auto separator = assignment.find('=');
    if (separator == 0 || separator == std::string::npos)
      throw std::runtime_error("--set expects NAME=VALUE, but got '" + assignment + "'");
    if (const auto status =
            parse_setting(assignment.substr(0, separator), assignment.substr(separator + 1), parsed);
        !status)
      throw std::runtime_error("--set: " + status.error().message);
  }
  return parsed;
}

template <class Scenario>
std::vector<Scenario> load_scenarios(
    const std::string& kind, std::vector<std::string> names,
    result<std::vector<Scenario>> (*read_file)(const std::filesystem::path&)) {
  std::vector<Scenario> cells;
  if (names.empty()) names.emplace_back();
  for (const auto& name : names)
    for (const auto& file : value_or_throw(find_scenarios(kind, name)))
      for (auto& cell : value_or_throw(read_file(file))) cells.push_back(std::move(cell));
  return cells;
}

std::vector<std::uint64_t> selected_seeds(const sim_args& args) {
  if (args.seed > 0) return {args.seed};
  std::vector<std::uint64_t> seeds;
  for (std::uint64_t k = 0; k < (args.quick ? 1 : args.seeds); ++k) seeds.push_back(args.first_seed + k);
  return seeds;
}

template <class Results>
void write_requested_charts(const Results& results, const sim_args& args) {
  if (!args.chart_dir.empty()) value_or_throw(write_charts(results, args.chart_dir));
}

template <class Results, class Options>
void print_results(const Results& results, const Options& options, const sim_args& args) {
  if (args.format == "json") std::fputs(format_comparison_json(results, options).c_str(), stdout);
  if (args.format != "json") std::fputs(format_comparison(results).c_str(), stdout);
  if (args.format == "json" && args.table) std::fputs(format_comparison(results).c_str(), stderr);
}

/// Throws if a threshold is missed. With --check, each one must also have been measured.
void require_thresholds(std::vector<threshold_result> checks, const sim_args& args) {
  using state = enum threshold_result::state;
  if (args.check && checks.empty())
    throw std::runtime_error("the scenario has no threshold to check; add one");
  std::erase_if(checks, [&](const auto& check) {
    return check.state == state::met || (check.state == state::unknown && !args.check);
  });
  if (checks.empty()) return;
  throw std::runtime_error("these thresholds are not met:\n" + format_thresholds(checks));
}

comparison_options make_comparison_options(const sim_args& args) {
  comparison_options options;
  options.policies = args.columns;
  options.runs_only_for_thresholds = args.check;
  options.settings = parse_setting_args(args.settings, read_setting);
  options.threads = args.threads;
  options.duration_scale = args.quick ? quick_duration_factor : 1;
  options.seeds = selected_seeds(args);
  return options;
}

void run_balance_command(const sim_args& args) {
  const auto cells = load_scenarios("balance", args.scenarios, read_scenario);
  const auto options = make_comparison_options(args);
  const auto results = value_or_throw(run_comparison(cells, options));
  write_requested_charts(results, args);
  print_results(results, options, args);
  require_thresholds(evaluate_thresholds(results), args);
}

void run_random_schedules(const sim_args& args) {
  const auto summary = run_schedules(args.first_seed, args.random_runs, args.threads);
  std::printf("Ran %llu random fault schedules. Injected faults:\n",
              static_cast<unsigned long long>(summary.runs));
  table_rows fault_rows;
  for (const auto& [name, count] : summary.fired_faults) fault_rows.push_back({name, std::to_string(count)});
  std::fputs(format_columns(fault_rows).c_str(), stdout);
  std::printf("Running nodes were declared dead %.0f times, and %.0f of these verdicts were wrong.\n",
              summary.false_deaths, summary.wrong_deaths);
  if (!summary.failing) return void(std::printf("No invariant was violated.\n"));
  std::printf(
      "\n# %s\n"
      "# To reproduce, save this scenario to a file and run: tools/dev/bench sim membership FILE\n"
      "%s",
      "Minimized failing schedule", to_toml(*summary.failing).c_str());
  throw std::runtime_error(summary.failure_message);
}

void run_membership_command(const sim_args& args) {
  if (args.random_runs > 0) return run_random_schedules(args);
  trial_options options;
  options.settings = parse_setting_args(args.settings, read_membership_setting);
  options.threads = args.threads;
  options.seeds = selected_seeds(args);
  auto cells = load_scenarios("membership", args.scenarios, read_cluster_scenario);
  if (args.quick)
    std::erase_if(cells, [](const cluster_scenario& cell) { return cell.nodes > max_quick_nodes; });
  for (const auto& cell : cells) {
    auto merged_settings = options.settings;
    merged_settings.insert(cell.settings.begin(), cell.settings.end());
    (void)value_or_throw(with_settings({}, merged_settings));
  }
  const auto results = run_trials(std::move(cells), options);
  write_requested_charts(results, args);
  print_results(results, options, args);
  if (const auto violation_text = describe_first_violation(results); !violation_text.empty())
    throw std::runtime_error(violation_text);
  require_thresholds(evaluate_thresholds(results), args);
}

void add_common_options(CLI::App* command, const std::shared_ptr<sim_args>& args) {
  command
      ->add_option("--seeds", args->seeds, "number of seeds to run; the results are medians over the seeds")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
  command
      ->add_option("--first-seed", args->first_seed,
                   "first seed to run; use different seeds for tuning and for reporting")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  command->add_option("--seed", args->seed, "run only this seed, to reproduce a run")
      ->check(CLI::PositiveNumber);
  command->add_option("--threads", args->threads, "number of simulations to run in parallel")
      ->check(CLI::Range(1, 2))
      ->capture_default_str();
  command->add_flag("--check", args->check,
                    "run only what the thresholds refer to, and fail if one of them cannot be measured");
  command->add_flag("--table", args->table, "with JSON output, also print the table to stderr");
  command->add_option("-o,--output", args->format, "output format: table or json")
      ->check(CLI::IsMember({"table", "json"}));
  command->add_option("--chart-dir", args->chart_dir, "write SVG charts to this directory")->type_name("DIR");
}

void add_balance_command(CLI::App& parent) {
  auto args = std::make_shared<sim_args>();
  auto* command = parent.add_subcommand("balance", "Compare load-balancing policies in virtual time");
  command
      ->add_option("scenarios", args->scenarios, "scenario names or files (default: all built-in scenarios)")
      ->type_name("SCENARIO");
  command->add_option("--policies", args->columns, "run only these policies, such as dynamic_score,oracle")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->type_name("NAME");
  add_common_options(command, args);
  command->add_flag(
      "--quick", args->quick,
      "run one seed; a scenario that has no timed events also runs for only a fifth of its duration");
  command
      ->add_option(
          "--set", args->settings,
          "override a balancing option of Troupe's policies, such as cost_floor=2ms, or a retry or routing "
          "option of the policy named 'troupe' (see framework/docs/reference/options.md; internal "
          "options are accepted too)")
      ->allow_extra_args(false)
      ->type_name("NAME=VALUE");
  command->footer(
      "Examples:\n"
      "  tools/dev/bench sim balance                               run all scenarios with all policies\n"
      "  tools/dev/bench sim balance prequal_grid --quick          get a quick estimate\n"
      "  tools/dev/bench sim balance sinkhole --seed 3             reproduce one run\n"
      "  tools/dev/bench sim balance custom.toml --chart-dir out   run your own scenario and write charts");
  command->callback([args] { run_balance_command(*args); });
}

void add_membership_command(CLI::App& parent) {
  auto args = std::make_shared<sim_args>();
  args->seeds = 3;
  auto* command =
      parent.add_subcommand("membership", "Simulate cluster membership under faults in virtual time");
  command
      ->add_option("scenarios", args->scenarios, "scenario names or files (default: all built-in scenarios)")
      ->type_name("SCENARIO");
  add_common_options(command, args);
  command->add_flag("--quick", args->quick, "run one seed, and skip clusters of more than 200 nodes");
  command
      ->add_option("--schedules", args->random_runs,
                   "run this many random fault schedules instead of scenarios, starting at --first-seed; the "
                   "first schedule that violates an invariant is minimized and printed as a scenario")
      ->check(CLI::Range(1, 100'000'000))
      ->type_name("COUNT");
  command->add_option("--set", args->settings, "override a membership option, such as suspicion_multiplier=3")
      ->allow_extra_args(false)
      ->type_name("NAME=VALUE");
  command->footer(
      "Examples:\n"
      "  tools/dev/bench sim membership --table                       run all scenarios\n"
      "  tools/dev/bench sim membership split --seed 3                reproduce one run\n"
      "  tools/dev/bench sim membership --schedules 10000             run 10,000 random fault schedules\n"
      "  tools/dev/bench sim membership custom.toml --chart-dir out   run your own scenario and write "
      "charts");
  command->callback([args] { run_membership_command(*args); });
}

}  // namespace

}  // namespace troupe::simulator

int main(int argc, char** argv) {
  CLI::App app("Simulate Troupe clusters in virtual time.", "troupe_sim");
  app.require_subcommand(1);
  troupe::simulator::add_balance_command(app);
  troupe::simulator::add_membership_command(app);
  try {
    app.parse(argc, argv);
    return 0;
  } catch (const CLI::ParseError& failure) {
    return app.exit(failure) == 0 ? 0 : 2;
  } catch (const std::exception& failure) {
    std::fflush(stdout);
    std::fprintf(stderr, "troupe_sim: %s\nTo replay this run: tools/dev/bench sim", failure.what());
    for (const auto* const argument : std::span(argv + 1, argv + argc)) std::fprintf(stderr, " %s", argument);
    std::fputc('\n', stderr);
    return 1;
  }
}
