#include "server/response.hpp"

#include <utility>

#include <troupe/detail/pool_allocator.hpp>

#include "admission/admission_decision.hpp"

namespace troupe::server {

failure failure::rejected(const admission::rejection& rejection, rpc::attempt_kind kind) {
  auto cause = retryable(admission::code_of(rejection.reason), {});
  cause.message_ = admission::describe(rejection);
  cause.rejection_ = rejection;
  if (rejection.reason == admission::reject_reason::rate_limit) {
    // A retry on another replica would multiply the caller's rate limit.
    cause.fields_.is_final = true;
    cause.fields_.advice = rpc::retry_advice::do_not_retry;
    cause.fields_.retry_after = rejection.retry_after;
  } else if (admission::is_caused_by_load(rejection.reason)) {
    cause.fields_.advice = admission::retry_advice_for(kind);
  }
  return cause;
}

failure failure::redirected_for_load() {
  return failure({.code = code::unavailable,
                  .outcome = rpc::attempt_outcome::redirected,
                  .message = "the replica has more requests in flight than the caller expected"});
}

failure failure::redirected_to_owner(node_id owner, std::string_view reason) {
  return failure({.code = code::unavailable,
                  .outcome = owner ? rpc::attempt_outcome::redirected : rpc::attempt_outcome::rejected,
                  .message = reason,
                  .owner = owner});
}

wire::failure failure::to_wire() const {
  auto fields = fields_;
  fields.message = message_;
  return fields;
}

void response::fail(const failure& cause) {
  if (cause.rejection()) set_rejection(*cause.rejection());
  auto reported = cause.to_wire();
  reported.is_final |= are_errors_final() && reported.outcome == rpc::attempt_outcome::responded;
  envelope.fail(reported);
  if (has_stream())
    stream_ = stream::failed;
  else
    outcome_ = outcome::failed;
}

void response::begin_stream() {
  clear_handled_rejection();
  has_stream_ = true;
  stream_ = failed() ? stream::failed : stream::open;
  mark_succeeded();
}

void response::withhold(std::string text, std::string substitute) {
  withheld_ = std::make_unique<withheld_text>(withheld_text{std::move(text), std::move(substitute)});
}

void response::replace_withheld_text() {
  const auto withheld = std::move(withheld_);
  const auto sent = envelope.failed();
  // A long message has been cut off.
  constexpr std::size_t compared_bytes = 64;
  if (!sent || sent->is_message_public ||
      sent->message.find(withheld->text.substr(0, compared_bytes)) == std::string_view::npos)
    return;
  envelope.fail({.code = sent->code,
                 .outcome = sent->outcome,
                 .advice = sent->advice,
                 .message = withheld->substitute,
                 .is_final = sent->is_final});
}

void response::complete() {
  if (stream_ == stream::open) stream_ = stream::ended;
  if (has_stream()) return;
  clear_handled_rejection();
  if (!has_outcome()) mark_succeeded();
}

void response::clear_handled_rejection() {
  if (rejection_ && (!failed() || envelope.failed()->code != code::resource_exhausted)) rejection_.reset();
}

const std::shared_ptr<std::atomic<bool>>& response::nested_retry_flag() {
  if (!nested_retry_flag_)
    nested_retry_flag_ = std::allocate_shared<std::atomic<bool>>(detail::pool_allocator<std::atomic<bool>>());
  return nested_retry_flag_;
}

std::optional<wire::failure> response::stream_failure() const {
  if (stream_ == stream::ended) return std::nullopt;
  if (stream_ == stream::failed) return envelope.failed();
  return wire::failure{.code = code::unavailable,
                       .outcome = rpc::attempt_outcome::lost,
                       .message = "the service stopped before the stream was complete"};
}

void response::convert_results(const wire::message_converter& converter) {
  if (converter.returns_stream() || failed() || stream_ == stream::failed) return;
  const auto converted = wire::catch_kj_errors("cannot convert the results to the caller's schema", [&] {
    converter.convert_response(results().asReader(), [&] { return envelope.renew_results(); });
  });
  if (!converted) fail(failure::executed(code::data_loss, converted.error().message));
}

void response::charge_to(const std::shared_ptr<peer_budget>& budget) {
  if (budget == nullptr || envelope.allocated_bytes() <= peer_budget::request_overhead) return;
  const auto bytes = failed() ? envelope.allocated_bytes() : envelope.message().frame_bytes();
  if (bytes <= peer_budget::request_overhead) return;
  is_over_budget_ = !budget->may_keep_response(bytes);
  if (!is_over_budget_) charge = charge_peer(budget, &peer_budget::responses, bytes);
}

}  // namespace troupe::server
