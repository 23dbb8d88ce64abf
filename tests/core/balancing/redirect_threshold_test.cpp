// Tests for the redirect threshold: the queue length at which a replica returns a request unexecuted, so that
// the router can pick another replica.
#include "balancing/redirect_threshold.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::balancing;

namespace {

/// Returns inputs in which the picked replica has one worker and needs 20 ms per request, and the second-best
/// replica has the same score.
redirect_inputs default_inputs() {
  return {.expected_load = 1,
          .workers = 1,
          .times = {.network = .0005, .service = .02, .per_request = .02},
          .cost = .02,
          .costs = {.02, 0, .004},
          .score = .5f,
          .runner_up_score = .5f};
}

std::uint32_t threshold_for(const redirect_inputs& inputs, const options& settings = {}) {
  return compute_redirect_threshold(inputs, settings);
}

template <class Change>
std::uint32_t threshold_with(Change change) {
  auto inputs = default_inputs();
  change(inputs);
  return threshold_for(inputs);
}

}  // namespace

TEST_CASE("the redirect threshold is at least one and at least the expected load") {
  CHECK(threshold_for(default_inputs()) >= 1);
  for (const double expected : {0., 1., 7., 40.}) {
    CAPTURE(expected);
    const auto actual = threshold_with([&](auto& inputs) { inputs.expected_load = expected; });
    CHECK(actual >= 1);
    CHECK(actual >= expected);
    CHECK(actual <= expected + 3);
  }
}

TEST_CASE("a request is not redirected from a replica that has an idle worker") {
  CHECK(threshold_with([](auto& inputs) { inputs.workers = 8; }) >= 8);
}

TEST_CASE("the redirect threshold rises with the lead over the runner-up") {
  const auto threshold_for_runner_up = [](float runner_up) {
    return threshold_with([&](auto& inputs) {
      inputs.times.service = inputs.times.per_request = inputs.cost = .002,
      inputs.runner_up_score = runner_up;
    });
  };
  auto previous = threshold_for_runner_up(.5f);
  for (const float runner_up : {.6f, .7f, .9f}) {
    const auto actual = threshold_for_runner_up(runner_up);
    CHECK(actual > previous);
    previous = actual;
  }
}

TEST_CASE("a runner-up with a better score gives the same redirect threshold as an equal one") {
  CHECK(threshold_with([](auto& inputs) { inputs.runner_up_score = .1f; }) ==
        threshold_for(default_inputs()));
}

TEST_CASE("the redirect threshold rises with network latency and with redirect_cost") {
  CHECK(threshold_with([](auto& inputs) { inputs.times.network = .2; }) >
        threshold_for(default_inputs()) + 10);
  options costly_redirects;
  costly_redirects.redirect_cost = 1s;
  CHECK(threshold_for(default_inputs(), costly_redirects) > threshold_for(default_inputs()) + 40);
}

TEST_CASE("the redirect threshold rises for shorter requests up to a fixed cap") {
  CHECK(threshold_with([](auto& inputs) { inputs.times.service = inputs.times.per_request = 5e-6; }) > 100);
  CHECK(threshold_with([](auto& inputs) { inputs.times.service = inputs.times.per_request = 0; }) > 100'000);
  const auto capped = threshold_with([](auto& inputs) {
    inputs.times.service = inputs.times.per_request = 0;
    inputs.times.network = 1e6;
  });
  CHECK(capped == 1'000'000'000);
}

TEST_CASE("the redirect threshold stays valid without a runner-up score or with a cost weight of zero") {
  CHECK(threshold_with([](auto& inputs) { inputs.runner_up_score = 0; }) >= 1);
  options no_cost_weight;
  no_cost_weight.weight.cost = 0;
  auto inputs = default_inputs();
  inputs.runner_up_score = .9f;
  CHECK(threshold_for(inputs, no_cost_weight) >= 1);
}
