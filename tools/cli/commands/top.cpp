// `troupe top` shows live request rates, latency and errors per method and replica. It polls the replicas'
// cumulative counters and reports the difference between consecutive polls.
#include <algorithm>
#include <array>
#include <cstdio>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <tuple>
#include <vector>

#include <unistd.h>

#include "../../lib/until_interrupted.hpp"
#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "wire/text.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;
using wire::text_of;

struct top_options {
  std::string node;
  std::string service;
  duration interval = std::chrono::seconds(1);
  duration run_time = duration::max();
  std::size_t max_rows = 30;
};

/// The request counts and latency histogram of one method on one replica.
struct method_counters {
  std::vector<std::uint64_t> counts_by_code;  // Indexed by status code.
  // The latency histogram. Each bucket is (upper bound in microseconds, number of calls).
  std::vector<std::pair<std::uint64_t, std::uint64_t>> latency_buckets;

  std::uint64_t total_calls() const {
    std::uint64_t total = 0;
    for (const auto count : counts_by_code) total += count;
    return total;
  }
  /// Returns the increase since `before`. If a counter has decreased, the replica was restarted, and the
  /// current values are returned unchanged.
  method_counters since(const method_counters& before) const {
    auto delta = *this;
    for (std::size_t i = 0; i < counts_by_code.size() && i < before.counts_by_code.size(); ++i) {
      if (counts_by_code[i] < before.counts_by_code[i]) return *this;
      delta.counts_by_code[i] -= before.counts_by_code[i];
    }
    for (std::size_t i = 0; i < latency_buckets.size() && i < before.latency_buckets.size(); ++i)
      delta.latency_buckets[i].second -=
          std::min(before.latency_buckets[i].second, latency_buckets[i].second);
    return delta;
  }
  /// Returns the `q`-quantile of the latency in microseconds, interpolated linearly within a bucket. Returns
  /// 0 if the histogram is empty.
  std::uint64_t quantile(double q) const {
    std::uint64_t total = 0;
    for (const auto& [upper_bound, count] : latency_buckets) total += count;
    double remaining = q * static_cast<double>(total);
    std::uint64_t lower_bound = 0;
    for (const auto& [upper_bound, count] : latency_buckets) {
      if (count > 0 && remaining <= static_cast<double>(count))
        return upper_bound == UINT64_MAX
                   ? lower_bound
                   : lower_bound + static_cast<std::uint64_t>(static_cast<double>(upper_bound - lower_bound) *
                                                              remaining / static_cast<double>(count));
      remaining -= static_cast<double>(count);
      lower_bound = upper_bound;
    }
    return 0;
  }
};

using replica_method = std::tuple<std::string, std::string, std::string>;  // Service, method and node.
using totals_snapshot = std::map<replica_method, method_counters>;

enum class unreachable_nodes : bool { warn, ignore };

totals_snapshot fetch_method_totals(const connection& cluster, const std::string& service,
                                    const std::string& node, unreachable_nodes on_unreachable) {
  totals_snapshot snapshot;
  const auto nodes = cluster.live_members(node);
  const auto responses = fan_out(nodes, [&](const auto& member) {
    return cluster.admin().services().to_node(member.id.node).timeout(admin_call_timeout);
  });
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (!responses[i]) {
      if (on_unreachable == unreachable_nodes::warn) warn_node_missing(nodes[i].name, responses[i].error());
      continue;
    }
    for (const auto service_info : responses[i]->getServices()) {
      if (service.empty() ? text_of(service_info.getName()) == admin_service_name
                          : text_of(service_info.getName()) != service)
        continue;
      for (const auto method : service_info.getMethods()) {
        auto& totals = snapshot[{text_of(service_info.getName()), text_of(method.getName()), nodes[i].name}];
        for (const auto count : method.getCountsByCode()) totals.counts_by_code.push_back(count);
        for (const auto bucket : method.getDurations())
          totals.latency_buckets.emplace_back(bucket.getUpperBoundMicros(), bucket.getCount());
      }
    }
  }
  return snapshot;
}

struct top_row {
  const replica_method* key;
  method_counters totals;
  double rate = 0;
  double share = 0;  // This replica's fraction of all calls to the method.
};

std::vector<top_row> compute_top_rows(const totals_snapshot& before, const totals_snapshot& after,
                                      duration elapsed) {
  std::vector<top_row> rows;
  std::map<std::pair<std::string, std::string>, double> rates;
  for (const auto& [key, current] : after) {
    const auto previous = before.find(key);
    auto delta = previous == before.end() ? current : current.since(previous->second);
    const double rate = static_cast<double>(delta.total_calls()) / to_seconds(elapsed);
    if (rate == 0) continue;
    rates[{std::get<0>(key), std::get<1>(key)}] += rate;
    rows.push_back({&key, std::move(delta), rate});
  }
  for (auto& row : rows) row.share = row.rate / rates[{std::get<0>(*row.key), std::get<1>(*row.key)}];
  std::stable_sort(rows.begin(), rows.end(), [&](const auto& a, const auto& b) { return a.rate > b.rate; });
  return rows;
}

/// Formats the error rate and the most frequent error code, such as "2.1 % NOT_FOUND".
std::string format_error_rate(const method_counters& totals) {
  const auto total = totals.total_calls();
  if (totals.counts_by_code.empty() || total == totals.counts_by_code[0]) return "-";
  const auto most_frequent = std::max_element(totals.counts_by_code.begin() + 1, totals.counts_by_code.end());
  std::array<char, 32> share{};
  std::snprintf(share.data(), share.size(), "%.1f %% ",
                100. * static_cast<double>(total - totals.counts_by_code[0]) / static_cast<double>(total));
  return share.data() + to_string(static_cast<code>(most_frequent - totals.counts_by_code.begin()));
}

std::string format_rounded(double number) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), number < 10 ? "%.1f" : "%.0f", number);
  return text.data();
}

void print_top_table(const std::vector<top_row>& rows, std::size_t max_rows) {
  if (::isatty(STDOUT_FILENO) == 1) std::fputs("\x1b[H\x1b[J", stdout);
  table output({{"METHOD"},
                {"REPLICA"},
                {"CALLS/S", align::right},
                {"SHARE", align::right},
                {"P50", align::right},
                {"P99", align::right},
                {"ERRORS"}});
  for (std::size_t i = 0; i < std::min(rows.size(), max_rows); ++i) {
    const auto& [key, totals, rate, share] = rows[i];
    const auto& [service, method, node] = *key;
    const auto errors = format_error_rate(totals);
    output.add_row({service + "." + (method.empty() ? "?" : method), node, format_rounded(rate),
                    format_rounded(100 * share) + " %", format_micros(totals.quantile(.5)),
                    format_micros(totals.quantile(.99)),
                    cell(errors, errors == "-" ? color::plain : color::yellow)});
  }
  output.print();
  if (rows.empty()) std::puts("no calls were observed");
  if (rows.size() > max_rows)
    std::printf("%zu more rows are hidden; raise --limit to show them\n", rows.size() - max_rows);
  std::fflush(stdout);
}

void print_top_json(const std::vector<top_row>& rows) {
  json methods = json::array();
  for (const auto& [key, totals, rate, share] : rows)
    methods.push_back(json::object(
        {{"service", std::get<0>(*key)},
         {"method", std::get<1>(*key)},
         {"replica", std::get<2>(*key)},
         {"callsPerSecond", rate},
         {"share", share},
         {"p50Micros", totals.quantile(.5)},
         {"p99Micros", totals.quantile(.99)},
         {"errors", totals.total_calls() - (totals.counts_by_code.empty() ? 0 : totals.counts_by_code[0])}}));
  std::puts(format_json(json::object({{"methods", std::move(methods)}}), layout::one_line).c_str());
  std::fflush(stdout);
}

void run_top(const common_options& common, const top_options& options) {
  const connection cluster(common);
  if (!options.service.empty()) (void)cluster.members_serving(options.service);
  auto before = fetch_method_totals(cluster, options.service, options.node, unreachable_nodes::warn);
  const until_interrupted interrupt_guard(options.run_time);
  for (auto previous_time = std::chrono::steady_clock::now(); interrupt_guard.should_continue();) {
    interrupt_guard.pause(options.interval);
    auto after = fetch_method_totals(cluster, options.service, options.node, unreachable_nodes::ignore);
    const auto current_time = std::chrono::steady_clock::now();
    const auto rows = compute_top_rows(before, after, current_time - previous_time);
    common.format == format::json ? print_top_json(rows) : print_top_table(rows, options.max_rows);
    before = std::move(after);
    previous_time = current_time;
  }
}

}  // namespace

void add_top_command(command_line& cli) {
  const auto options = std::make_shared<top_options>();
  auto* command = cli.add_command(
      "top", "Show live request rates, latency and errors per method and replica",
      "  troupe top\n  troupe top shop.Cart --interval 5s\n  troupe top --duration 1s -o json\n",
      [&common = cli.common, options] { run_top(common, *options); });
  command->add_option("SERVICE", options->service, "show only this service");
  command->add_option("--node", options->node, "show only requests served by this node")->type_name("NODE");
  add_duration_option(command, "--interval", options->interval, "time between updates (default: 1s)");
  add_duration_option(command, "--duration", options->run_time,
                      "stop after this time (default: run until interrupted)");
  command->add_option("--limit", options->max_rows, "maximum number of table rows (default: 30)")
      ->check(CLI::Range(1, 1000))
      ->type_name("N");
}

}  // namespace troupe::command
