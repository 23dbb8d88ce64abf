#include "server/incoming_request.hpp"

#include <exception>

#include "runtime/clock.hpp"
#include "server/outbox.hpp"
#include "server/result_stream.hpp"
#include "server/service_queue.hpp"

namespace troupe::server {

namespace {

const hosted_method unknown_method;

/// Returns the failure of a request that its service has dropped without an outcome.
failure failure_of_dropped(const incoming_request& request) {
  if (!request.execution.has_started())
    return failure::retryable(code::unavailable, "the service stopped before the request started");
  if (request.head.service_state->stopping)
    return failure::abandoned("the service stopped before it responded");
  // The request may have caused the crash, so it must not be retried on another replica.
  return failure::executed(code::internal, "the service crashed before it responded");
}

}  // namespace

incoming_request::incoming_request(wire::frame frame, const wire::frame_limits& limits, time_point now)
    : message(std::move(frame), limits), head{wire::read_request_head(message), now, &unknown_method} {
  response.envelope.set_attempt_id(attempt());
}

incoming_request::~incoming_request() { delete listener_.load(); }

std::optional<failure> incoming_request::make_converter() {
  head.converter = wire::make_message_converter(head.method->layout, head.layout);
  if (!head.converter) return failure::refused(code::invalid_argument, "the request's layout is malformed");
  converter_charge_ = charge_peer(head.caller->budget, &peer_budget::requests, head.converter->bytes());
  return std::nullopt;
}

std::optional<failure> incoming_request::convert_params() {
  if (head.converter->takes_stream() || converted_params_) return std::nullopt;
  const auto converted = wire::catch_kj_errors("cannot convert the parameters to the replica's schema", [&] {
    converted_params_ = head.converter->convert_request(head.params);
    head.params = converted_params_->payload();
  });
  if (!converted) return failure::refused(converted.error().code, converted.error().message);
  auto charge = charge_decoded(head.caller->budget, converted_params_->bytes(), 0);
  if (!charge) return failure::rejected(head.caller->budget->rejection(), head.kind());
  converted_charge_ = std::move(*charge);
  return std::nullopt;
}

std::optional<failure> incoming_request::charge_decoded_params(std::size_t decoded_bytes) {
  auto charge = charge_decoded(head.caller->budget, decoded_bytes, message.bytes());
  if (!charge) return failure::rejected(head.caller->budget->rejection(), head.kind());
  decoded_charge_ = std::move(*charge);
  return std::nullopt;
}

admission::arriving_request incoming_request::as_arriving() const {
  return {.criticality = head.attempt.criticality,
          .is_reentrant = head.attempt.admit_cycle,
          .is_long_poll = head.method->is_long_poll,
          .work = rpc::work_of(head.cost),
          .method = method_number(),
          .has_cost = head.cost != rpc::no_cost,
          .redirect_threshold = head.attempt.redirect_threshold,
          .arrived = head.arrived};
}

void incoming_request::admit(service_shared_state& service_state, std::shared_ptr<outbox> destination) {
  head.service_state = &service_state;
  outbox_ = std::move(destination);
  response.envelope.reserve(head.method->results_size);
}

void incoming_request::cancel() {
  cancelled_.store(true);
  if (auto* const listener = listener_.load()) listener->on_cancelled(*this);
}

admission::request_outcome incoming_request::admission_outcome() const {
  using enum admission::request_outcome;
  if (response.rejection() != nullptr) return rejected;
  if (response.has_stream()) return succeeded;
  if (execution.completed_at() > head.deadline()) return failed;  // The caller has seen a timeout.
  if (!response.failed()) return succeeded;
  if (!execution.is_complete())
    return rpc::may_have_executed(response.envelope.failed()->outcome) ? failed : expired;
  const bool is_unwanted = cancelled() && !head.has_caller_timed_out(execution.completed_at());
  return is_unwanted ? expired : failed;
}

bool incoming_request::fail_if_cancelled(time_point now) {
  if (!cancelled()) return false;
  if (head.has_caller_timed_out(now))
    response.fail(failure::expired());
  else
    response.fail(failure::retryable(code::cancelled, "the caller cancelled the request before it started"));
  return true;
}

bool incoming_request::try_start(queue_consumer consumer, time_point now) {
  if (now >= head.deadline()) return response.fail(failure::expired()), false;
  if (fail_if_cancelled(now)) return false;
  is_deferred = head.caller->budget != nullptr && head.caller->budget->is_backlogged();
  if (is_deferred) return false;
  execution.start(consumer, now);
  return true;
}

void incoming_request::note_shed(const admission::rejection& rejected) {
  if (!execution.is_complete()) response.set_rejection(rejected);
  head.service_state->congested_until.store(runtime::now() + admission::overload_hold_time,
                                            std::memory_order_relaxed);
}

// A long poll stays in flight for reasons of its own, and an open stream has left the queue's count.
service_queue* incoming_request::limiting_queue() const {
  return head.method->is_long_poll || execution.is_complete() ? nullptr : execution.consumer().queue;
}

void incoming_request::begin_lasting_wait(const void* resource, time_point now) {
  if (auto* const queue = limiting_queue()) queue->begin_wait(*this, resource, now);
}

void incoming_request::end_lasting_wait(const void* resource, duration waited, time_point now) {
  if (auto* const queue = limiting_queue()) queue->end_wait(*this, resource, waited, now);
}

void incoming_request::begin_stream(time_point now) {
  response.begin_stream();
  execution.complete_with_stream(now);
  notify_queue(now);
  response.charge_to(head.caller->budget);
}

void incoming_request::post_stream_part(stream_part part) const {
  if (outbox_) outbox_->put_stream_part(std::move(part));
}

void incoming_request::complete(time_point run_start, time_point now) {
  if (head.converter) response.convert_results(*head.converter);
  response.complete();
  if (response.has_stream()) return;
  execution.complete(run_start, now);
  notify_queue(now);
}

void incoming_request::notify_queue(time_point now) {
  if (auto* const queue = execution.consumer().queue) queue->on_finished(*this, now);
}

void incoming_request::return_to_server() noexcept try {
  std::unique_ptr<incoming_request> owned(this);
  if (!outbox_) return;
  if (execution.has_started() && !execution.is_complete()) {
    execution.set_running(false);
    notify_queue(runtime::now());
  }
  if (response.withheld_) response.replace_withheld_text();
  if (!response.has_outcome() && !is_deferred) response.fail(failure_of_dropped(*this));
  if (!response.has_stream()) response.write_metadata(response.envelope);
  if (execution.has_started()) response.charge_to(head.caller->budget);
  const auto destination = std::move(outbox_);
  destination->put(std::move(owned));
} catch (...) {
  std::terminate();  // Unlike `noexcept` alone, this lets the crash report name the exception.
}

}  // namespace troupe::server
