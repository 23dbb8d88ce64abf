#include <cmath>

#include <troupe/balancing/score.hpp>

namespace troupe::balancing {

namespace {

double zone_value(distance locality) {
  switch (locality) {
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

constexpr std::size_t index_of(score_term term) { return static_cast<std::size_t>(term); }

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

double weight_of(const weights& weight, score_term term) {
  switch (term) {
    case score_term::ejected:
      return weight.ejected;
    case score_term::cost:
      return weight.cost;
    case score_term::load:
      return weight.load;
    case score_term::zone:
      return weight.zone;
    case score_term::affinity:
      return weight.affinity;
    case score_term::suspected:
      return weight.suspected;
  }
  return 0;
}

term_values terms_of(const score_inputs& inputs) {
  const double x = inputs.costs.relative(inputs.cost);
  const double excess = inputs.load - inputs.median_load;
  term_values terms{};
  terms[index_of(score_term::ejected)] = inputs.ejected ? 1 : 0;
  terms[index_of(score_term::cost)] = x / (1 + x);
  terms[index_of(score_term::load)] = (1 + excess / (2 + std::abs(excess))) / 2;
  terms[index_of(score_term::zone)] = zone_value(inputs.distance);
  terms[index_of(score_term::suspected)] = inputs.suspected ? 1 : 0;
  return terms;
}

double weighted_sum(const weights& weight, const term_values& terms) {
  return weight.ejected * terms[index_of(score_term::ejected)] +
         weight.cost * terms[index_of(score_term::cost)] + weight.load * terms[index_of(score_term::load)] +
         weight.zone * terms[index_of(score_term::zone)] +
         weight.affinity * terms[index_of(score_term::affinity)] +
         weight.suspected * terms[index_of(score_term::suspected)];
}

}  // namespace troupe::balancing
