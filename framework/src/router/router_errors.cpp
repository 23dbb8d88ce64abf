// Builds the error of a failed call from the router's record of its attempts.
#include <span>
#include <string>
#include <utility>

#include "router/router_actor.hpp"
#include "router/core/attempt_format.hpp"

namespace troupe::router {

namespace {

std::string outcome_of(std::span<const router::attempt_record> history, std::size_t attempt,
                       rpc::safety declared) {
  const auto& it = history[attempt];
  const auto* next = attempt + 1 < history.size() ? &history[attempt + 1] : nullptr;
  auto text = router::outcome_text(it);
  if (it.fate != retry::attempt_outcome::answered) text += " -> " + router::sequel_text(it, next, declared);
  return text;
}

}  // namespace

call_error router_actor::failure_of(outgoing_call& call, router::finish& what, time_point now) {
  auto problem = call.failure(what.failure.code, std::move(what.failure.text));
  problem.took = now - call.started;
  problem.allowed = call.deadline - call.started;
  problem.advice = what.advice;
  if (what.call) problem.call = call_name(shared_.self, what.call);
  const auto history = core_.history(call.id);
  problem.may_have_executed = call.has_stream_started() || router::may_have_executed(history);
  router::note_unknown_outcome(problem.text, history, call.traits.safety);
  for (std::size_t i = 0; i < history.size(); ++i) {
    const auto& attempt = history[i];
    if (!what.winner) call.replica = attempt.node;
    auto [name, address] = links_.label_of(attempt.node);
    call_attempt shown;
    shown.node = std::move(name);
    shown.address = std::move(address);
    shown.score = attempt.score;
    shown.took = (attempt.ended == attempt.started ? now : attempt.ended) - attempt.started;
    shown.outcome = outcome_of(history, i, call.traits.safety);
    problem.attempts.push_back(std::move(shown));
  }
  return problem;
}

}  // namespace troupe::router
