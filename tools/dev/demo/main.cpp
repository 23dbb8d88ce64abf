// The Troupe demo. It starts a search cluster that indexes this machine's documentation, and sends it a
// steady load while also reading a stream from it. It then disrupts the cluster in six ways and reports the
// effect on callers.
//
//   troupe-demo                   runs for about a minute
//   troupe-demo --quick           runs for about 30 seconds
//   troupe-demo --keep-running    keeps the cluster and its dashboard running afterwards
//   troupe-demo -o json           prints the result to stdout as JSON; progress goes to stderr
#include <cstdio>
#include <filesystem>
#include <local_cluster/readiness.hpp>
#include <memory>

#include <CLI/CLI.hpp>
#include <signal.h>

#include "../../troupe/until_interrupted.hpp"
#include "actors/clock.hpp"
#include "fixture.hpp"
#include "incidents.hpp"
#include "live_view.hpp"
#include "report.hpp"

namespace {

enum exit_code : int { passed = 0, calls_failed = 1, run_failed = 2 };

void print_heading(const std::string& text) { std::fprintf(stderr, "\n== %s\n", text.c_str()); }

/// Restarts the load and keeps the cluster running until Ctrl+C, so that the user can explore the dashboard.
void run_until_interrupted(troupe::demo::fixture& env, const troupe::demo::settings& config) {
  env.start_load(config);
  print_heading("the cluster and its load keep running; the dashboard is at " + env.dashboard_url() +
                "; press Ctrl+C to stop");
  const troupe::until_interrupted running(troupe::duration::max());
  while (running.should_continue()) running.pause(std::chrono::seconds(1));
}

/// Returns false, and prints the end of the node's log, if a node has exited that the demo did not kill on
/// purpose. Such a crash would otherwise go unnoticed, because calls fail over to other replicas.
bool check_no_node_crashed(troupe::demo::fixture& env) {
  using namespace troupe;
  for (const auto& node : env.cluster().nodes()) {
    if (node.state != local::process_state::exited || node.name == demo::killed_node) continue;
    std::fprintf(stderr, "troupe-demo: %s exited unexpectedly: %s\n", node.name.c_str(),
                 node.exit_reason.c_str());
    for (const auto& line : local::tail_log(node.log, 5)) std::fprintf(stderr, "  %s\n", line.c_str());
    return false;
  }
  return true;
}

void add_call_totals(troupe::demo::fixture& env, troupe::time_point start_time,
                     troupe::demo::results& report) {
  const auto queries = env.queries().wait(), clicks = env.clicks().wait();
  report.calls = queries.all.calls;
  report.failed = queries.all.errors;
  report.overall = env.queries().summarize(start_time, troupe::runtime::now());
  report.non_idempotent_calls = clicks.all.calls;
  report.non_idempotent_failed = clicks.all.errors;
  for (const auto& failure : queries.first_errors) report.failures.push_back(failure.message);
  report.stream = env.ticks();
}

}  // namespace

int main(int argc, char** argv) {
  using namespace troupe;
  CLI::App parser(
      "Run a cluster, disrupt it in six ways and report the effect on its callers.\n"
      "Exit codes:\n"
      "  0  no idempotent call failed, no non-idempotent call ran twice, and the stream was intact\n"
      "  1  one of these checks failed\n"
      "  2  the demo could not run");
  bool quick = false;
  bool keep_running = false;
  std::string format = "table";
  demo::settings config;
  config.cluster_file = TROUPE_SEARCH_EXAMPLE;
  parser.add_flag("--quick", quick, "run for about 30 seconds instead of a minute");
  parser.add_flag("--keep-running", keep_running,
                  "keep the cluster and its load running afterwards, until Ctrl+C");
  parser.add_option("-o,--output", format, "output format: table or json")
      ->check(CLI::IsMember({"table", "json"}));
  parser.add_option("--rate", config.queries_per_second, "queries per second")
      ->check(CLI::Range(1., 100'000.));
  CLI11_PARSE(parser, argc, argv);
  signal(SIGPIPE, SIG_IGN);

  print_heading("starting a cluster from " + config.cluster_file.string());
  auto started = demo::fixture::start(config);
  if (!started) return std::fprintf(stderr, "troupe-demo: %s\n", started.error().message.c_str()), run_failed;
  auto& env = **started;
  demo::results report;
  report.processes = env.cluster().nodes().size();
  print_heading(std::to_string(report.processes) +
                " processes are ready; starting a steady load of queries and clicks");
  print_heading("watch the cluster in its dashboard: " + env.dashboard_url());
  if (!keep_running) print_heading("to explore the dashboard after the demo, pass --keep-running");
  const auto start_time = runtime::now();
  {
    const demo::live_view view(env);
    std::this_thread::sleep_for(quick ? std::chrono::milliseconds(2500) : std::chrono::seconds(5));
    auto incidents =
        demo::run_incidents(env, quick ? std::chrono::seconds(4) : std::chrono::seconds(10), print_heading);
    if (!incidents)
      return std::fprintf(stderr, "troupe-demo: %s\n", incidents.error().message.c_str()), run_failed;
    report.incidents = std::move(*incidents);
  }
  if (!check_no_node_crashed(env)) return run_failed;
  const auto duplicates = env.stop_and_count_duplicates();
  if (!duplicates)
    return std::fprintf(stderr, "troupe-demo: %s\n", duplicates.error().message.c_str()), run_failed;
  report.executed_twice = *duplicates;
  report.length = runtime::now() - start_time;
  add_call_totals(env, start_time, report);
  std::printf("%s\n",
              (format == "json" ? demo::format_as_json(report) : demo::format_as_table(report)).c_str());
  std::fflush(stdout);
  if (keep_running) run_until_interrupted(env, config);
  return report.passed() ? passed : calls_failed;
}
