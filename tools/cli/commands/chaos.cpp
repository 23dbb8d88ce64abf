// chaos: does to a cluster what a plan says, under load, and judges by what its callers noticed.
//
// A step is this command, run once more: what a subcommand can do, a plan can. Each step has a load of its
// own, so a call counts for the step in which it was due, however late it ends.
#include <cstdio>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>

#include "../canary_load.hpp"
#include "../chaos_plan.hpp"
#include "../output.hpp"
#include "../subprocess.hpp"
#include "runtime/clock.hpp"
#include "until_interrupted.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

struct chaos_run {
  std::vector<std::unique_ptr<load::steady_load>> loads;  // of each step that was begun
  std::vector<std::string> objections;                    // none: it has passed
};

/// On the cluster that `common` means. Errors: of run_subprocess, with the step's line.
result<void> take_step(const common_options& common, const chaos_step& step, const until_interrupted& until) {
  if (step.words.empty()) return {};
  if (common.format == format::table) std::fprintf(stderr, "troupe %s\n", printable(step.line).c_str());
  auto words = step.words;
  for (const auto& [option, value] : {std::pair{"--cluster=", common.cluster},
                                      {"--address=", common.address},
                                      {"--keyring=", common.keyring},
                                      {"--certificate=", common.certificate},
                                      {"--certificate-key=", common.certificate_key},
                                      {"--certificate-authority=", common.certificate_authority}})
    if (!value.empty()) words.insert(words.begin(), option + value);
  const auto end = runtime::now() + step.timeout;
  const auto ran = run_subprocess(std::filesystem::read_symlink("/proc/self/exe"), words,
                                  [&] { return until.goes_on() && runtime::now() < end; });
  if (ran) return {};
  const auto why = runtime::now() < end ? ran.error().message
                                        : "not done within its timeout of " + format_duration(step.timeout);
  return error{ran.error().code, step.line + ": " + why};
}

chaos_run run_plan(const common_options& common, const chaos_plan& plan, canary_load& calls) {
  chaos_run played;
  outlive_terminal();
  const until_interrupted until(duration::max());
  for (const auto& step : plan.steps) {
    played.loads.push_back(calls.start(plan.per_second));
    if (const auto taken = take_step(common, step, until))
      until.pause(step.lasts);
    else
      played.objections.push_back(taken.error().message);
    played.loads.back()->stop_sending();
    if (!until.goes_on()) played.objections.emplace_back("it was interrupted");
    if (!played.objections.empty()) break;
  }
  const until_interrupted once_more(duration::max());
  for (const auto& step : plan.finally)
    if (const auto taken = take_step(common, step, once_more); !taken)
      played.objections.push_back(taken.error().message);
  return played;
}

void judge_plan(const common_options& common, const chaos_plan& plan, chaos_run played) {
  table rows({{"STEP"},
              {"CALLS", align::right},
              {"ERRORS", align::right},
              {"P50", align::right},
              {"P99", align::right}});
  json steps = json::array();
  std::uint64_t calls = 0, errors = 0;
  std::string first_error;
  auto& objections = played.objections;
  for (std::size_t i = 0; i < played.loads.size(); ++i) {
    const auto seen = sum_up(*played.loads[i]);
    const auto& line = plan.steps[i].line;
    calls += seen.calls;
    errors += seen.failed;
    if (const auto told = played.loads[i]->records().failures(); first_error.empty() && !told.empty())
      first_error = "; the first:\n" + told.front();
    if (seen.p99 > plan.p99_max)
      objections.push_back("in step " + std::to_string(i + 1) + " p99 is " + format_duration(seen.p99) +
                           ", and may be " + format_duration(plan.p99_max));
    rows.add({line.empty() ? "-" : line,
              std::to_string(seen.calls),
              {std::to_string(seen.failed), seen.failed > 0 ? colour::red : colour::plain},
              duration_text(to_micros(seen.p50)),
              duration_text(to_micros(seen.p99))});
    steps.push_back({{"run", line},
                     {"calls", seen.calls},
                     {"errors", seen.failed},
                     {"p50Micros", to_micros(seen.p50)},
                     {"p99Micros", to_micros(seen.p99)}});
  }
  const auto failure_count = std::to_string(errors) + " of " + std::to_string(calls) + " calls failed";
  if (errors > plan.errors_max)
    objections.push_back(failure_count + ", and " + std::to_string(plan.errors_max) + " may" + first_error);
  if (errors == calls) objections.emplace_back("no call was answered");
  if (common.format == format::table) rows.print();
  print_outcome(common, (objections.empty() ? "PASSED: " : "FAILED: ") + failure_count,
                {{"passed", objections.empty()},
                 {"calls", calls},
                 {"errors", errors},
                 {"steps", steps},
                 {"violations", objections}});
  if (!objections.empty()) throw stopped(failed, joined(objections, "\n"));
}

void chaos(const common_options& common, const std::string& path) {
  const auto plan = read_chaos_plan(path);
  connection to(common);
  canary_load calls(to);
  for (const auto& [method, params] : plan.calls) calls.add(method, params);
  judge_plan(common, plan, run_plan(common, plan, calls));
}

}  // namespace

void add_chaos_command(command_line& to) {
  const auto path = std::make_shared<std::string>();
  to.add_command("chaos", "Harms a cluster as a plan says, under load, and judges by what callers noticed.",
                 R"(  troupe chaos plan.toml

A plan:
  rate = 100                       # calls a second
  finally = ["resume cart-2"]      # at the end, whatever happened
  [[call]]
  method = "shop.Cart.get"
  params = '{"user": "user{1..100}"}'
  [[step]]
  run = "pause cart-2"             # a troupe command
  wait_after = "5s"                # until the next step
  [expect]
  errors = 0                       # in all
  p99 = "250ms"                    # in each step
)",
                 [&common = to.common, path] { chaos(common, *path); })
      ->add_option("PLAN", *path, "a file in TOML")
      ->required();
}

}  // namespace troupe::command
