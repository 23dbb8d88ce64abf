#include "server/incoming_request.hpp"

#include <algorithm>
#include <exception>
#include <utility>

#include <troupe/ids.hpp>

#include "actors/clock.hpp"
#include "base/rpc/call_chain.hpp"
#include "server/outbox.hpp"
#include "server/result_stream.hpp"
#include "server/service_queue.hpp"

namespace troupe::server {

namespace {

const hosted_method unknown_method;
const sender unknown_sender;

}  // namespace

incoming_request::incoming_request(wire::frame frame, const wire::frame_limits& limits, time_point now)
    : message_(std::move(frame), limits),
      head_(wire::read_request_head(message_)),
      arrived_(now),
      method_(&unknown_method),
      sender_(&unknown_sender) {
  reply_.set_attempt_id(attempt());
}

incoming_request::~incoming_request() { delete listener_.load(); }

admission::flow_id incoming_request::flow() const {
  if (head_.origin_hash != 0) return head_.origin_hash;
  // Identify the original caller. All calls that a gateway forwards carry the gateway's node id, so for those
  // calls the caller's name is hashed in too.
  const auto origin = mix(caller().node.value ^ (forwarded_by().empty() ? 0 : hash_of(caller_name())));
  // Keep the returned id nonzero. Calls made by this request's handler carry the id in `origin_hash`, where 0
  // denotes a top-level call.
  constexpr std::uint64_t nonzero_bit = 0x8000;
  return static_cast<admission::flow_id>(mix(origin ^ method().hash) | nonzero_bit);
}

std::uint8_t incoming_request::depth() const {
  if (method_->is_long_poll || method_->is_streaming || head_.attempt.admit_cycle)
    return admission::concurrency_limit::exempt;
  return chain().empty()
             ? 0
             : static_cast<std::uint8_t>(std::min(rpc::chain_length(chain()), rpc::max_chain_length));
}

float incoming_request::annotated_cost() const {
  try {
    return rpc::cost_of(method_->cost(head_.params));
  } catch (const kj::Exception&) {
    return 1;  // The handler reports the malformed parameter.
  }
}

admission::queued_request incoming_request::as_queued() const {
  return {.method = method_->number,
          .criticality = criticality(),
          .is_reentrant = head_.attempt.admit_cycle,
          .depth = depth(),
          .flow = flow(),
          .shedding_priority = static_cast<float>(
              rpc::effective_shedding_priority(head_.shedding_priority, trace(), runtime::wall_seconds())),
          .arrived = arrived_ + injected_delay_,
          .chain_age = head_.attempt.chain_age + injected_delay_,
          .deadline = deadline()};
}

admission::queued_request incoming_request::as_waiter(time_point now) const {
  auto entry = as_queued();
  // Services share the thread pools, and `hosted_method::number` is unique only within a service.
  entry.method = static_cast<std::uint32_t>(method().hash);
  entry.is_ordered_by_chain = false;
  entry.arrived = now;
  entry.chain_age = now - chain_start();
  if (consumer_.queue != nullptr) entry.max_queue_delay = consumer_.queue->options().max_queue_delay;
  return entry;
}

void incoming_request::begin_wait(time_point now) {
  const bool was_running = is_running();
  if (open_waits_++ == 0) waiting_since_ = now;
  count_running(was_running);
}

void incoming_request::end_wait(time_point now) {
  const bool was_running = is_running();
  // After the stream has opened, the event loop may be reading the timings.
  if (--open_waits_ == 0 && !was_completed()) wait_time_ += std::max(now - waiting_since_, duration::zero());
  count_running(was_running);
}

void incoming_request::count_running(bool was_running) const {
  if (shared_state_ == nullptr || is_running() == was_running) return;
  shared_state_->running.fetch_add(was_running ? -1 : 1, std::memory_order_relaxed);
}

void incoming_request::note_shed(const admission::rejection& rejected) {
  if (!was_completed()) rejection_ = std::make_unique<admission::rejection>(rejected);
  if (shared_state_ != nullptr)
    shared_state_->congested_until.store(runtime::now() + admission::overload_hold_time,
                                         std::memory_order_relaxed);
}

void incoming_request::reset_priority(rpc::criticality declared, rpc::assigned_priority priority) {
  head_.attempt.criticality = std::min(head_.attempt.criticality, declared);
  head_.attempt.admit_cycle = false;
  head_.attempt.chain_age = duration::zero();
  head_.chain = head_.background_caller = {};
  head_.origin_hash = 0;
  head_.cost = rpc::no_cost;
  head_.shedding_priority = priority;
}

void incoming_request::admit(service_shared_state& shared_state, std::shared_ptr<outbox> destination) {
  shared_state_ = &shared_state;
  outbox_ = std::move(destination);
  reply_.reserve(method_->results_size);
}

void incoming_request::cancel() {
  cancelled_.store(true);
  if (auto* const listener = listener_.load()) listener->on_cancelled(*this);
}

bool incoming_request::fail_if_cancelled(time_point now) {
  if (!cancelled()) return false;
  if (has_caller_timed_out(now))
    expire();
  else
    fail(code::cancelled, "the caller cancelled the request before it started",
         rpc::attempt_outcome::rejected);
  return true;
}

bool incoming_request::try_start(queue_consumer consumer, time_point now) {
  if (now >= deadline()) return expire(), false;
  if (fail_if_cancelled(now)) return false;
  if (budget() != nullptr && budget()->is_backlogged()) {
    outcome_ = outcome::deferred;
    return false;
  }
  execution_start_ = now;
  consumer_ = consumer;
  count_running(false);
  return true;
}

void incoming_request::reset_arrival(time_point now) {
  outcome_ = outcome::pending;
  injected_delay_ = duration::zero();
  const auto waited = now - std::exchange(arrived_, now);
  head_.attempt.remaining -= waited;
  head_.attempt.chain_age += waited;
}

void incoming_request::charge_response() {
  if (budget() == nullptr || reply_.allocated_bytes() <= peer_budget::request_overhead) return;
  const auto bytes = failed() ? reply_.allocated_bytes() : reply_.message().frame_bytes();
  if (bytes <= peer_budget::request_overhead) return;
  memory_.response_over_budget = !budget()->may_keep_response(bytes);
  if (!memory_.response_over_budget) memory_.response = charge_peer(budget(), &peer_budget::responses, bytes);
}

void incoming_request::expire() {
  fail(code::deadline_exceeded, "the deadline passed before the request could start",
       rpc::attempt_outcome::rejected);
}

void incoming_request::reject(const admission::rejection& rejected) {
  rejection_ = std::make_unique<admission::rejection>(rejected);
  // A retry on another replica would multiply the caller's rate limit.
  const bool is_rate_limited = rejected.reason == admission::reject_reason::rate_limit;
  auto advice = is_rate_limited ? rpc::retry_advice::do_not_retry : rpc::retry_advice::may_retry;
  if (!is_rate_limited && admission::is_caused_by_load(rejected.reason))
    advice = admission::retry_advice_for(kind());
  fail({.code = admission::code_of(rejected.reason),
        .advice = advice,
        .message = admission::describe(rejected),
        .retry_after = is_rate_limited ? rejected.retry_after : duration::zero(),
        .is_final = is_rate_limited});
}

void incoming_request::finish_execution(time_point now) {
  const bool was_running = is_running();
  completed_ = now;
  count_running(was_running);
  // The handler may have caught the exception of a wait that was shed.
  if (rejection_ && (!failed() || reply_.failed()->code != code::resource_exhausted)) rejection_.reset();
  if (consumer_.queue != nullptr) consumer_.queue->on_finished(*this, now);
}

void incoming_request::redirect_for_load() {
  fail(code::unavailable, "the replica has more requests in flight than the caller expected",
       rpc::attempt_outcome::redirected);
}

const std::shared_ptr<std::atomic<bool>>& incoming_request::nested_retry_flag() {
  if (!nested_retry_flag_)
    nested_retry_flag_ = std::allocate_shared<std::atomic<bool>>(detail::pool_allocator<std::atomic<bool>>());
  return nested_retry_flag_;
}

void incoming_request::fail(const wire::failure& failure) {
  auto reported = failure;
  reported.is_final |= are_errors_final() && failure.outcome == rpc::attempt_outcome::responded;
  reply_.fail(reported);
  // For a stream, `outcome_` describes the initial response only, so record the failure separately.
  if (has_stream()) return void(stream_ = stream::failed);
  outcome_ = outcome::failed;
  was_executed_ = rpc::may_have_executed(failure.outcome);
}

void incoming_request::redirect_to_owner(node_id owner, std::string_view reason) {
  fail({.code = code::unavailable,
        .outcome = owner ? rpc::attempt_outcome::redirected : rpc::attempt_outcome::rejected,
        .message = reason,
        .owner = owner});
}

void incoming_request::abandon(std::string_view reason) {
  fail(code::unavailable, reason, rpc::attempt_outcome::lost);
}

bool incoming_request::charge_decoded_params(std::size_t decoded_bytes) {
  auto charge = charge_decoded(budget(), decoded_bytes, bytes());
  if (!charge) return reject(budget()->rejection()), false;
  memory_.decoded_params = std::move(*charge);
  return true;
}

void incoming_request::suspend(time_point now) {
  if (!has_stream()) execution_time_ = now - execution_start_;
}

void incoming_request::begin_stream(time_point now) {
  if (execution_time_ == duration::zero()) execution_time_ = now - execution_start_;
  finish_execution(now);
  stream_ = failed() ? stream::failed : stream::open;
  outcome_ = outcome::succeeded;
  was_executed_ = true;
  charge_response();
}

void incoming_request::post_stream_part(stream_part part) const {
  if (outbox_) outbox_->put_stream_part(std::move(part));
}

std::optional<wire::failure> incoming_request::stream_failure() {
  if (stream_ == stream::ended) return std::nullopt;
  if (stream_ == stream::failed) return reply_.failed();
  return wire::failure{.code = code::unavailable,
                       .outcome = rpc::attempt_outcome::lost,
                       .message = "the service stopped before the stream was complete"};
}

bool incoming_request::convert_params() {
  if (converter->takes_stream() || converted_params_) return true;
  const auto converted = wire::catch_kj_errors("cannot convert the parameters to the replica's schema", [&] {
    converted_params_ = converter->convert_request(head_.params);
    head_.params = converted_params_->payload();
  });
  if (!converted) return refuse(converted.error().code, converted.error().message), false;
  auto charge = charge_decoded(budget(), converted_params_->bytes(), 0);
  if (!charge) return reject(budget()->rejection()), false;
  memory_.converted_params = std::move(*charge);
  return true;
}

bool incoming_request::make_converter() {
  converter = wire::layout_converter::create(method_->layout, head_.layout);
  if (!converter) return refuse(code::invalid_argument, "the request's layout is malformed"), false;
  memory_.converter = charge_peer(budget(), &peer_budget::requests, converter->bytes());
  return true;
}

void incoming_request::convert_results() {
  if (converter->returns_stream() || failed() || stream_ == stream::failed) return;
  const auto converted = wire::catch_kj_errors("cannot convert the results to the caller's schema", [&] {
    converter->convert_response(results().asReader(), [&] { return reply_.renew_results(); });
  });
  if (!converted) fail(code::data_loss, converted.error().message, rpc::attempt_outcome::responded);
}

void incoming_request::complete(time_point turn_start, time_point now) {
  if (converter) convert_results();
  if (has_stream()) {
    if (stream_ == stream::open) stream_ = stream::ended;
    return;
  }
  execution_time_ += now - turn_start;
  finish_execution(now);
  if (outcome_ == outcome::pending) outcome_ = outcome::succeeded;
  was_executed_ = true;
}

admission::request_outcome incoming_request::admission_outcome() const {
  if (rejection_) return admission::request_outcome::rejected;
  if (failed() && !was_executed_) return admission::request_outcome::expired;
  if (has_stream() || !was_completed())
    return failed() ? admission::request_outcome::failed : admission::request_outcome::succeeded;
  if (completed_ > deadline()) return admission::request_outcome::failed;  // The caller has seen a timeout.
  if (!failed()) return admission::request_outcome::succeeded;
  const bool is_unwanted = cancelled() && !has_caller_timed_out(completed_);
  return is_unwanted ? admission::request_outcome::expired : admission::request_outcome::failed;
}

void incoming_request::return_to_server() noexcept try {
  std::unique_ptr<incoming_request> owned(this);
  if (!outbox_) return;
  const auto has_started = execution_start_ != time_point{};
  if (is_running()) shared_state_->running.fetch_sub(1, std::memory_order_relaxed);
  if (consumer_.queue != nullptr && !was_completed()) consumer_.queue->on_finished(*this, runtime::now());
  if (outcome_ == outcome::pending) {
    // If the service crashed while the request was running, report the request as executed. It may have
    // caused the crash, so it must not be retried on another replica.
    if (has_started && shared_state_->stopping)
      abandon("the service stopped before it responded");
    else if (has_started)
      fail(code::internal, "the service crashed before it responded", rpc::attempt_outcome::responded);
    else
      fail(code::unavailable, "the service stopped before the request started",
           rpc::attempt_outcome::rejected);
  }
  if (!has_stream()) write_metadata(reply_);
  if (has_started) charge_response();
  const auto destination = std::move(outbox_);
  destination->put(std::move(owned));
} catch (...) {
  std::terminate();  // Unlike `noexcept` alone, this lets the crash report name the exception.
}

}  // namespace troupe::server
