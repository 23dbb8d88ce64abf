#include "balancing/score.hpp"

#include <cmath>
#include <string_view>

namespace troupe::balancing {

namespace {

constexpr std::size_t index_of(score_term term) { return static_cast<std::size_t>(term); }

/// In the order of `score_term`.
constexpr std::array<std::string_view, score_term_count> term_names{
    "ejected", "cost", "slow", "load", "zone", "affinity", "suspected", "metrics"};

term_values weights_by_term(const weights& weight) {
  return {ejected_weight, weight.cost,     weight.slow,      weight.load,
          weight.zone,    weight.affinity, weight.suspected, 1};
}

}  // namespace

term_values terms_of(const score_inputs& inputs) {
  const double excess = inputs.load - inputs.median_load;
  term_values terms{};
  terms[index_of(score_term::ejected)] = inputs.ejected ? 1 : 0;
  terms[index_of(score_term::cost)] = inputs.costs.term(inputs.cost);
  terms[index_of(score_term::slow)] = inputs.costs.slow_term(inputs.slowness);
  terms[index_of(score_term::load)] = (1 + excess / (2 + std::abs(excess))) / 2;
  terms[index_of(score_term::zone)] = inputs.zone;
  terms[index_of(score_term::suspected)] = inputs.suspected ? 1 : 0;
  terms[index_of(score_term::metrics)] = inputs.metrics;
  return terms;
}

double weighted_sum(const weights& weight, const term_values& terms) {
  const auto factors = weights_by_term(weight);
  double sum = 0;
#pragma GCC unroll score_term_count
  for (std::size_t t = 0; t < score_term_count; ++t) sum += factors[t] * terms[t];
  return sum;
}

std::vector<term> describe_terms(const weights& weight, const term_values& values, std::size_t count) {
  std::vector<term> terms;
  for (std::size_t t = 0; t < count; ++t)
    terms.push_back({std::string(term_names[t]), values[t], weights_by_term(weight)[t]});
  return terms;
}

}  // namespace troupe::balancing
