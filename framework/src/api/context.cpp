#include <list>
#include <memory>
#include <mutex>
#include <utility>

#include <troupe/base/ids.hpp>
#include <troupe/context.hpp>
#include <troupe/detail/router/channel.hpp>
#include <troupe/detail/runtime/adaptive_mutex.hpp>
#include <troupe/detail/server/result_stream.hpp>
#include <troupe/detail/wire/pool_allocator.hpp>

#include "api/handler_host.hpp"
#include "rpc/log_context.hpp"
#include "runtime/clock.hpp"
#include "server/incoming_request.hpp"

namespace troupe {

/// Propagates the cancellation of a read-only request to the read-only calls that its handler has made. Calls
/// that change state are not tracked, so they always run to completion.
class cancellation_scope final : public server::cancellation_listener, public wire::pool_allocated {
 public:
  /// Registers a call to cancel if the request is cancelled. The call need not have been submitted to
  /// `channel` yet. Runs on the handler's actor.
  void add(const router::call_ptr& call, const std::shared_ptr<router::channel>& channel);
  /// Drops all registered calls without cancelling them. Called when the handler has finished.
  void clear();

  void on_cancelled(const server::incoming_request& request) override;

 private:
  struct tracked_call {
    std::weak_ptr<router::outgoing_call> call;
    std::shared_ptr<router::channel> channel;
  };

  runtime::adaptive_mutex mutex_;
  std::list<tracked_call, wire::pool_allocator<tracked_call>> calls_;
};

void cancellation_scope::add(const router::call_ptr& call, const std::shared_ptr<router::channel>& channel) {
  const std::lock_guard lock(mutex_);
  // Each insertion checks two older entries and removes them if their calls have finished. This keeps the
  // list short even if a handler makes calls indefinitely.
  for (int i = 0; i < 2 && !calls_.empty(); ++i)
    calls_.front().call.expired() ? calls_.pop_front() : calls_.splice(calls_.end(), calls_, calls_.begin());
  calls_.push_back({call, channel});
}

void cancellation_scope::clear() {
  const std::lock_guard lock(mutex_);
  calls_.clear();
}

void cancellation_scope::on_cancelled(const server::incoming_request& request) {
  // If the caller timed out, leave the downstream calls to expire at the deadline that they inherited. Load
  // balancing then counts a timeout against each slow replica, whereas a cancelled call is not counted.
  if (request.has_caller_timed_out(runtime::now())) return;
  const std::lock_guard lock(mutex_);
  for (const auto& tracked : calls_)
    if (auto call = tracked.call.lock()) tracked.channel->cancel(std::move(call));
  calls_.clear();
}

context::context(server::request_ptr request, const std::shared_ptr<router::channel>& channel,
                 handler_host& host)
    : request_(std::move(request)), channel_(channel), host_(host) {}

context::~context() {
  if (cancellation_scope_ != nullptr) cancellation_scope_->clear();
  if (stream_) stream_->close();  // must happen before `request_` is handed back to the server actor
}

duration context::remaining() const { return deadline() - runtime::now(); }

time_point context::deadline() const {
  return stream_ && stream_->has_started() ? never : request_->deadline();
}

const std::shared_ptr<server::result_stream>& internal::context_access::stream(context& ctx) {
  if (!ctx.stream_) ctx.stream_ = std::make_shared<server::result_stream>(*ctx.request_);
  return ctx.stream_;
}

void internal::context_access::track_read(const context& ctx, const router::call_ptr& call,
                                          const std::shared_ptr<router::channel>& channel) {
  if (ctx.cancellation_scope_ == nullptr) {
    if (ctx.stream_ || !ctx.host_.is_read_only(*ctx.request_)) return;
    auto scope = std::make_unique<cancellation_scope>();
    ctx.cancellation_scope_ = scope.get();
    ctx.request_->set_cancellation_listener(std::move(scope));
  }
  ctx.cancellation_scope_->add(call, channel);
  if (ctx.cancelled()) ctx.cancellation_scope_->on_cancelled(*ctx.request_);
}

bool context::cancelled() const { return request_->cancelled(); }

rpc::criticality context::criticality() const { return request_->criticality(); }

unsigned context::attempt() const { return request_->attempt_number(); }

const std::string& context::caller() const { return request_->caller_name(); }

const principal* context::peer_identity() const { return request_->peer_identity(); }

const std::string& context::forwarded_by() const { return request_->forwarded_by(); }

std::string_view context::call_chain() const { return request_->chain(); }

std::string context::call_id() const { return call_name(request_->caller(), request_->call()); }

std::string context::origin_identity() const {
  const auto* const peer = peer_identity();
  // Trust the origin identity in the request only if the caller is a node or has no certificate. A client
  // with a certificate cannot claim another identity.
  if (peer == nullptr || peer->kind == principal_kind::node)
    if (const auto claimed = wire::read_origin_identity(request_->message()); !claimed.empty())
      return std::string(claimed);
  return peer != nullptr ? to_string(*peer) : std::string();
}

trace_context context::trace() const { return request_->trace(); }

duration context::chain_age() const { return runtime::now() - request_->chain_start(); }

std::string_view context::metadata(std::string_view key) const {
  return wire::read_metadata(request_->message(), key);
}

spdlog::logger& context::log() {
  if (!log_) {
    auto& base_logger = host_.log();
    const auto call = call_id();
    log_ = base_logger.clone(rpc::log_context{base_logger.name(), call, trace()}.logger_name());
  }
  return *log_;
}

void context::spawn(task<> work) const {
  activation_ != nullptr ? activation_->spawn(std::move(work)) : host_.spawn(std::move(work));
}

void context::set_reminder(std::string_view name, const schedule& timing) const {
  if (activation_ == nullptr)
    throw application_error(
        code::failed_precondition,
        "set_reminder() requires a virtual actor; annotate the interface with $Troupe.virtualActor");
  activation_->set_reminder(name, timing);
}

void context::fail(code code, std::string_view message) {
  request_->fail(code, message, server::incoming_request::executed::yes);
}

void context::fail_with_advice(const call_error& failure) {
  request_->fail(failure.code, failure.message, server::incoming_request::executed::yes, failure.advice);
}

capnp::AnyPointer::Builder context::results_builder() { return request_->results(); }

void context::skip_handler() { request_->mark_succeeded(); }

void context::reject(code code, std::string_view message) {
  request_->fail(code, message, server::incoming_request::executed::no);
}

}  // namespace troupe
