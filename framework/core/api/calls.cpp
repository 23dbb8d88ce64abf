#include <stdexcept>
#include <string>
#include <utility>

#include <troupe/detail/api/calls.hpp>

#include "api/blocking_rule.hpp"
#include "api/decoding.hpp"
#include "api/running_call.hpp"
#include "router/channel.hpp"
#include "router/outgoing_call.hpp"
#include "runtime/clock.hpp"
#include "wire/reader_guard.hpp"

namespace troupe::detail {

void throw_moved_from(const char* object) {
  throw std::logic_error(std::string(object) + " was used after it was moved from");
}

// --- Before a call is sent -----------------------------------------------------------------------------

call_record& unsent_call::get() const {
  // Copies of this object share `call`, so a set `started` time also reveals that a copy was sent.
  if (!call || call->started != time_point{})
    throw std::logic_error(
        "a call was sent twice or used after it was moved from; get a new one from the client");
  return *call;
}

void unsent_call::report_if_dropped() const noexcept {
  if (discard_scope::is_open()) call->is_discarded = true;
  if (call.use_count() == 1 && !call->is_discarded && call->started == time_point{})
    report_dropped_work("a call to " + std::string(call->spec.service_name) + "." +
                        std::string(call->spec.method_name));
}

// NOLINTBEGIN(readability-make-member-function-const): the setters change the call that this object owns
void unsent_call::set_timeout(duration limit) { get().spec.traits.timeout = limit; }
void unsent_call::set_node(node_id node) { get().spec.pinned_node = node; }
void unsent_call::set_broadcast() { get().replica_calls = std::make_unique<std::vector<call_ptr>>(); }
void unsent_call::set_forwards_errors() { get().forwards_errors = true; }
void unsent_call::set_criticality(rpc::criticality value) { get().spec.traits.criticality = value; }
void unsent_call::set_user(const end_user& user) { get().set_user(user); }

void unsent_call::set_cost(double amount, double typical) {
  get().spec.cost = rpc::cost_of(amount, typical);
  call->envelope().set_cost(call->spec.cost);
}

void unsent_call::set_metadata(std::string key, std::string value) {
  router::set_metadata(get().metadata, std::move(key), std::move(value));
}

void unsent_call::set_metadata(metadata_list entries) {
  rpc::override_metadata(get().metadata, std::move(entries));
}

void unsent_call::set_parent(const trace_context& trace, std::uint64_t local_span) {
  get().spec.trace = trace;
  call->spec.local_parent_span = local_span;
}

void unsent_call::set_memory_limit(std::function<result<void>(std::size_t)> admit) {
  get().admission = std::make_unique<const router::partial_admission>(std::move(admit));
}
// NOLINTEND(readability-make-member-function-const)

// --- Sending -------------------------------------------------------------------------------------------

call_ptr unsent_call::wait() {
  auto& outgoing = get();
  if (const auto rejection = why_not_block(*channel, "co_await the call, or pass a callback to then()")) {
    auto failure = outgoing.make_error(code::failed_precondition, rejection->reason);
    failure.hint = rejection->hint;
    outgoing.fail(std::move(failure));
  } else {
    channel->submit(call);
    outgoing.wait();
  }
  return std::move(call);
}

void unsent_call::then(std::function<void(call_ptr)> callback) {
  get().completion_queue = runtime::run_queue::current();
  call->envelope().set_waiting_turns({});  // no handler waits for this call, so it cannot deadlock
  inherit_origin(callback);
  call->on_done = std::move(callback);
  channel->submit(std::move(call));
}

void cancel(call_ptr call, const channel_ptr& channel) { channel->cancel(std::move(call)); }

void call_awaiter::await_suspend(awaiting_coroutine handler) {
  auto& outgoing = unsent_.get();
  if (handler.owner != nullptr) context_access::throw_if_work_was_dropped(*handler.owner);
  if (const auto* const ctx = handler.cancellation; ctx == nullptr && handler.owner != nullptr)
    outgoing.spec.deadline = never;  // An uninterruptible step has only its own timeout.
  else if (ctx != nullptr && ctx->cancelled())
    is_too_late_ = ctx->deadline() == never || ctx->deadline() <= runtime::now();
  outgoing.completion_queue = runtime::run_queue::current();
  // Two pointers fit into a `std::function` without an allocation.
  outgoing.on_done = [frame = handler.handle, owner = handler.owner](const call_ptr&) {
    const handler_scope running(owner);
    frame.resume();
  };
  is_suspended_ = true;
  is_read_only_ = outgoing.spec.traits.idempotency == rpc::idempotency::read_only;
  // The coroutine frame, which contains this awaiter, may be destroyed before `submit` returns.
  const auto keep_alive = unsent_.channel;
  keep_alive->submit(unsent_.call);
}

void call_awaiter::cancel_if_failed() const {
  if (unsent_.call->failure()) throw operation_cancelled();
}

// Prevents a late response from resuming a destroyed handler. This destructor and `on_done` both run on the
// handler's actor, so they cannot race.
call_awaiter::~call_awaiter() {
  if (!is_suspended_) return;
  unsent_.call->on_done = nullptr;
  if (is_read_only_) unsent_.channel->cancel(std::move(unsent_.call));
}

// --- After a call has finished -------------------------------------------------------------------------

finished_call::operator bool() const { return call_ && !call_->failure(); }
node_id finished_call::replica() const { return call_ ? call_->replica : node_id(); }
std::size_t finished_call::message_bytes() const { return call_ ? call_->response_bytes() : 0; }
const std::vector<call_ptr>& finished_call::replica_calls() const { return *call_->replica_calls; }

const call_error& finished_call::error() const& {
  if (!call_)
    throw bad_result_access(
        "cannot read a response that was moved from; read the object that it was moved to");
  if (!call_->failure())
    throw bad_result_access("cannot read the error of a successful call; check the response first");
  return *call_->failure();
}

const metadata_list& finished_call::headers() const& {
  return call_ ? call_->response_metadata().headers() : rpc::no_metadata();
}

const metadata_list& finished_call::trailers() const& {
  return call_ ? call_->response_metadata().trailers() : rpc::no_metadata();
}

void finished_call::decode(read_function read, bool is_zero_copy) {
  if (call_->failure()) return;
  auto results = call_->results();
  // The copy lives as long as this object, and not as long as the call, which the router may release later.
  if (auto copy = is_zero_copy ? wire::guard_reader(results) : nullptr)
    call_ = call_ptr(std::make_shared<std::pair<call_ptr, wire::guarded_copy>>(call_, std::move(copy)),
                     call_.get());
  const auto decoded = decode_received(results, message_bytes(), read, "the results", code::data_loss);
  if (decoded) return;
  auto failure = call_->make_error(decoded.error().code, decoded.error().message);
  failure.may_have_executed = true;
  call_->fail(std::move(failure));
}

void finished_call::require_results() const {
  if (*this) return;
  throw bad_result_access("cannot read the results of a failed call; check the response first. " +
                          error().target + " failed with " + error().describe());
}

void finished_call::throw_if_failed() const {
  if (*this) return;
  const auto& failure = error();
  if (call_->forwards_errors && failure.is_message_public)
    throw application_error(failure.code, failure.message, failure.details);
  throw call_failed(failure);
}

}  // namespace troupe::detail
