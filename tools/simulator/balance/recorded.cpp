#include "recorded.hpp"

#include <algorithm>
#include <cmath>
#include <map>
#include <utility>

#include <troupe/balancing/policy_kind.hpp>
#include <troupe/rpc/method_traits.hpp>

#include "../../lib/median.hpp"
#include "../text_table.hpp"

namespace troupe::simulator {

namespace {

constexpr std::size_t requests_min = 100;
constexpr std::string_view built_in = "troupe:";

/// By medians: one request during which its process was not running makes no replica a slow one.
std::vector<double> recorded_speeds(const recorded_traffic& of) {
  constexpr std::size_t telling = 20;
  std::map<std::uint32_t, std::vector<double>> by_method;
  for (const auto& each : of.requests) by_method[each.method].push_back(each.work);
  std::map<std::uint32_t, double> usual;
  for (const auto& [method, works] : by_method) usual[method] = median(works);
  std::vector<std::vector<double>> by_replica(of.workers.size());
  for (const auto& each : of.requests) by_replica[each.replica].push_back(usual[each.method] / each.work);
  std::vector<double> speeds;
  for (const auto& seen : by_replica) speeds.push_back(seen.size() < telling ? 1 : median(seen));
  return speeds;
}

std::string policy_of(const standing& who) {
  return who.policy.substr(who.policy.starts_with(built_in) ? built_in.size() : 0);
}

/// Less is better.
std::pair<double, double> demerit(const standing& of) {
  return {std::round(of.figures.at("errors_percent") * 10), of.figures.at("p99_ms")};
}

bool keeps_keys(const std::string& policy) { return policy == "consistent_hash" || policy == "maglev"; }

}  // namespace

result<scenario> scenario_of(recorded_traffic recorded, double pace) {
  auto& requests = recorded.requests;
  if (recorded.policy == rpc::owner_policy)
    return {code::invalid_argument,
            recorded.service + " has virtual actors: their calls go to their owners, by no policy"};
  if (recorded.workers.size() < 2)
    return {code::invalid_argument,
            "one replica was recorded, which leaves nothing to choose: record several"};
  if (requests.size() < requests_min)
    return {code::invalid_argument, std::to_string(requests.size()) + " calls are too few to tell: record " +
                                        std::to_string(requests_min) + " at least, better thousands"};
  const double faster = pace * recorded.one_in;
  if (to_seconds(requests.back().arrives) / faster > to_seconds(24h))
    return {code::invalid_argument, "that is more than 24 h of calls: say a higher --speed"};

  scenario made;
  made.file = recorded.service;
  made.figures = {"p50_ms", "p99_ms", "p999_ms", "errors_percent", "share_max_over_mean"};
  made.servers.count = static_cast<std::uint32_t>(recorded.workers.size());
  made.servers.workers = 1;
  made.servers.cores.assign(recorded.workers.begin(), recorded.workers.end());
  made.speed.base = recorded_speeds(recorded);
  made.routers = 1;
  double work = 0;
  for (auto& each : requests) {
    each.arrives = from_seconds(to_seconds(each.arrives) / faster);
    each.work *= made.speed.base[each.replica];
    work += each.work;
    made.routers = std::max(made.routers, each.router + 1);
  }
  const auto count = static_cast<double>(requests.size());
  made.work.mean = from_seconds(work / count);
  made.lasts = requests.back().arrives + 1ms;
  made.warm_up = requests[requests.size() / 10].arrives;
  made.deadline = recorded.deadline;
  made.arrivals.rate = count / to_seconds(made.lasts);
  made.title = std::to_string(requests.size()) + " calls at " + shown(made.arrivals.rate) + "/s, which is " +
               shown(100 * made.arrivals.rate / made.capacity()) + "% of what " +
               std::to_string(made.servers.count) + " replicas can do";
  made.arrivals.recorded = std::move(requests);
  return made;
}

std::vector<std::string> built_in_policies() {
  std::vector<std::string> names;
  for (const auto kind : balancing::policy_kinds())
    names.push_back(std::string(built_in).append(to_string(kind)));
  return names;
}

void rank(cell_result& all) {
  std::stable_sort(all.standings.begin(), all.standings.end(),
                   [](const standing& a, const standing& b) { return demerit(a) < demerit(b); });
}

std::string advice(const cell_result& ranked, const std::string& declared_policy) {
  const auto& what = ranked.what;
  const auto usual = declared_policy.empty() ? "dynamic_score" : declared_policy;
  const auto& best = ranked.standings.front();
  bool usual_will_do = false;
  rows all{{""}};
  all.front().insert(all.front().end(), what.figures.begin(), what.figures.end());
  for (const auto& each : ranked.standings) {
    all.push_back({policy_of(each)});
    for (const auto& figure : what.figures) all.back().push_back(shown(each.figures.at(figure)));
    if (policy_of(each) == usual)
      usual_will_do = demerit(each) <= std::pair(demerit(best).first, demerit(best).second * 1.05);
  }
  auto text = what.file + ": " + what.title + "\n" + aligned(all) + "\n";
  if (usual_will_do)
    return text + "none is more than 5% better than " + usual + ", which it has unless told otherwise\n";
  text += "best: " + policy_of(best);
  if (best.policy.starts_with(built_in)) text += " (troupe policy " + what.file + " " + policy_of(best) + ")";
  if (keeps_keys(usual) && !keeps_keys(policy_of(best)))
    text += "\nbut its interface asks for " + usual +
            ": what it costs when a key goes elsewhere is not simulated";
  return text + "\n";
}

}  // namespace troupe::simulator
