// top: what the services of a cluster are doing, again and again.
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
  duration every = std::chrono::seconds(1);
  duration how_long = duration::max();
  std::size_t most = 30;
};

/// Of one method at one replica, since its start or since a moment.
struct totals {
  std::vector<std::uint64_t> ended;                           // by code
  std::vector<std::pair<std::uint64_t, std::uint64_t>> took;  // at most so many us: how many

  std::uint64_t sum() const {
    std::uint64_t all = 0;
    for (const auto count : ended) all += count;
    return all;
  }
  /// What came since; all of it where the replica was started anew.
  totals since(const totals& before) const {
    auto grown = *this;
    for (std::size_t i = 0; i < ended.size() && i < before.ended.size(); ++i) {
      if (ended[i] < before.ended[i]) return *this;
      grown.ended[i] -= before.ended[i];
    }
    for (std::size_t i = 0; i < took.size() && i < before.took.size(); ++i)
      grown.took[i].second -= std::min(before.took[i].second, took[i].second);
    return grown;
  }
  /// Below which a share `q` of the times lies, interpolated within a bucket; 0 without any.
  std::uint64_t quantile(double q) const {
    std::uint64_t all = 0;
    for (const auto& [most, count] : took) all += count;
    double left = q * static_cast<double>(all);
    std::uint64_t least = 0;
    for (const auto& [most, count] : took) {
      if (count > 0 && left <= static_cast<double>(count))
        return most == UINT64_MAX ? least
                                  : least + static_cast<std::uint64_t>(static_cast<double>(most - least) *
                                                                       left / static_cast<double>(count));
      left -= static_cast<double>(count);
      least = most;
    }
    return 0;
  }
};

using replica_method = std::tuple<std::string, std::string, std::string>;  // service, method, node
using snapshot = std::map<replica_method, totals>;

enum class missing_nodes : bool { are_said, were_said };

snapshot look(const connection& to, const std::string& service, const std::string& node,
              missing_nodes missing) {
  snapshot all;
  const auto asked = to.answering(node);
  const auto told = fan_out(
      asked, [&](const auto& one) { return to.admin().services().to_node(one.id.node).timeout(ask_within); });
  for (std::size_t i = 0; i < asked.size(); ++i) {
    if (!told[i]) {
      if (missing == missing_nodes::are_said) say_missing(asked[i].name, told[i].error());
      continue;
    }
    for (const auto one : told[i]->getServices()) {
      if (service.empty() ? text_of(one.getName()) == admin_name : text_of(one.getName()) != service)
        continue;
      for (const auto method : one.getMethods()) {
        auto& into = all[{text_of(one.getName()), text_of(method.getName()), asked[i].name}];
        for (const auto count : method.getCountsByCode()) into.ended.push_back(count);
        for (const auto bucket : method.getDurations())
          into.took.emplace_back(bucket.getUpperBoundMicros(), bucket.getCount());
      }
    }
  }
  return all;
}

struct line {
  const replica_method* of;
  totals what;
  double rate = 0;
  double share = 0;  // of the method's calls, among its replicas
};

std::vector<line> compare(const snapshot& before, const snapshot& now, duration apart) {
  std::vector<line> all;
  std::map<std::pair<std::string, std::string>, double> rates;
  for (const auto& [which, has] : now) {
    const auto had = before.find(which);
    auto grown = had == before.end() ? has : has.since(had->second);
    const double rate = static_cast<double>(grown.sum()) / to_seconds(apart);
    if (rate == 0) continue;
    rates[{std::get<0>(which), std::get<1>(which)}] += rate;
    all.push_back({&which, std::move(grown), rate});
  }
  for (auto& each : all) each.share = each.rate / rates[{std::get<0>(*each.of), std::get<1>(*each.of)}];
  std::stable_sort(all.begin(), all.end(), [&](const auto& a, const auto& b) { return a.rate > b.rate; });
  return all;
}

/// "2.1 % NOT_FOUND": how many were no success, and what most of these were.
std::string errors_of(const totals& what) {
  const auto sum = what.sum();
  if (what.ended.empty() || sum == what.ended[0]) return "-";
  const auto worst = std::max_element(what.ended.begin() + 1, what.ended.end());
  std::array<char, 32> share{};
  std::snprintf(share.data(), share.size(), "%.1f %% ",
                100. * static_cast<double>(sum - what.ended[0]) / static_cast<double>(sum));
  return share.data() + to_string(static_cast<code>(worst - what.ended.begin()));
}

std::string rounded(double number) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), number < 10 ? "%.1f" : "%.0f", number);
  return text.data();
}

void print_lines(const std::vector<line>& all, std::size_t most) {
  if (::isatty(STDOUT_FILENO) == 1) std::fputs("\x1b[H\x1b[J", stdout);
  table shown({{"METHOD"},
               {"REPLICA"},
               {"CALLS/S", align::right},
               {"SHARE", align::right},
               {"P50", align::right},
               {"P99", align::right},
               {"ERRORS"}});
  for (std::size_t i = 0; i < std::min(all.size(), most); ++i) {
    const auto& [of, what, rate, share] = all[i];
    const auto& [service, method, node] = *of;
    const auto errors = errors_of(what);
    shown.add({service + "." + (method.empty() ? "?" : method), node, rounded(rate),
               rounded(100 * share) + " %", duration_text(what.quantile(.5)),
               duration_text(what.quantile(.99)),
               cell(errors, errors == "-" ? colour::plain : colour::yellow)});
  }
  shown.print();
  if (all.empty()) std::puts("nobody calls anything just now");
  if (all.size() > most) std::printf("and %zu more (--limit)\n", all.size() - most);
  std::fflush(stdout);
}

void print_as_json(const std::vector<line>& all) {
  json shown = json::array();
  for (const auto& [of, what, rate, share] : all)
    shown.push_back(json::object({{"service", std::get<0>(*of)},
                                  {"method", std::get<1>(*of)},
                                  {"replica", std::get<2>(*of)},
                                  {"callsPerSecond", rate},
                                  {"share", share},
                                  {"p50Micros", what.quantile(.5)},
                                  {"p99Micros", what.quantile(.99)},
                                  {"errors", what.sum() - (what.ended.empty() ? 0 : what.ended[0])}}));
  std::puts(json_text(json::object({{"methods", std::move(shown)}}), layout::one_line).c_str());
  std::fflush(stdout);
}

void top(const common_options& common, const top_options& wanted) {
  const connection to(common);
  if (!wanted.service.empty()) (void)to.serving(wanted.service);
  auto before = look(to, wanted.service, wanted.node, missing_nodes::are_said);
  const until_interrupted watching(wanted.how_long);
  for (auto last = std::chrono::steady_clock::now(); watching.goes_on();) {
    watching.pause(wanted.every);
    auto now = look(to, wanted.service, wanted.node, missing_nodes::were_said);
    const auto at = std::chrono::steady_clock::now();
    const auto changed = compare(before, now, at - last);
    common.format == format::json ? print_as_json(changed) : print_lines(changed, wanted.most);
    before = std::move(now);
    last = at;
  }
}

}  // namespace

void add_top_command(command_line& to) {
  const auto wanted = std::make_shared<top_options>();
  auto* command = to.add_command(
      "top", "Shows who is called how often, and how long that takes, until it is interrupted.",
      "  troupe top\n  troupe top shop.Cart --interval 5s\n  troupe top --duration 1s -o json\n",
      [&common = to.common, wanted] { top(common, *wanted); });
  command->add_option("SERVICE", wanted->service, "only this one");
  command->add_option("--node", wanted->node, "only what this one serves")->type_name("NODE");
  add_duration(command, "--interval", wanted->every, "how long is counted at a time (1s)");
  add_duration(command, "--duration", wanted->how_long, "how long to go on");
  command->add_option("--limit", wanted->most, "how many lines")->check(CLI::Range(1, 1000))->type_name("N");
}

}  // namespace troupe::command
