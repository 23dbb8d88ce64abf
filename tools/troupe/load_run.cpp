#include "load_run.hpp"

#include <algorithm>
#include <atomic>
#include <cmath>
#include <csignal>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <utility>

#include "command_line.hpp"
#include "fan_out.hpp"
#include "load/chart.hpp"
#include "output.hpp"
#include "until_interrupted.hpp"

namespace troupe::command {

namespace {

constexpr std::uint32_t max_load_concurrency = 20'000;

/// Prints `latencies` as a text bar chart. The buckets end at 1, 2, 5, 10, 20, 50, ... microseconds.
void print_latency_histogram(const load::histogram& latencies) {
  constexpr std::uint64_t width = 50;
  table bars({{"UPPER BOUND", align::right}, {"CALLS", align::right}, {""}});
  std::uint64_t calls_printed = 0;
  for (duration decade = 1us; calls_printed < latencies.count(); decade *= 10)
    for (const int step : {1, 2, 5}) {
      const auto below = latencies.count_below(decade * step);
      if (below == 0 || calls_printed == latencies.count()) continue;
      const auto calls = below - std::exchange(calls_printed, below);
      bars.add_row({format_duration(decade * step), std::to_string(calls),
                    std::string((calls * width + latencies.count() - 1) / latencies.count(), '#')});
    }
  print_line("");
  bars.print();
}

curve latency_percentile_curve(const std::string& name, const load::histogram& latencies) {
  troupe::curve curve{name, {}};
  for (int step = 0; std::pow(10, step / 20.) <= static_cast<double>(latencies.count()); ++step)
    curve.points.emplace_back(step / 20., to_millis(latencies.quantile(1 - std::pow(10, -step / 20.))));
  return curve;
}

/// Runs `plan` until it ends or the user interrupts it. Throws `command_error` if a call cannot be created.
load::report run_with_progress(load::plan plan, const call_source& source, net::event_loop* loop) {
  const until_interrupted running(duration::max());
  result<void> status;
  std::atomic<bool> has_failed = false;
  const auto start_call = [&](std::uint64_t number, load::completion done) {
    if (has_failed) return done(code::cancelled);
    auto pending = source(number);
    if (!pending) {
      status = pending.error();
      has_failed = true;
      return done(code::cancelled);
    }
    std::move(*pending).then(std::move(done));
  };
  load::generator calls(std::move(plan), start_call, runtime::now(), loop);
  progress_line progress;
  while (!calls.wait_for(100ms)) {
    if (!running.should_continue()) std::signal(SIGINT, SIG_DFL);  // a second Ctrl+C exits immediately
    if (!running.should_continue() || has_failed) calls.stop();
    const auto totals = calls.totals();
    progress.show(std::to_string(totals.calls) + " calls, " + std::to_string(totals.errors) + " failed");
  }
  progress.show("");
  value_or_throw(std::move(status));
  return calls.finish();
}

}  // namespace

CLI::Option* add_load_options(CLI::App* command, load_options& options) {
  using string_list = std::vector<std::string>;
  auto* const concurrency = command
                                ->add_option("--concurrency", options.concurrency,
                                             "run a closed loop that keeps this many calls in flight")
                                ->check(CLI::Range(1u, max_load_concurrency));
  command->add_option("--node", options.node, "send all calls to this node")->type_name("NODE");
  add_duration_option(command, "--timeout", options.timeout,
                      "timeout of each call (default: the method's timeout)");
  add_caller_options(command, options.caller);
  const auto parse_thresholds = [&options](const string_list& specs) {
    for (const auto& spec : specs)
      options.thresholds.push_back(value_or_throw(traffic::parse_threshold(spec), exit_usage));
  };
  command
      ->add_option_function<string_list>(
          "--expect", parse_thresholds,
          "exit with code 1 unless these thresholds are met, e.g. p99=2ms,errors=0.1%,rate=5000")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->type_name("NAME=LIMIT");
  command
      ->add_option("--chart", options.chart_file, "write an SVG chart of each replica's latency to this file")
      ->type_name("FILE");
  return concurrency;
}

load_run::load_run(const connection& cluster, const std::string& service, const load_options& options,
                   load::plan plan, const call_source& source, net::event_loop* loop)
    : service_(service), options_(options) {
  const auto pinned_node = options.node.empty() ? node_id{} : cluster.require_node(options.node);
  plan.max_in_flight = plan.scheduled_time ? max_load_concurrency : std::max(options.concurrency, 1u);
  const auto make_call = [&](std::uint64_t number) {
    auto pending = source(number);
    if (!pending) return pending;
    (void)std::move(*pending).to_node(pinned_node);
    if (options.timeout > 0ns) (void)std::move(*pending).timeout(options.timeout);
    options.caller.apply_to(*pending);
    return pending;
  };
  // Open a connection to every replica with a throwaway admin call before the test starts, so that handshakes
  // are not included in the measured latency.
  const auto serving = cluster.members_serving(service);
  if (pinned_node && std::none_of(serving.begin(), serving.end(),
                                  [&](const auto& member) { return member.id.node == pinned_node; }))
    throw command_error(exit_not_found,
                        options.node + " does not serve " + service + "; see troupe services");
  (void)fan_out(serving, [&](const auto& member) {
    return cluster.admin().node().to_node(member.id.node).timeout(admin_call_timeout);
  });

  result_ = run_with_progress(std::move(plan), make_call, loop);

  std::map<node_id, std::string> names{{node_id{}, "(not sent)"}};
  for (const auto& members : {serving, cluster.members()})
    for (const auto& member : members) names[member.id.node] = member.name;
  for (const auto& [id, stats] : result_.by_replica)
    replicas_[names.contains(id) ? names[id] : to_hex(id.value)] = stats;
}

double load_run::per_second(const load::call_stats& stats) const {
  return static_cast<double>(stats.calls) / to_seconds(result_.elapsed);
}

/// In a closed loop, a call's schedule lag is the time that it took to build.
bool load_run::is_client_bound() const {
  const auto& lag = result_.schedule_lag;
  return options_.concurrency > 0 && total().latencies.quantile(.5) > 1ms &&
         lag.quantile(.5) * lag.count() > result_.elapsed / 2;
}

void load_run::print() const {
  std::vector<column> columns{
      {"REPLICA"}, {"CALLS", align::right}, {"CALLS/S", align::right}, {"ERRORS", align::right}};
  for (const auto& quantile : load::quantiles) columns.push_back({std::string(quantile.name), align::right});
  table rows(std::move(columns));
  const auto add_stats_row = [&](const std::string& name, const load::call_stats& stats) {
    std::vector<cell> row{name,
                          std::to_string(stats.calls),
                          format_fixed(per_second(stats), 0),
                          {std::to_string(stats.errors), stats.errors > 0 ? color::red : color::plain}};
    for (const auto& quantile : load::quantiles)
      row.emplace_back(format_micros(to_micros(stats.latencies.quantile(quantile.fraction))));
    rows.add_row(std::move(row));
  };
  for (const auto& [name, stats] : replicas_) add_stats_row(name, stats);
  add_stats_row("total", total());
  rows.print();
  if (total().latencies.count() > 0) print_latency_histogram(total().latencies);
  for (const auto& failure : result_.first_errors)
    print_line("\n" + std::to_string(total().errors_by_code.at(failure.code)) + " " +
               to_string(failure.code) + ", first error: " + failure.message);
  if (const auto lag = result_.schedule_lag.quantile(.99);
      lag > 1ms && lag > total().latencies.quantile(.99) / 10)
    print_line("\n1% of calls were sent at least " + format_duration(lag) + " late, because " +
               (result_.has_reached_max_in_flight
                    ? std::to_string(max_load_concurrency) + " calls were waiting for a response"
                    : "this machine is busy, or this command cannot build them fast enough") +
               "; the latencies above include that delay");
  else if (is_client_bound())
    print_line(
        "\nThis command spent most of its time building calls, and cannot read responses meanwhile; the "
        "latencies above include that delay, so lower --concurrency");
}

nlohmann::ordered_json load_run::as_json() const {
  using object = nlohmann::ordered_json;
  const auto stats_to_json = [this](const load::call_stats& stats) {
    auto value =
        object::object({{"calls", stats.calls}, {"perSecond", per_second(stats)}, {"errors", stats.errors}});
    auto& codes = value["codes"] = object::object();
    for (const auto& [status, count] : stats.errors_by_code) codes[to_string(status)] = count;
    for (const auto& quantile : load::quantiles)
      value["latencyMicros"][std::string(quantile.name)] =
          to_micros(stats.latencies.quantile(quantile.fraction));
    return value;
  };
  auto value = stats_to_json(total());
  value["elapsedMicros"] = to_micros(result_.elapsed);
  value["scheduleLagP99Micros"] = to_micros(result_.schedule_lag.quantile(.99));
  auto& replicas = value["replicas"] = object::object();
  for (const auto& [name, stats] : replicas_) replicas[name] = stats_to_json(stats);
  return value;
}

void load_run::finish() const {
  std::vector<std::string> failures;
  if (!options_.chart_file.empty()) {
    troupe::chart chart{service_,
                        "percentile in nines (1 = p90, 2 = p99, 3 = p99.9)",
                        "ms",
                        axis_scale::logarithmic,
                        {latency_percentile_curve("total", total().latencies)}};
    for (const auto& [name, stats] : replicas_)
      chart.curves.push_back(latency_percentile_curve(name, stats.latencies));
    if (const auto written = write_chart(chart, options_.chart_file); !written)
      failures.push_back(written.error().message);
  }
  for (const auto& threshold : options_.thresholds)
    if (auto violation = threshold(total(), result_.elapsed); !violation.empty())
      failures.push_back(std::move(violation));
  std::fflush(stdout);
  if (!failures.empty()) throw command_error(exit_failed, join_strings(failures, "; "));
}

}  // namespace troupe::command
