// The part of `request_dispatcher` that enforces each peer's memory budget (peer_budget.hpp).
#include <memory>
#include <utility>

#include "base/format_bytes.hpp"
#include "runtime/clock.hpp"
#include "server/request_dispatcher.hpp"

namespace troupe::server {

error request_dispatcher::unread_responses_error(const peer_budget& budget) const {
  return {code::resource_exhausted,
          "node " + shared_.name + " already holds " + format_bytes(budget.responses.used()) +
              " of responses that this caller has not read; make fewer concurrent calls, or raise " +
              "server.max_peer_bytes (" + format_bytes(budget.max_bytes()) + ")"};
}

bool request_dispatcher::charge_or_reject(incoming_request& request) {
  const auto& budget = request.budget();
  if (budget == nullptr) return true;
  const auto bytes = request.bytes() + peer_budget::request_overhead;
  if (budget->can_admit(bytes)) {
    request.dispatch.charge = charge_peer(budget, &peer_budget::requests, bytes);
    return true;
  }
  request.reject(budget->rejection());
  return false;
}

bool request_dispatcher::may_copy(const incoming_request& request, std::size_t words) {
  const auto bytes = words * sizeof(capnp::word);
  return bytes <= wire::max_unchunked_bytes || !request.budget() ||
         request.budget()->may_keep_response(bytes);
}

void request_dispatcher::defer(std::unique_ptr<incoming_request> request) {
  auto& state = request->dispatch;
  if (state.ticket.is_overdue) {
    request->expire();
    return respond(std::move(request));
  }
  // While the request waits for its caller's memory budget, it does not count as in flight. Otherwise it
  // could keep the requests of other callers from being admitted.
  state.deferred = true;
  if (state.session != nullptr) state.session->load_of(state.service) -= state.ticket.is_load();
  {
    const auto guard = state.service->lock();
    state.service->admission.defer(state.ticket);
  }
  const auto budget = request->budget();
  const auto since = request->chain_start();
  const auto held = std::make_shared<std::unique_ptr<incoming_request>>(std::move(request));
  backpressure_.add_producer(
      budget, since, [this, held] { resume(std::move(*held)); }, runtime::now());
  callbacks_.wake_by(backpressure_.next_poll());
}

void request_dispatcher::resume(std::unique_ptr<incoming_request> request) {
  auto& state = request->dispatch;
  auto& service = *state.service;
  state.deferred = false;
  if (state.session != nullptr) state.session->load_of(&service) += state.ticket.is_load();
  {
    const auto guard = service.lock();
    service.admission.resume(state.ticket);
  }
  const auto now = runtime::now();
  if (now >= request->deadline()) {
    request->expire();
    return respond(std::move(request));
  }
  request->reset_arrival(now);
  request->admit(service.shared_state, outbox_);
  deliver(std::move(request));
}

void request_dispatcher::defer_stream(const stream_part& part) {
  backpressure_.add_producer(
      part.request->budget(), part.stalled->stalled_since(), [stream = part.stalled] { stream->resume(); },
      runtime::now());
  callbacks_.wake_by(backpressure_.next_poll());
}

void request_dispatcher::when_readable(const std::shared_ptr<peer_budget>& budget,
                                       std::function<void()> resume) {
  backpressure_.add_reader(budget, std::move(resume), runtime::now());
  callbacks_.wake_by(backpressure_.next_poll());
}

}  // namespace troupe::server
