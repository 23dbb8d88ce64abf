// `troupe chaos` runs a chaos experiment. It executes the steps of a plan while sending a steady load to the
// cluster, then checks the errors and latency that the callers saw.
//
// Each step runs this executable as a subprocess, so a plan can use any `troupe` command. Each step also has
// its own load generator, so a call counts toward the step in which it was scheduled, however late it
// completes.
#include <cstdio>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>

#include "../caller_options.hpp"
#include "../canary_load.hpp"
#include "../chaos_plan.hpp"
#include "../command_line.hpp"
#include "../output.hpp"
#include "../parameters.hpp"
#include "../subprocess.hpp"
#include "runtime/clock.hpp"
#include "until_interrupted.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

struct chaos_options {
  std::string path;
  caller_options caller;
};

struct chaos_run {
  std::vector<std::unique_ptr<load::generator>> loads;  // One load generator per started step.
  std::vector<std::string> violations;                  // Why the experiment failed; empty if it passed.
};

/// Runs the step's `troupe` command as a subprocess, passing on the cluster and credential options in
/// `common`. If the command fails or times out, returns an error whose message starts with the command line.
result<void> run_step(const common_options& common, const chaos_step& step,
                      const until_interrupted& interrupt_guard) {
  if (step.words.empty()) return {};
  if (common.format == format::table)
    std::fprintf(stderr, "troupe %s\n", escape_control_characters(step.line).c_str());
  auto args = step.words;
  for (const auto& [option, value] : {std::pair{"--cluster=", common.cluster},
                                      {"--address=", common.address},
                                      {"--keyring=", common.keyring},
                                      {"--certificate=", common.certificate},
                                      {"--certificate-key=", common.certificate_key},
                                      {"--certificate-authority=", common.certificate_authority}})
    if (!value.empty()) args.insert(args.begin(), option + value);
  for (const auto& rule : common.served_by) args.insert(args.begin(), "--served-by=" + rule);
  const auto deadline = runtime::now() + step.timeout;
  const auto status = run_subprocess(std::filesystem::read_symlink("/proc/self/exe"), args, [&] {
    return interrupt_guard.should_continue() && runtime::now() < deadline;
  });
  if (status) return {};
  const auto reason =
      runtime::now() < deadline ? status.error().message : "timed out after " + format_duration(step.timeout);
  return error{status.error().code, step.line + ": " + reason};
}

chaos_run run_plan(const common_options& common, const chaos_plan& plan, canary_load& canary) {
  chaos_run experiment;
  outlive_terminal();
  const until_interrupted interrupt_guard(duration::max());
  for (const auto& step : plan.steps) {
    experiment.loads.push_back(canary.start(plan.per_second));
    if (const auto status = run_step(common, step, interrupt_guard))
      interrupt_guard.pause(step.wait_after);
    else
      experiment.violations.push_back(status.error().message);
    experiment.loads.back()->stop();
    if (!interrupt_guard.should_continue())
      experiment.violations.emplace_back("the experiment was interrupted");
    if (!experiment.violations.empty()) break;
  }
  // After Ctrl-C, `interrupt_guard` would cancel every further step. Use a new guard so that the cleanup
  // steps still run.
  const until_interrupted cleanup_guard(duration::max());
  for (const auto& step : plan.finally)
    if (const auto status = run_step(common, step, cleanup_guard); !status)
      experiment.violations.push_back(status.error().message);
  return experiment;
}

void evaluate_experiment(const common_options& common, const chaos_plan& plan, chaos_run experiment) {
  table output({{"STEP"},
                {"CALLS", align::right},
                {"ERRORS", align::right},
                {"P50", align::right},
                {"P99", align::right}});
  json steps = json::array();
  std::uint64_t calls = 0, errors = 0;
  std::string first_error;
  auto& violations = experiment.violations;
  for (std::size_t i = 0; i < experiment.loads.size(); ++i) {
    const auto report = experiment.loads[i]->finish(canary_drain_timeout);
    const auto summary = experiment.loads[i]->summarize();
    const auto& line = plan.steps[i].line;
    calls += summary.calls;
    errors += summary.failed;
    if (first_error.empty() && summary.failed > 0) first_error = "; first error:\n" + report.first_error();
    if (summary.p99 > plan.max_p99)
      violations.push_back("step " + std::to_string(i + 1) + ": p99 latency was " +
                           format_duration(summary.p99) + ", above the limit of " +
                           format_duration(plan.max_p99));
    output.add_row({line.empty() ? "-" : line,
                    std::to_string(summary.calls),
                    {std::to_string(summary.failed), summary.failed > 0 ? color::red : color::plain},
                    format_micros(to_micros(summary.p50)),
                    format_micros(to_micros(summary.p99))});
    steps.push_back({{"run", line},
                     {"calls", summary.calls},
                     {"errors", summary.failed},
                     {"p50Micros", to_micros(summary.p50)},
                     {"p99Micros", to_micros(summary.p99)}});
  }
  const auto failure_count = std::to_string(errors) + " of " + std::to_string(calls) + " calls failed";
  if (errors > plan.max_errors)
    violations.push_back(failure_count + ", above the limit of " + std::to_string(plan.max_errors) +
                         first_error);
  if (errors == calls) violations.emplace_back("no call succeeded");
  if (common.format == format::table) output.print();
  print_outcome(common, (violations.empty() ? "PASSED: " : "FAILED: ") + failure_count,
                {{"passed", violations.empty()},
                 {"calls", calls},
                 {"errors", errors},
                 {"steps", steps},
                 {"violations", violations}});
  if (!violations.empty()) throw command_error(exit_failed, join_strings(violations, "\n"));
}

void run_chaos(const common_options& common, const chaos_options& options) {
  const auto plan = read_chaos_plan(options.path);
  auto caller = options.caller;
  caller.metadata.insert(caller.metadata.begin(), plan.metadata.begin(), plan.metadata.end());
  connection cluster(common);
  canary_load canary(cluster, std::move(caller));
  for (const auto& [method, params] : plan.calls) canary.add_method(method, params);
  evaluate_experiment(common, plan, run_plan(common, plan, canary));
}

}  // namespace

void add_chaos_command(command_line& cli) {
  const auto options = std::make_shared<chaos_options>();
  auto* command =
      cli.add_command("chaos", "Run a fault injection plan under load and check errors and latency",
                      R"(  troupe chaos plan.toml

Example plan:
  rate = 100                       # calls per second
  finally = ["resume cart-2"]      # cleanup commands, run even if a step fails
  metadata = {tenant = "acme"}     # sent with every call
  [[call]]
  method = "shop.Cart.get"
  params = '{"user": "user{1..100}"}'
  [[step]]
  run = "pause cart-2"             # any troupe command
  wait_after = "5s"                # delay before the next step
  [expect]
  errors = 0                       # maximum number of failed calls in the whole run
  p99 = "250ms"                    # maximum p99 latency in each step
)",
                      [&common = cli.common, options] { run_chaos(common, *options); });
  command->add_option("PLAN", options->path, "path to the plan, in TOML")->required();
  add_caller_options(command, options->caller);
}

}  // namespace troupe::command
