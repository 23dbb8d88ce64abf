#include <troupe/balancing/score.hpp>

namespace troupe::balancing {

namespace {

double zone_value(distance far) {
  switch (far) {
    case distance::this_node:
      return 0;
    case distance::same_zone:
      return .25;
    case distance::same_region:
      return .6;
    case distance::remote:
      return 1;
  }
  return 1;
}

constexpr std::size_t at(score_term term) { return static_cast<std::size_t>(term); }

}  // namespace

std::string_view to_string(score_term term) {
  switch (term) {
    case score_term::ejected:
      return "ejected";
    case score_term::cost:
      return "cost";
    case score_term::load:
      return "load";
    case score_term::zone:
      return "zone";
    case score_term::affinity:
      return "affinity";
    case score_term::suspected:
      return "suspected";
  }
  return "?";
}

double weight_of(const weights& all, score_term term) {
  switch (term) {
    case score_term::ejected:
      return all.ejected;
    case score_term::cost:
      return all.cost;
    case score_term::load:
      return all.load;
    case score_term::zone:
      return all.zone;
    case score_term::affinity:
      return all.affinity;
    case score_term::suspected:
      return all.suspected;
  }
  return 0;
}

term_values terms_of(const score_inputs& of) {
  const double x = of.costs.relative(of.cost);
  const double u = (of.load + 1) / of.capacity;
  term_values s{};
  s[at(score_term::ejected)] = of.ejected ? 1 : 0;
  s[at(score_term::cost)] = x / (1 + x);
  s[at(score_term::load)] = u / (1 + u);
  s[at(score_term::zone)] = zone_value(of.distance);
  s[at(score_term::suspected)] = of.suspected ? 1 : of.degraded ? .5 : 0;
  return s;
}

double weighted_sum(const weights& w, const term_values& s) {
  return w.ejected * s[at(score_term::ejected)] + w.cost * s[at(score_term::cost)] +
         w.load * s[at(score_term::load)] + w.zone * s[at(score_term::zone)] +
         w.affinity * s[at(score_term::affinity)] + w.suspected * s[at(score_term::suspected)];
}

}  // namespace troupe::balancing
