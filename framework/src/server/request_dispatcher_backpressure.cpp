// The part of request_dispatcher that enforces each peer's memory budget (peer_budget.hpp).
#include <memory>
#include <utility>

#include "base/format_bytes.hpp"
#include "runtime/clock.hpp"
#include "server/request_dispatcher.hpp"

namespace troupe::server {

error request_dispatcher::too_many_unread_responses(const peer_budget& budget) const {
  return {code::resource_exhausted,
          "node " + shared_.name + " already holds " + format_bytes(budget.used(memory_use::responses)) +
              " of this caller's unread responses; make fewer calls at once, or raise " +
              "server.max_peer_bytes (" + format_bytes(budget.bytes_max()) + ")"};
}

bool request_dispatcher::charge_or_reject(incoming_request& request) {
  const auto& budget = request.budget();
  if (budget == nullptr) return true;
  const auto bytes = request.bytes() + peer_budget::request_overhead;
  if (budget->admits(bytes)) {
    request.notes.charge = memory_charge(budget, memory_use::requests, bytes);
    return true;
  }
  request.reject(budget->rejection());
  return false;
}

void request_dispatcher::defer(std::unique_ptr<incoming_request> request) {
  auto& notes = request->notes;
  if (request->was_slot_released_early()) {
    request->expire();
    return answer(std::move(request));
  }
  // It gives up its place in the service's in-flight limit, so that other callers are admitted meanwhile.
  notes.deferred = true;
  --std::exchange(notes.at, nullptr)->in_flight;
  if (notes.from != nullptr) --notes.from->in_flight_of(notes.service);
  notes.service->core.defer();
  const auto budget = request->budget();
  const auto since = request->chain_began();
  const auto held = std::make_shared<std::unique_ptr<incoming_request>>(std::move(request));
  backpressure_.add_producer(
      budget, since, [this, held] { resume(std::move(*held)); }, runtime::now());
  others_.wake_by(backpressure_.next_poll());
}

void request_dispatcher::resume(std::unique_ptr<incoming_request> request) {
  auto& notes = request->notes;
  auto& service = *notes.service;
  notes.deferred = false;
  if (notes.from != nullptr) ++notes.from->in_flight_of(&service);
  service.core.resume();
  const auto now = runtime::now();
  if (now >= request->deadline()) {
    request->expire();
    return answer(std::move(request));
  }
  request->arrive_again(now);
  request->admit(service.gauges, outbox_);
  deliver(std::move(request));
}

void request_dispatcher::defer_stream(const stream_part& part) {
  backpressure_.add_producer(
      part.of->budget(), part.stalled->stalled_since(), [stream = part.stalled] { stream->resume(); },
      runtime::now());
  others_.wake_by(backpressure_.next_poll());
}

void request_dispatcher::when_readable(const std::shared_ptr<peer_budget>& budget,
                                       std::function<void()> resume) {
  backpressure_.add_reader(budget, std::move(resume), runtime::now());
  others_.wake_by(backpressure_.next_poll());
}

}  // namespace troupe::server
