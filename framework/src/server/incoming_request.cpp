#include "server/incoming_request.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/hash.hpp>
#include <troupe/detail/server/result_stream.hpp>

#include "runtime/clock.hpp"
#include "server/outbox.hpp"

namespace troupe::server {

incoming_request::incoming_request(wire::frame what, const wire::frame_limits& limits, time_point now)
    : message_(std::move(what), limits), arrived_(now) {
  if (message_.kind() != wire::frame_kind::request) return;
  head_ = wire::head_of(message_);
  reply_.answers(attempt());
}

incoming_request::~incoming_request() { delete listener_.load(); }

void incoming_request::came_from(std::shared_ptr<const sender> who) {
  sender_ = std::move(who);
  if (sender_ == nullptr) return;  // it has not said hello, and is not let in
  if (memory_.budget == nullptr) memory_.budget = sender_->budget;
}

admission::flow_id incoming_request::flow() const {
  if (head_.origin != 0) return head_.origin;
  // All callers of a gateway share its node id, so they are distinguished by their principals.
  const auto origin = mix(caller().node.value ^ (forwarded_by().empty() ? 0 : hash_of(caller_name())));
  // Nested calls carry the result, where 0 would mean that they start a chain.
  constexpr std::uint64_t not_zero = 0x8000;
  return static_cast<admission::flow_id>(mix(origin ^ mix(mix(method().interface_id) + method().ordinal)) |
                                         not_zero);
}

admission::queued_request incoming_request::as_queued(std::uint32_t id) const {
  return {.id = id,
          .method = method_number(),
          .criticality = criticality(),
          .is_reentrant = head_.attempt.comes_back,
          .flow = flow(),
          .level = static_cast<float>(rpc::shedding_level(head_.level, trace(), runtime::wall_seconds())),
          .arrived = arrived_ + injected_delay_,
          .age = head_.attempt.age + injected_delay_,
          .deadline = deadline()};
}

void incoming_request::reset_priority(rpc::criticality declared, rpc::assigned_level level) {
  head_.attempt.criticality = std::min(head_.attempt.criticality, declared);
  head_.attempt.comes_back = false;
  head_.attempt.age = duration::zero();
  head_.chain = {};
  head_.origin = 0;
  head_.level = level;
}

void incoming_request::admit(service_shared_state& gauges, std::shared_ptr<outbox> home) {
  shared_state_ = &gauges;
  home_ = std::move(home);
}

void incoming_request::cancel() {
  cancelled_.store(true);
  if (auto* const listener = listener_.load()) listener->on_cancelled(*this);
}

bool incoming_request::take_turn(admission::request_queue* queue, time_point now) {
  if (now >= deadline()) return expire(), false;
  if (cancelled()) {
    if (is_callers_time_up(now)) return expire(), false;
    return fail(code::cancelled, "nobody waits for it any more", executed::no), false;
  }
  if (budget() != nullptr && budget()->is_backlogged()) {
    outcome_ = outcome::deferred;
    return false;
  }
  execution_began_ = now;
  queue_ = queue;
  if (shared_state_ != nullptr) shared_state_->times.began(now - arrived_, now);
  return true;
}

void incoming_request::arrive_again(time_point now) {
  outcome_ = outcome::open;
  injected_delay_ = duration::zero();
  const auto waited = now - std::exchange(arrived_, now);
  head_.attempt.remaining -= waited;
  head_.attempt.age += waited;
}

void incoming_request::charge_response() {
  if (budget() == nullptr) return;
  const auto bytes = wire::frame_bytes(reply_.message());
  if (bytes <= peer_budget::request_overhead) return;
  memory_.response_over_budget = !budget()->may_keep_response(bytes);
  if (!memory_.response_over_budget) memory_.response = memory_charge(budget(), memory_use::responses, bytes);
}

void incoming_request::expire() {
  fail(code::deadline_exceeded, "its deadline passed before it could start", executed::no);
}

void incoming_request::reject(const admission::rejection& rejected) {
  rejection_ = std::make_unique<admission::rejection>(rejected);
  const auto advice = admission::is_caused_by_load(rejected.reason) ? admission::retry_advice_for(kind())
                                                                    : rpc::retry_advice::may_retry;
  fail(admission::code_of(rejected.reason), admission::describe(rejected), executed::no, advice);
}

void incoming_request::record_execution(time_point now) const {
  if (queue_ == nullptr) return;
  queue_->record_execution({.method = method_number(),
                            .arrived = arrived_ + injected_delay_,
                            .age = head_.attempt.age + injected_delay_,
                            .deadline = deadline()},
                           execution_began_, suspended_.value_or(now), now);
}

void incoming_request::bounce() {
  reply_.fail(
      {.code = code::unavailable, .how = wire::ending::bounced, .text = "fuller than its caller thought"});
  outcome_ = outcome::failed;
}

void incoming_request::fail(code code, std::string_view text, executed was, rpc::retry_advice advice) {
  const auto how = was == executed::yes ? wire::ending::executed : wire::ending::refused;
  reply_.fail({.code = code, .how = how, .advice = advice, .text = text});
  // What the server learns of a request with a stream is how its head came about.
  if (has_stream()) return void(stream_ = stream::failed);
  outcome_ = outcome::failed;
  executed_ = was;
}

void incoming_request::redirect(node_id owner, std::string_view why) {
  const auto how = owner ? wire::ending::bounced : wire::ending::refused;
  reply_.fail({.code = code::unavailable, .how = how, .text = why, .owner = owner});
  outcome_ = outcome::failed;
}

void incoming_request::abandon(std::string_view why) {
  reply_.fail({.code = code::unavailable, .how = wire::ending::abandoned, .text = why});
  outcome_ = outcome::failed;
  executed_ = executed::yes;
}

void incoming_request::suspend(time_point now) {
  const auto worked = now - execution_began_;
  suspended_ = now;
  if (!has_stream()) worked_ = worked;
  if (shared_state_ != nullptr) shared_state_->times.suspended(worked, now);
}

void incoming_request::begin_stream(time_point now) {
  if (worked_ == duration::zero()) worked_ = now - execution_began_;
  if (shared_state_ != nullptr) shared_state_->times.opened(now);
  record_execution(now);
  completed_ = now;
  outcome_ = outcome::succeeded;
  executed_ = executed::yes;
  stream_ = stream::open;
  charge_response();
}

void incoming_request::say(stream_part part) const {
  if (home_) home_->say(std::move(part));
}

std::optional<wire::failure> incoming_request::stream_failure() {
  if (stream_ == stream::ended) return std::nullopt;
  if (stream_ == stream::failed) return reply_.failed();
  return wire::failure{.code = code::unavailable,
                       .how = wire::ending::abandoned,
                       .text = "the service stopped in the middle of the stream"};
}

void incoming_request::complete(time_point turn_began, time_point now) {
  if (has_stream()) {
    if (shared_state_ != nullptr) shared_state_->times.suspended(now - turn_began, now);
    if (stream_ == stream::open) stream_ = stream::ended;
    return;
  }
  worked_ += now - turn_began;
  if (shared_state_ != nullptr) shared_state_->times.ended(now - turn_began, now);
  record_execution(now);
  completed_ = now;
  if (outcome_ == outcome::open) outcome_ = outcome::succeeded;
  executed_ = executed::yes;
}

admission::request_outcome incoming_request::ending() const {
  if (rejection_) return admission::request_outcome::rejected;
  if (!failed()) return admission::request_outcome::succeeded;
  return executed_ == executed::yes ? admission::request_outcome::failed
                                    : admission::request_outcome::expired;
}

void incoming_request::hand_back() noexcept {
  std::unique_ptr<incoming_request> owned(this);
  if (!home_) return;
  const auto began = execution_began_ != time_point{};
  if (began && !was_completed()) shared_state_->times.abandoned(runtime::now());
  if (outcome_ == outcome::open) {
    // What ended its service must not be tried on the next one.
    if (began && shared_state_->stopping)
      abandon("the service stopped before it answered");
    else if (began)
      fail(code::internal, "the service died before it answered", executed::yes);
    else
      fail(code::unavailable, "the service stopped before it began", executed::no);
  }
  if (began) charge_response();
  const auto home = std::move(home_);
  home->put(std::move(owned));
}

}  // namespace troupe::server
