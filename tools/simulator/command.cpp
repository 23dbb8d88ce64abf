#include "command.hpp"

#include <cstdio>
#include <fstream>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "../lib/number_between.hpp"
#include "balance/baselines/dynamic_score.hpp"
#include "balance/comparison.hpp"
#include "balance/recorded.hpp"
#include "graphs/random_graph.hpp"
#include "graphs/trial.hpp"
#include "membership/modes.hpp"
#include "membership/trial.hpp"
#include "scenario_files.hpp"
#include "text_table.hpp"

namespace troupe::simulator {

namespace {

struct wishes {
  std::vector<std::string> scenarios;
  std::vector<std::string> columns;  // policies, or modes
  std::vector<std::string> settings;
  std::uint64_t schedules = 0;
  std::uint64_t seeds = 5;
  std::uint64_t first_seed = 1;
  std::uint64_t seed = 0;
  unsigned threads = 2;
  bool quick = false;
  bool table = false;
  std::string format = "table";
  std::string chart_dir;
  std::string traffic;
  double pace = 1;
};

constexpr double quick_share = .2;
constexpr std::uint32_t quick_nodes = 200;

template <class T>
T take(result<T> from) {
  if (!from) throw std::runtime_error(from.error().message);
  if constexpr (!std::is_void_v<T>) return std::move(*from);
}

settings read_settings(const std::vector<std::string>& from,
                       result<void> (*read)(std::string_view, std::string_view, settings&)) {
  settings into;
  for (const auto& each : from) {
    const auto at = each.find('=');
    if (at == 0 || at == std::string::npos)
      throw std::runtime_error("--set takes NAME=VALUE, not '" + each + "'");
    if (const auto done = read(each.substr(0, at), each.substr(at + 1), into); !done)
      throw std::runtime_error("--set: " + done.error().message);
  }
  return into;
}

template <class Scenario>
std::vector<Scenario> read_all(const std::string& kind, std::vector<std::string> names,
                               result<std::vector<Scenario>> (*read)(const std::filesystem::path&)) {
  std::vector<Scenario> cells;
  if (names.empty()) names.emplace_back();
  for (const auto& name : names)
    for (const auto& file : take(find_scenarios(kind, name)))
      for (auto& cell : take(read(file))) cells.push_back(std::move(cell));
  return cells;
}

std::vector<std::uint64_t> seeds_of(const wishes& what) {
  if (what.seed > 0) return {what.seed};
  std::vector<std::uint64_t> seeds;
  for (std::uint64_t k = 0; k < (what.quick ? 1 : what.seeds); ++k) seeds.push_back(what.first_seed + k);
  return seeds;
}

template <class Results>
void write_requested_charts(const Results& results, const wishes& what) {
  if (!what.chart_dir.empty()) take(write_charts(results, what.chart_dir));
}

template <class Results, class Options>
void show(const Results& results, const Options& how, const wishes& what) {
  if (what.format == "json") std::fputs(json(results, how).c_str(), stdout);
  if (what.format != "json") std::fputs(table(results).c_str(), stdout);
  if (what.format == "json" && what.table) std::fputs(table(results).c_str(), stderr);
}

comparison_options comparison_of(const wishes& what) {
  comparison_options how;
  how.policies = what.columns;
  how.settings = read_settings(what.settings, read_setting);
  how.threads = what.threads;
  how.shorten = what.quick ? quick_share : 1;
  how.seeds = seeds_of(what);
  return how;
}

void hold_traffic(const wishes& what, const recorded_traffic& recorded) {
  auto how = comparison_of(what);
  how.shorten = 1;
  if (how.policies.empty()) how.policies = built_in_policies();
  auto results = take(run_comparison({take(scenario_of(recorded, what.pace))}, how));
  rank(results.front());
  const bool as_json = what.format == "json";
  if (as_json) std::fputs(json(results, how).c_str(), stdout);
  if (!as_json || what.table)
    std::fputs(advice(results.front(), recorded.policy).c_str(), as_json ? stderr : stdout);
}

void hold_balance(const wishes& what, traffic_reader read) {
  if (!what.traffic.empty()) return hold_traffic(what, read(what.traffic));
  auto cells = read_all("balance", what.scenarios, read_scenario);
  const auto how = comparison_of(what);
  const auto results = take(run_comparison(std::move(cells), how));
  write_requested_charts(results, what);
  show(results, how, what);
}

void hold_schedules(const wishes& what) {
  const auto came = run_schedules(what.first_seed, what.schedules, what.threads);
  std::printf("%llu schedules of random faults; fired:\n", static_cast<unsigned long long>(came.runs));
  rows all;
  for (const auto& [name, count] : came.fired) all.push_back({name, std::to_string(count)});
  std::fputs(aligned(all).c_str(), stdout);
  if (!came.failing) return void(std::printf("no rule was broken\n"));
  std::printf("\n# %s\n# Save this and run it: troupe sim membership FILE\n%s", "what is left of it",
              text_of(*came.failing).c_str());
  throw std::runtime_error(came.complaint);
}

void hold_membership(const wishes& what) {
  if (what.schedules > 0) return hold_schedules(what);
  trial_options how;
  how.modes = what.columns;
  how.settings = read_settings(what.settings, read_setting_of_ours);
  how.threads = what.threads;
  how.seeds = seeds_of(what);
  auto cells = read_all("membership", what.scenarios, read_cluster_scenario);
  if (what.quick) std::erase_if(cells, [](const cluster_scenario& each) { return each.nodes > quick_nodes; });
  for (const auto& each : cells) {
    auto both = how.settings;
    both.insert(each.settings.begin(), each.settings.end());
    (void)take(with_settings({}, both));
  }
  const auto results = hold_trials(std::move(cells), how);
  write_requested_charts(results, what);
  show(results, how, what);
  if (const auto wrong = complaint(results); !wrong.empty()) throw std::runtime_error(wrong);
}

void surge_random_graphs(const wishes& what) {
  const auto rule = what.columns.empty() ? "troupe" : what.columns.front();
  const auto told =
      run_random_graphs(what.first_seed, what.schedules, what.threads, *take(find_graph_policy(rule)));
  std::printf("%llu random graphs, each with a surge; back to normal after %.1f s at the latest\n",
              static_cast<unsigned long long>(told.runs), told.longest_s);
  if (told.stayed > 0)
    throw std::runtime_error(std::to_string(told.stayed) + " took more than 2 s; the first is that of seed " +
                             std::to_string(told.first_seed));
}

void hold_graphs(const wishes& what) {
  if (what.schedules > 0) return surge_random_graphs(what);
  graph_trial_options how;
  how.policies = what.columns;
  how.threads = what.threads;
  how.seeds = seeds_of(what);
  show(take(hold_graph_trials(read_all("graphs", what.scenarios, read_graph_scenario), how)), how, what);
}

/// What all subcommands take.
void add_common(CLI::App* command, const std::shared_ptr<wishes>& what) {
  command->add_option("--seeds", what->seeds, "how many seeds the medians are of")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
  command->add_option("--first-seed", what->first_seed, "of those; tune on some, report on others")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  command->add_option("--seed", what->seed, "one seed alone, to replay a run")->check(CLI::PositiveNumber);
  command->add_option("--threads", what->threads, "runs at the same time")
      ->check(CLI::Range(1, 2))
      ->capture_default_str();
  command->add_flag("--table", what->table, "the table, also beside JSON: there on the error output");
  command->add_option("-o,--output", what->format, "table or json")->check(CLI::IsMember({"table", "json"}));
}

void add_chart_option(CLI::App* command, const std::shared_ptr<wishes>& what) {
  command->add_option("--chart-dir", what->chart_dir, "writes SVG files there")->type_name("DIR");
}

}  // namespace

void add_balance_command(CLI::App& to, std::function<void()>& chosen, traffic_reader read) {
  auto what = std::make_shared<wishes>();
  auto* command =
      to.add_subcommand("balance", "Choosing a replica: policies against each other in virtual time");
  command->add_option("scenarios", what->scenarios, "names or files; all of them unless said")
      ->type_name("SCENARIO");
  command->add_option("--policies", what->columns, "only these, such as dynamic_score,oracle")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->type_name("NAME");
  add_common(command, what);
  add_chart_option(command, what);
  command->add_flag("--quick", what->quick,
                    "one seed, a fifth of the time where nothing happens at set times");
  command
      ->add_option("--set", what->settings,
                   "an option of balancing, for ours, or of retry or routing, for the whole router: "
                   "cost_floor=2ms, outlier_detection.base_ejection_time=2s (framework/docs/options.md, and "
                   "the internal members "
                   "of the option structs)")
      ->allow_extra_args(false)
      ->type_name("NAME=VALUE");
  if (read != nullptr) {
    auto* const file = command
                           ->add_option("--traffic", what->traffic,
                                        "instead: which policy serves the calls of troupe record best")
                           ->type_name("FILE")
                           ->excludes("scenarios")
                           ->excludes("--chart-dir");
    command->add_option("--speed", what->pace, "at so many times their rate")
        ->check(number_between("0.001", "1000000"))
        ->needs(file);
  }
  command->footer(
      "Examples:\n"
      "  troupe sim balance                             every scenario, every policy\n"
      "  troupe sim balance prequal_grid --quick        a first look\n"
      "  troupe sim balance sinkhole --seed 3           one run again\n"
      "  troupe sim balance mine.toml --chart-dir out   a scenario of your own");
  command->callback(
      [what, read, chosen = &chosen] { *chosen = [what, read] { hold_balance(*what, read); }; });
}

void add_membership_command(CLI::App& to, std::function<void()>& chosen) {
  auto what = std::make_shared<wishes>();
  what->seeds = 3;
  auto* command =
      to.add_subcommand("membership", "Who is there: whole clusters under faults in virtual time");
  command->add_option("scenarios", what->scenarios, "names or files; all of them unless said")
      ->type_name("SCENARIO");
  command->add_option("--modes", what->columns, "only these: troupe, memberlist, swim")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::IsMember({"troupe", "memberlist", "swim"}))
      ->type_name("NAME");
  add_common(command, what);
  add_chart_option(command, what);
  command->add_flag("--quick", what->quick, "one seed, and only clusters of up to 200 nodes");
  command
      ->add_option("--schedules", what->schedules,
                   "instead: so many schedules of random faults, from --first-seed on; the first that breaks "
                   "a rule is shrunk and printed as a scenario")
      ->check(CLI::Range(1, 100'000'000))
      ->type_name("COUNT");
  command
      ->add_option(
          "--set", what->settings,
          "an option of membership, such as suspicion_multiplier=3 (framework/docs/options.md, and the "
          "internal members of membership::options)")
      ->allow_extra_args(false)
      ->type_name("NAME=VALUE");
  command->footer(
      "Examples:\n"
      "  troupe sim membership --table                  every row, beside SWIM and memberlist\n"
      "  troupe sim membership split --seed 3           one run again\n"
      "  troupe sim membership --schedules 10000        random faults, a nightly length\n"
      "  troupe sim membership mine.toml --chart-dir out a scenario of your own, or one that failed");
  command->callback([what, chosen = &chosen] { *chosen = [what] { hold_membership(*what); }; });
}

void add_graphs_command(CLI::App& to, std::function<void()>& chosen) {
  auto what = std::make_shared<wishes>();
  what->seeds = 3;
  auto* command = to.add_subcommand("graphs", "Overload in graphs of services: who is refused, and where");
  command->add_option("scenarios", what->scenarios, "names or files; all of them unless said")
      ->type_name("SCENARIO");
  command->add_option("--policies", what->columns, "only these, such as troupe,rajomon")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->type_name("NAME");
  add_common(command, what);
  command
      ->add_option(
          "--random", what->schedules,
          "instead: so many graphs drawn at random, from --first-seed on, each with a surge that must be "
          "over within 2 s of its end")
      ->check(CLI::Range(1, 100'000'000))
      ->type_name("COUNT");
  command->footer(
      "Examples:\n"
      "  troupe sim graphs                              every scenario, every rule\n"
      "  troupe sim graphs mine.toml --policies troupe  a graph of your own");
  command->callback([what, chosen = &chosen] { *chosen = [what] { hold_graphs(*what); }; });
}

void add_sim_command(CLI::App& to, std::function<void()>& chosen, traffic_reader read) {
  auto* command = to.add_subcommand("sim", "Simulates clusters in virtual time");
  command->require_subcommand(1);
  add_balance_command(*command, chosen, read);
  add_membership_command(*command, chosen);
  add_graphs_command(*command, chosen);
}

}  // namespace troupe::simulator
