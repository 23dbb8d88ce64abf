#include "load_run.hpp"

#include <algorithm>
#include <cmath>
#include <csignal>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <utility>

#include "../lib/until_interrupted.hpp"
#include "fan_out.hpp"
#include "output.hpp"
#include "parameters.hpp"
#include "simulator/chart.hpp"

namespace troupe::command {

namespace {

constexpr std::uint32_t load_in_flight_max = 20'000;

/// A bar for each step of 1, 2, 5.
void print_time_bars(const traffic::histogram& times) {
  constexpr std::uint64_t width = 50;
  table bars({{"BELOW", align::right}, {"CALLS", align::right}, {""}});
  std::uint64_t shown = 0;
  for (duration decade = 1us; shown < times.count(); decade *= 10)
    for (const int step : {1, 2, 5}) {
      const auto below = times.below(decade * step);
      if (below == 0 || shown == times.count()) continue;
      const auto calls = below - std::exchange(shown, below);
      bars.add({format_duration(decade * step), std::to_string(calls),
                std::string((calls * width + times.count() - 1) / times.count(), '#')});
    }
  print_line("");
  bars.print();
}

simulator::curve times_by_nines(const std::string& name, const traffic::histogram& times) {
  simulator::curve drawn{name, {}};
  for (int step = 0; std::pow(10, step / 20.) <= static_cast<double>(times.count()); ++step)
    drawn.points.emplace_back(step / 20., to_millis(times.quantile(1 - std::pow(10, -step / 20.))));
  return drawn;
}

}  // namespace

CLI::Option* add_load_options(CLI::App* command, load_options& into) {
  using texts = std::vector<std::string>;
  auto* const closed = command
                           ->add_option("--concurrency", into.in_flight,
                                        "a closed loop: so many at once, the next when one ends")
                           ->check(CLI::Range(1u, load_in_flight_max));
  command->add_option("--node", into.node, "only this node may answer")->type_name("NODE");
  add_duration(command, "--timeout", into.timeout, "of each call, in place of its method's");
  add_metadata_option(command, into.metadata);
  const auto expect = [&into](const texts& all) {
    for (const auto& each : all) into.expected.push_back(take(traffic::parse_threshold(each), usage_error));
  };
  command
      ->add_option_function<texts>("--expect", expect, "or the exit code is 1: p99=2ms,errors=0.1%,rate=5000")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->type_name("NAME=LIMIT");
  command->add_option("--chart", into.chart_file, "draws the times of each replica, as SVG")
      ->type_name("FILE");
  return closed;
}

traffic::recording open_recording(const std::string& path) {
  auto read = take(traffic::read_recording(path));
  for (const auto& flaw : read.flaws) std::fprintf(stderr, "troupe: %s\n", flaw.c_str());
  return read;
}

load_run::load_run(const connection& to, const std::string& service, const load_options& options,
                   traffic::plan what)
    : service_(service), options_(options) {
  const auto only = options.node.empty() ? node_id{} : to.require(options.node);
  what.in_flight = what.due ? load_in_flight_max : std::max(options.in_flight, 1u);
  what.make = [&, make = std::move(what.make)](std::uint64_t number) {
    auto made = make(number);
    if (!made) return made;
    (void)std::move(*made).to_node(only);
    if (options.timeout > 0ns) (void)std::move(*made).timeout(options.timeout);
    for (const auto& [key, value] : options.metadata) (void)std::move(*made).metadata(key, value);
    return made;
  };
  // Links are made now: their handshakes are no part of any call's time.
  const auto serving = to.serving(service);
  if (only &&
      std::none_of(serving.begin(), serving.end(), [&](const auto& one) { return one.id.node == only; }))
    throw stopped(nothing_there, options.node + " does not serve " + service + ": see troupe services");
  (void)fan_out(serving,
                [&](const auto& one) { return to.admin().node().to_node(one.id.node).timeout(ask_within); });

  const until_interrupted running(duration::max());
  progress_line progress;
  found_ = take(traffic::run_load(what, [&](std::uint64_t calls, std::uint64_t errors) {
    progress.show(std::to_string(calls) + " calls, " + std::to_string(errors) + " failed");
    if (!running.goes_on()) std::signal(SIGINT, SIG_DFL);  // a second time, no answer is waited for
    return running.goes_on();
  }));
  progress.show("");

  std::map<node_id, std::string> names{{node_id{}, "(not sent)"}};
  for (const auto& known : {serving, to.members()})
    for (const auto& one : known) names[one.id.node] = one.name;
  for (const auto& [id, counted] : found_.by_replica)
    replicas_[names.contains(id) ? names[id] : to_hex(id.value)] = counted;
}

double load_run::per_second(const traffic::call_stats& of) const {
  return static_cast<double>(of.calls) / to_seconds(found_.lasted);
}

void load_run::print() const {
  std::vector<column> columns{
      {"REPLICA"}, {"CALLS", align::right}, {"CALLS/S", align::right}, {"ERRORS", align::right}};
  for (const auto& each : traffic::quantiles) columns.push_back({std::string(each.name), align::right});
  table shown(std::move(columns));
  const auto add = [&](const std::string& name, const traffic::call_stats& of) {
    std::vector<cell> row{name,
                          std::to_string(of.calls),
                          fixed(per_second(of), 0),
                          {std::to_string(of.errors), of.errors > 0 ? colour::red : colour::plain}};
    for (const auto& each : traffic::quantiles)
      row.emplace_back(duration_text(to_micros(of.times.quantile(each.share))));
    shown.add(std::move(row));
  };
  for (const auto& [name, counted] : replicas_) add(name, counted);
  add("in all", all());
  shown.print();
  if (all().times.count() > 0) print_time_bars(all().times);
  for (const auto& [how, count] : all().errors_by_code)
    print_line("\n" + std::to_string(count) + " " + to_string(how) +
               ", the first: " + found_.first_errors.at(how));
  if (const auto late = found_.lateness.quantile(.99); late > 1ms && late > all().times.quantile(.99) / 10)
    print_line("\n1 of 100 calls left " + format_duration(late) +
               " late or more, which is in these times: this machine is busy, or the rate too high");
}

nlohmann::ordered_json load_run::as_json() const {
  using object = nlohmann::ordered_json;
  const auto of = [this](const traffic::call_stats& counted) {
    auto value = object::object(
        {{"calls", counted.calls}, {"perSecond", per_second(counted)}, {"errors", counted.errors}});
    auto& codes = value["codes"] = object::object();
    for (const auto& [how, count] : counted.errors_by_code) codes[to_string(how)] = count;
    for (const auto& each : traffic::quantiles)
      value["latencyMicros"][std::string(each.name)] = to_micros(counted.times.quantile(each.share));
    return value;
  };
  auto value = of(all());
  value["elapsedMicros"] = to_micros(found_.lasted);
  value["scheduleLagP99Micros"] = to_micros(found_.lateness.quantile(.99));
  auto& replicas = value["replicas"] = object::object();
  for (const auto& [name, counted] : replicas_) replicas[name] = of(counted);
  return value;
}

void load_run::conclude(std::vector<std::string> complaints) const {
  if (!options_.chart_file.empty()) {
    simulator::chart drawn{service_,
                           "nines: 1 is p90, 2 is p99, 3 is p99.9",
                           "ms",
                           simulator::scale::logarithmic,
                           {times_by_nines("in all", all().times)}};
    for (const auto& [name, counted] : replicas_) drawn.curves.push_back(times_by_nines(name, counted.times));
    if (const auto written = write_chart(drawn, options_.chart_file); !written)
      complaints.push_back(written.error().message);
  }
  for (const auto& expected : options_.expected)
    if (auto missed = expected(all(), found_.lasted); !missed.empty())
      complaints.push_back(std::move(missed));
  std::fflush(stdout);
  if (!complaints.empty()) throw stopped(failed, joined(complaints, "; "));
}

}  // namespace troupe::command
