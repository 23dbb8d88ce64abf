#include "api/running_call.hpp"

#include <troupe/context.hpp>

#include "api/activation_interface.hpp"
#include "api/handler_host.hpp"
#include "router/outgoing_call.hpp"

namespace troupe {

namespace {

constinit thread_local const job_origin* running_job = nullptr;

activation_interface* running_actor() {
  const auto* const ctx = detail::handler_scope::current;
  return ctx != nullptr ? detail::context_access::any_activation_of(*ctx) : nullptr;
}

std::shared_ptr<runtime::repeat_guard> running_repeat_guard() {
  const auto* const ctx = detail::handler_scope::current;
  if (ctx == nullptr) return running_job != nullptr ? running_job->guard : nullptr;
  auto* const actor = detail::context_access::activation_of(*ctx);
  return actor != nullptr ? actor->repeat_guard() : nullptr;
}

}  // namespace

constinit thread_local const context* detail::handler_scope::current = nullptr;

call_label running_call() {
  if (running_job != nullptr) return running_job->label;
  const auto* const ctx = detail::handler_scope::current;
  if (ctx == nullptr || !detail::context_access::has_request(*ctx)) return {};
  return detail::context_access::host(*ctx).label_of(detail::context_access::request(*ctx));
}

crash_recorder running_crash_recorder(bool is_for_callback) {
  if (auto* const actor = running_actor())
    return actor->make_crash_recorder(*detail::handler_scope::current, is_for_callback);
  return running_job != nullptr ? running_job->record_crash : nullptr;
}

std::shared_ptr<runtime::gate_source> running_gates() {
  if (auto* const actor = running_actor()) return actor->gates();
  return running_job != nullptr ? running_job->gates : nullptr;
}

std::shared_ptr<runtime::output_gate> running_gate() {
  if (auto* const actor = running_actor()) return actor->gate();
  return running_job != nullptr && running_job->gates ? running_job->gates->get() : nullptr;
}

void tie_to_running_turn(router::outgoing_call& call) {
  call.gate = running_gate();
  if (call.spec.traits.idempotency == rpc::idempotency::none) call.guard = running_repeat_guard();
}

job_origin running_origin(bool is_for_callback) {
  return {running_call(), running_gates(), running_crash_recorder(is_for_callback), running_repeat_guard()};
}

job_scope::job_scope(const job_origin& origin) : previous_(std::exchange(running_job, &origin)) {}
job_scope::~job_scope() { running_job = previous_; }

}  // namespace troupe
