#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/context.hpp>
#include <troupe/ids.hpp>

#include "api/activation_interface.hpp"
#include "api/background_tasks.hpp"
#include "api/cancellation_scope.hpp"
#include "api/handler_host.hpp"
#include "api/service_hooks.hpp"
#include "api/time_limit.hpp"
#include "api/tracer.hpp"
#include "base/rpc/log_context.hpp"
#include "router/channel.hpp"
#include "runtime/clock.hpp"
#include "server/incoming_request.hpp"
#include "server/result_stream.hpp"

namespace troupe {

namespace {

const std::string& empty_string() {
  static const std::string empty;
  return empty;
}

std::uint64_t error_type_of(const method_descriptor* method) {
  return method != nullptr ? method->error_type : 0;
}

/// A timer is one background task. Its runs use that task's context in turn, each with a new deadline.
struct timer_plan {
  task_function work;
  time_point first_run;
  std::optional<duration> period;  // empty for a timer that runs once
  duration timeout;
  background_state* state = nullptr;  // set before the first run
};

task<> run_timer(context& ctx, const timer_plan& plan, const background_tasks& owner) {
  for (auto due = plan.first_run;;) {
    co_await sleep(due - runtime::now());
    if (ctx.cancelled()) co_return;
    plan.state->deadline = time_after(plan.timeout);
    try {
      co_await run_within(plan.timeout, plan.work(ctx), "the run", "timer_options::timeout");
    } catch (const operation_cancelled&) {
      if (!ctx.cancelled()) owner.report_failure(plan.state->name);
    } catch (...) {
      owner.report_failure(plan.state->name);
    }
    plan.state->scope.stop_jobs();
    if (!plan.period || ctx.cancelled()) co_return;
    // Keep the schedule free of drift, and skip the runs that became due in the meantime.
    due = time_after(*plan.period - (runtime::now() - due) % *plan.period);
  }
}

void require_one_millisecond(duration value, const char* parameter) {
  if (value < 1ms)
    throw std::invalid_argument(std::string("a timer's ") + parameter + " must be at least 1ms, but is " +
                                format_duration(value));
}

}  // namespace

context::context(server::incoming_request* request, const std::shared_ptr<router::channel>& channel,
                 handler_host& host)
    : request_(request), channel_(channel), host_(host) {}

context::context(background_state& background, const std::shared_ptr<router::channel>& channel,
                 handler_host& host)
    : background_(&background), channel_(channel), host_(host), cancellation_scope_(&background.scope) {}

void context::request_returner::operator()(server::incoming_request* request) const noexcept {
  request->return_to_server();
}

context::~context() {
  if (detail::handler_scope::current == this) detail::handler_scope::current = nullptr;
  if (cancellation_scope_ != nullptr) cancellation_scope_->clear();
  if (stream_) stream_->close();  // must happen before `request_` is handed back to the server actor
}

duration context::remaining() const { return deadline() - runtime::now(); }

void context::throw_foreign_use() {
  throw std::logic_error(
      "a context was used outside of its own handler; give a task its own with ctx.spawn([](troupe::context& "
      "own) { ... }), and pass copies of values or ctx.stop_token() to a callback or job");
}

time_point context::deadline() const {
  require_running();
  return detail::context_access::deadline(*this);
}

time_point detail::context_access::deadline(const context& ctx) {
  if (!ctx.request_) return ctx.background_->deadline;
  return ctx.stream_ && ctx.stream_->has_started() ? never : ctx.request_->head.deadline();
}

time_point context::client_deadline() const {
  require_running();
  const auto offset = request_ ? wire::read_client_deadline_offset(request_->message) : std::nullopt;
  return offset ? request_->head.deadline() + *offset : never;
}

const std::shared_ptr<server::result_stream>& detail::context_access::stream(context& ctx) {
  if (!ctx.stream_) ctx.stream_ = std::make_shared<server::result_stream>(*ctx.request_);
  return ctx.stream_;
}

cancellation_scope& context::cancellation() const {
  if (cancellation_scope_ == nullptr) {
    auto scope = std::make_unique<cancellation_scope>();
    cancellation_scope_ = scope.get();
    request_->set_cancellation_listener(std::move(scope));
  }
  return *cancellation_scope_;
}

void detail::interrupt_on_cancellation(const context& ctx, std::weak_ptr<suspension> wait) {
  auto& scope = context_access::cancellation(ctx);
  scope.add(std::move(wait));
  if (context_access::is_cancelled(ctx)) scope.interrupt_waits();
}

void detail::context_access::track_read(const context& ctx, const router::call_ptr& call,
                                        const std::shared_ptr<router::channel>& channel) {
  const auto* const method = ctx.request_ && !ctx.stream_ ? ctx.host_.find_method(*ctx.request_) : nullptr;
  if (method == nullptr || method->traits.idempotency != rpc::idempotency::read_only) return;
  ctx.cancellation().add(call, channel);
  if (ctx.cancelled()) ctx.cancellation().on_cancelled(*ctx.request_);
}

bool context::cancelled() const {
  require_running();
  return detail::context_access::is_cancelled(*this);
}

bool detail::context_access::is_cancelled(const context& ctx) {
  return ctx.request_ ? ctx.request_->cancelled() : ctx.background_->cancelled;
}

std::stop_token context::stop_token() const {
  require_running();
  return cancellation().stop_token(*this);
}

rpc::criticality context::criticality() const {
  require_running();
  return request_ ? request_->head.attempt.criticality : rpc::criticality::normal;
}

unsigned context::attempt() const {
  require_running();
  return request_ ? request_->head.attempt.number : 1;
}

const std::string& context::caller() const {
  require_running();
  return request_ ? request_->head.caller->name : empty_string();
}

const std::string& context::node_name() const {
  require_running();
  return channel_->node_name;
}

const principal* context::peer_identity() const {
  require_running();
  return request_ && request_->head.caller->peer_identity ? &*request_->head.caller->peer_identity : nullptr;
}

const end_user* context::user() const {
  require_running();
  return request_ && request_->head.caller->user ? &*request_->head.caller->user : nullptr;
}

const std::string& context::forwarded_by() const {
  require_running();
  return request_ ? request_->head.caller->forwarded_by : empty_string();
}

std::string_view context::call_chain() const {
  require_running();
  return request_ ? request_->head.chain : std::string_view();
}

std::string context::call_id() const {
  require_running();
  return request_ ? call_name(request_->head.caller->id, request_->head.attempt.call) : std::string();
}

std::string context::origin_identity() const {
  require_running();
  if (!request_) return {};
  const auto* const peer = peer_identity();
  // Trust the origin identity in the request only if the caller is a node or has no certificate. A client
  // with a certificate cannot claim another identity.
  if (peer == nullptr || peer->kind == principal_kind::node)
    if (const auto claimed = wire::read_origin_identity(request_->message); !claimed.empty())
      return std::string(claimed);
  return peer != nullptr ? to_string(*peer) : std::string();
}

trace_context context::trace() const {
  require_running();
  return request_ ? request_->head.trace : background_->origin.trace;
}

rpc::trace_position detail::context_access::trace_position(const context& ctx) {
  return ctx.request_ ? rpc::trace_position::of_request(ctx.request_->head.trace) : ctx.background_->origin;
}

duration context::chain_age() const {
  require_running();
  return request_ ? runtime::now() - request_->head.chain_start() : duration::zero();
}

std::string_view context::metadata(std::string_view key) const {
  require_running();
  return request_ ? wire::read_metadata(request_->message, key) : std::string_view();
}

std::vector<std::string_view> context::metadata_values(std::string_view key) const {
  require_running();
  return request_ ? wire::read_metadata_values(request_->message, key) : std::vector<std::string_view>();
}

metadata_list context::all_metadata() const {
  require_running();
  return request_ ? wire::read_all_metadata(request_->message) : metadata_list();
}

void context::add_header(std::string_view key, std::string_view value) {
  require_running();
  if (stream_ && stream_->has_sent_headers())
    throw std::logic_error("add_header() was called after the stream's headers were sent; use add_trailer()");
  add_response_metadata(true, key, value);
}

void context::add_trailer(std::string_view key, std::string_view value) {
  require_running();
  add_response_metadata(false, key, value);
}

void context::add_response_metadata(bool is_header, std::string_view key, std::string_view value) {
  if (!request_) throw std::logic_error("a header or trailer was added in a task that has no request");
  auto& metadata = request_->response.metadata;
  if (!metadata) metadata = std::make_unique<rpc::response_metadata>();
  const auto added = rpc::add_response_entry(is_header ? metadata->headers : metadata->trailers, key, value);
  if (!added) throw std::invalid_argument(added.error().message);
}

void context::send_headers() {
  require_running();
  if (stream_ && stream_->is_enabled()) stream_->send_headers();
}

void context::open_stream() {
  require_running();
  if (stream_ && stream_->is_enabled()) stream_->open();
}

spdlog::logger& context::log() {
  require_running();
  return detail::context_access::log(*this);
}

spdlog::logger& detail::context_access::log(const context& ctx) {
  auto& base_logger = ctx.host_.log();
  if (!ctx.request_) return base_logger;
  if (!ctx.log_) {
    const auto& head = ctx.request_->head;
    const auto call = call_name(head.caller->id, head.attempt.call);
    ctx.log_ = base_logger.clone(rpc::log_context{base_logger.name(), call, head.trace}.logger_name());
  }
  return *ctx.log_;
}

activation_interface& context::activation_in_turn(const char* function) const {
  if (!is_interleaved_) return *activation_;
  throw framework_error(code::failed_precondition,
                        std::string("a streaming or interleaved method of a virtual actor cannot use ") +
                            function +
                            ", because it runs outside the actor's turns; call another method instead");
}

activation_context& activation_context::current() {
  const auto* const running = detail::handler_scope::current;
  if (auto* const actor = running != nullptr ? detail::context_access::activation_of(*running) : nullptr)
    return *actor;
  throw std::logic_error("only Troupe can construct a virtual actor; pass its class to host_virtual()");
}

void context::set_reminder(std::string_view name, const schedule& timing, std::string_view payload) const {
  require_running();
  if (activation_ == nullptr)
    throw framework_error(
        code::failed_precondition,
        "set_reminder() requires a virtual actor; annotate the interface with $Troupe.virtualActor");
  activation_in_turn("set_reminder()").set_reminder(name, timing, payload);
}

void context::fail(code code, std::string_view message, const error_details& details) {
  require_running();
  if (!request_) throw application_error(code, std::string(message), details);
  const bool is_declared = details && details.type_id() == error_type_of(host_.find_method(*request_));
  if (details && !is_declared)
    log().warn(
        "dropped the details of the error '{}'; declare their type with a result `error :Troupe.Error(T)`",
        message);
  request_->response.fail(
      server::failure({.code = code,
                       .outcome = rpc::attempt_outcome::responded,
                       .message = message,
                       .details_type = is_declared ? details.type_id() : 0,
                       .details = is_declared ? details.bytes() : std::span<const std::byte>(),
                       .is_message_public = true}));
}

void context::fail(const error& failure) {
  require_running();
  if (!request_) throw framework_error(failure.code, failure.message);
  request_->response.fail(server::failure::executed(failure.code, failure.message));
}

void context::fail_with_advice(const call_error& failure) {
  require_running();
  if (!request_) throw call_failed(failure);
  if (failure.has_exception_text) host_.report_private_failure(*this, failure.message);
  // Details of another type belong to a downstream service, and are not part of this method's contract.
  const auto details = failure.details.type_id() == error_type_of(host_.find_method(*request_))
                           ? failure.details
                           : error_details();
  request_->response.fail(server::failure({.code = failure.code,
                                           .outcome = rpc::attempt_outcome::responded,
                                           .advice = failure.advice,
                                           .message = failure.message,
                                           .details_type = details.type_id(),
                                           .details = details.bytes()}));
}

capnp::AnyPointer::Builder context::results_builder() {
  require_running();
  if (!request_) throw std::logic_error("respond() was called in a task that has no request to respond to");
  if (request_->response.has_stream())
    throw std::logic_error("respond() was called after the stream had started; only fail() can end it");
  return request_->response.envelope.reset_results();
}

void context::skip_handler() { request_->response.mark_succeeded(); }

void context::reject(code code, std::string_view message) {
  require_running();
  if (!request_) throw application_error(code, std::string(message));
  request_->response.fail(
      server::failure({.code = code, .message = message, .is_final = request_->response.are_errors_final()}));
}

// --- Background work -----------------------------------------------------------------------------------

void timer_handle::cancel() const {
  if (const auto state = state_.lock()) state->cancel();
}

timer_handle context::every(saturated_duration period, task_function work, timer_options options) const {
  require_one_millisecond(period, "period");
  options.first_delay = options.first_delay.value_or(period);
  return start_timer(duration(period), std::move(work), std::move(options));
}

timer_handle context::after(saturated_duration delay, task_function work, timer_options options) const {
  options.first_delay = delay;
  return start_timer(std::nullopt, std::move(work), std::move(options));
}

timer_handle context::start_timer(std::optional<duration> period, task_function work,
                                  timer_options options) const {
  require_running();
  if (activation_ != nullptr)
    throw framework_error(code::failed_precondition,
                          "a virtual actor cannot use every() or after(), because it can be deactivated at "
                          "any time; use set_timer() or set_reminder()");
  const duration timeout = options.timeout.value_or(default_run_timeout(period.value_or(0s)));
  require_one_millisecond(timeout, "timeout");
  const auto plan = std::make_shared<timer_plan>(
      timer_plan{std::move(work), time_after(*options.first_delay), period, timeout});
  auto& tasks = host_.background();
  plan->state = &tasks.start(options.name.empty() ? "a timer" : "timer '" + options.name + "'",
                             [plan, &tasks](context& ctx) { return run_timer(ctx, *plan, tasks); });
  // The task owns the only lasting reference to `plan`, so the handle expires when the task is destroyed.
  return timer_handle(std::shared_ptr<background_state>(plan, plan->state));
}

void context::spawn(task<> work) const {
  require_running();
  if (work.done()) throw std::logic_error("spawn() got a task that was moved from or is empty");
  spawn_function([held = std::make_shared<task<>>(std::move(work))](context&) { return std::move(*held); });
}

void context::spawn_function(task_function work) const {
  require_running();
  if (activation_ != nullptr) return activation_in_turn("spawn()").spawn(std::move(work));
  if (auto* const hooks = host_.hooks(); hooks != nullptr && hooks->is_start_hook(*this))
    return hooks->start_essential_task(std::move(work));
  host_.background().start("a background task", std::move(work));
}

void context::set_ready(bool is_ready, std::string_view reason) const {
  require_running();
  auto* const hooks = host_.hooks();
  if (activation_ != nullptr || hooks == nullptr)
    throw framework_error(code::failed_precondition,
                          "set_ready() is available only in an ordinary service, not in a virtual actor");
  hooks->set_ready(is_ready, reason);
}

// --- Telemetry -----------------------------------------------------------------------------------------

const metrics::registry& context::metrics() const {
  require_running();
  return host_.telemetry().registry;
}

metrics::load_metric context::load_metric(std::string_view name) const {
  require_running();
  const auto* const hooks = host_.hooks();
  if (hooks == nullptr)
    throw framework_error(code::failed_precondition, "load_metric() is available only in a service");
  auto cell = hooks->load_metrics().find_or_add(name);
  if (!cell) throw framework_error(code::internal, cell.error().message);
  return metrics::load_metric(*std::move(cell));
}

void metrics::load_metric::set(double value) const {
  if (cell_) cell_->set(value, runtime::now());
}

trace_span context::start_span(std::string_view name) const {
  require_running();
  return host_.telemetry().spans->start_span(name, detail::context_access::trace_position(*this));
}

void context::set_span_attribute(std::string_view key, const rpc::attribute_value& value) {
  require_running();
  // Once a stream has started, the server span has ended, and the event loop may be reading its attributes.
  if (!request_ || request_->response.has_stream() || !host_.telemetry().spans->is_recording(trace())) return;
  auto& attributes = request_->execution.span_attributes;
  if (!attributes) attributes = std::make_unique<rpc::span_attributes>();
  attributes->set(key, value);
}

}  // namespace troupe
