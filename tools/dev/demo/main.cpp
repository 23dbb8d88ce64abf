// The Troupe demo. It starts a search cluster that indexes this machine's documentation, and sends it a
// steady load while also reading a stream from it. It then disrupts the cluster in six ways and reports the
// effect on callers.
//
//   troupe-demo                   runs for about a minute
//   troupe-demo --quick           runs for about 30 seconds
//   troupe-demo --dashboard       also starts the gateway with its dashboard
//   troupe-demo --keep-running    keeps the cluster running afterwards
//   troupe-demo -o json           prints the result to stdout as JSON; progress goes to stderr
#include <cstdio>
#include <filesystem>
#include <local_cluster/readiness.hpp>
#include <memory>

#include <CLI/CLI.hpp>
#include <signal.h>

#include "../../troupe/until_interrupted.hpp"
#include "fixture.hpp"
#include "incidents.hpp"
#include "live_view.hpp"
#include "output.hpp"
#include "report.hpp"
#include "runtime/clock.hpp"

namespace {

enum exit_code : int { passed = 0, calls_failed = 1, run_failed = 2 };

void print_heading(const std::string& text) { troupe::demo::print_wrapped("\n== " + text); }

exit_code report_failure(const std::string& message) {
  troupe::demo::print_wrapped("troupe-demo: " + message);
  return run_failed;
}

void print_hints(const troupe::demo::fixture& env, bool keep_running) {
  using troupe::demo::print_wrapped;
#ifndef __OPTIMIZE__
  print_wrapped("This build is unoptimized, so its latencies are not benchmarks.");
#endif
  if (env.dashboard_url().empty()) {
    print_wrapped("To watch the cluster in a browser, run the demo with --dashboard.");
  } else {
    print_wrapped("Dashboard: " + env.dashboard_url());
    if (!keep_running) print_wrapped("To explore the dashboard after the demo, pass --keep-running.");
  }
  print_wrapped(
      "Each line below ends with the percentage of a shard's calls that each of its replicas received.");
}

/// Restarts the load and keeps the cluster running until Ctrl+C, so that the user can explore it.
void run_until_interrupted(troupe::demo::fixture& env, const troupe::demo::settings& config) {
  env.start_load(config);
  print_heading("the cluster and its load keep running; press Ctrl+C to stop");
  if (!env.dashboard_url().empty()) troupe::demo::print_wrapped("Dashboard: " + env.dashboard_url());
  const troupe::until_interrupted running(troupe::duration::max());
  while (running.should_continue()) running.pause(std::chrono::seconds(1));
}

/// Returns false, and prints the end of the node's log, if a node has exited that the demo did not kill on
/// purpose. Such a crash would otherwise go unnoticed, because calls fail over to other replicas.
bool check_no_node_crashed(troupe::demo::fixture& env) {
  using namespace troupe;
  for (const auto& node : env.cluster().nodes()) {
    if (node.state != local::process_state::exited || node.name == demo::killed_node) continue;
    report_failure(node.name + " exited unexpectedly: " + node.exit_reason);
    for (const auto& line : local::tail_log(node.log, 5)) demo::print_wrapped("  " + line);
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
  parser.add_flag("--dashboard", config.dashboard, "also start the gateway with its dashboard");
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
  if (!started) return report_failure(started.error().message);
  auto& env = **started;
  demo::results report;
  report.processes = env.cluster().nodes().size();
  print_heading(std::to_string(report.processes) +
                " processes are ready; starting a steady load of queries and clicks");
  print_hints(env, keep_running);
  const auto start_time = runtime::now();
  {
    const demo::live_view view(env);
    std::this_thread::sleep_for(quick ? std::chrono::milliseconds(2500) : std::chrono::seconds(5));
    auto incidents =
        demo::run_incidents(env, quick ? std::chrono::seconds(4) : std::chrono::seconds(10), print_heading);
    if (!incidents) return report_failure(incidents.error().message);
    report.incidents = std::move(*incidents);
  }
  if (!check_no_node_crashed(env)) return run_failed;
  const auto duplicates = env.stop_and_count_duplicates();
  if (!duplicates) return report_failure(duplicates.error().message);
  report.executed_twice = *duplicates;
  report.length = runtime::now() - start_time;
  add_call_totals(env, start_time, report);
  if (format == "json")
    std::puts(demo::format_as_json(report).c_str());
  else
    demo::print_wrapped(demo::format_as_table(report), stdout);
  std::fflush(stdout);
  if (keep_running) run_until_interrupted(env, config);
  return report.passed() ? passed : calls_failed;
}
