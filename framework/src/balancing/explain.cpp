#include "balancing/explain.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include <troupe/balancing/replica_estimates.hpp>
#include <troupe/balancing/score.hpp>

#include "balancing/stats/pick_baseline.hpp"

namespace troupe::balancing {

namespace {

std::vector<term> terms_with_weights(const weights& all, const term_values& values) {
  std::vector<term> terms;
  for (std::size_t t = 0; t < score_term_count; ++t) {
    const auto which = static_cast<score_term>(t);
    terms.push_back({to_string(which), values[t], weight_of(all, which)});
  }
  return terms;
}

/// Why it is not picked now; empty if it may be. `out`: the ejection that concerns it.
std::string why_not(const replica_table& everyone, replica_index i, const ejection& out) {
  if (everyone.is(i, health_flag::unreachable) && everyone.is(i, health_flag::outside_aperture))
    return "outside: beyond this node's aperture; connected to when a call must go there";
  if (everyone.is(i, health_flag::unreachable))
    return "unreachable: no connection to it, or none that takes more";
  if (everyone.is(i, health_flag::unresponsive)) return "silent: its connection does not answer";
  if (const health state = out.state_of(i); state != health::healthy) {
    std::string why = std::string(to_string(state)) + ": " + std::string(out.why(i));
    if (out.ignored()) why += " (ignored: more than half are out)";
    return why;
  }
  if (everyone.is(i, health_flag::draining)) return "draining: it is leaving";
  return {};
}

}  // namespace

std::vector<candidate> explain(const options& settings, const replica_table& everyone, service_stats known,
                               const traffic_share& shares, std::uint32_t group, time_point now) {
  const method_stats& method = known.look(group, now);
  const replica_estimates at(settings, everyone, known, method);
  const double seconds = at.baseline().seconds;
  const double picks = shares.recent(seconds);
  std::vector<candidate> all;
  for (replica_index i = 0; i < everyone.size(); ++i) {
    if (everyone.is(i, health_flag::absent)) continue;
    if (!everyone.is(i, health_flag::unresponsive)) known.turn(i, group, now);
    const term_values values = at.terms(i);
    const ejection& out = method.ejection();
    candidate one;
    one.node = everyone.facts(i).node;
    one.name = everyone.facts(i).name;
    one.address = everyone.facts(i).address;
    one.terms = terms_with_weights(settings.weight, values);
    one.score = weighted_sum(settings.weight, values);
    one.in_flight = known.of(i).own;
    one.share = picks > 0 ? shares.recent(i, seconds) / picks : 0;
    if (out.state_of(i) == health::ejected) one.ejected_until = out.until(i);
    one.exclusion_reason = why_not(everyone, i, out);
    all.push_back(std::move(one));
  }
  std::stable_sort(all.begin(), all.end(),
                   [](const candidate& a, const candidate& b) { return a.score < b.score; });
  return all;
}

}  // namespace troupe::balancing
