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

/// The read-only calls that the handler of a read-only request has made. If the caller cancels the request,
/// they are cancelled too. Calls that change state always run to completion.
class cancellation_scope final : public server::cancellation_listener, public wire::recycled {
 public:
  /// In its handler's turn. It may be yet to be made, at `port`.
  void add(const router::call_ptr& call, const std::shared_ptr<router::channel>& port);
  /// The handler has ended.
  void forget();

  void on_cancelled(const server::incoming_request& request) override;

 private:
  struct read {
    std::weak_ptr<router::outgoing_call> call;
    std::shared_ptr<router::channel> port;
  };

  runtime::adaptive_mutex mutex_;
  std::list<read, wire::recycling_allocator<read>> all_;
};

void cancellation_scope::add(const router::call_ptr& call, const std::shared_ptr<router::channel>& port) {
  const std::lock_guard lock(mutex_);
  // Two are looked at for each that comes: so a handler that asks for ever keeps few that are over.
  for (int i = 0; i < 2 && !all_.empty(); ++i)
    all_.front().call.expired() ? all_.pop_front() : all_.splice(all_.end(), all_, all_.begin());
  all_.push_back({call, port});
}

void cancellation_scope::forget() {
  const std::lock_guard lock(mutex_);
  all_.clear();
}

void cancellation_scope::on_cancelled(const server::incoming_request& request) {
  // They have the same deadline, and who does not answer by then is to be judged for it.
  if (request.is_callers_time_up(runtime::now())) return;
  const std::lock_guard lock(mutex_);
  for (const auto& each : all_)
    if (auto call = each.call.lock()) each.port->withdraw(std::move(call));
  all_.clear();
}

context::context(server::request_ptr request, const std::shared_ptr<router::channel>& port,
                 handler_host& host)
    : request_(std::move(request)), port_(port), host_(host) {}

context::~context() {
  if (reads_ != nullptr) reads_->forget();
  if (stream_) stream_->close();  // before its request goes back
}

duration context::remaining() const { return deadline() - runtime::now(); }

time_point context::deadline() const {
  return stream_ && stream_->has_begun() ? never : request_->deadline();
}

const std::shared_ptr<server::result_stream>& internal::context_access::stream(context& ctx) {
  if (!ctx.stream_) ctx.stream_ = std::make_shared<server::result_stream>(*ctx.request_);
  return ctx.stream_;
}

void internal::context_access::track_read(const context& ctx, const router::call_ptr& call,
                                          const std::shared_ptr<router::channel>& channel) {
  if (ctx.reads_ == nullptr) {
    if (ctx.stream_ || !ctx.host_.only_reads(*ctx.request_)) return;
    auto scope = std::make_unique<cancellation_scope>();
    ctx.reads_ = scope.get();
    ctx.request_->tell_of_cancellation(std::move(scope));
  }
  ctx.reads_->add(call, channel);
  if (ctx.cancelled()) ctx.reads_->on_cancelled(*ctx.request_);
}

bool context::cancelled() const { return request_->cancelled(); }

rpc::criticality context::criticality() const { return request_->criticality(); }

unsigned context::attempt() const { return request_->number(); }

const std::string& context::caller() const { return request_->caller_name(); }

const principal* context::peer_identity() const { return request_->peer_identity(); }

const std::string& context::forwarded_by() const { return request_->forwarded_by(); }

std::string_view context::call_chain() const { return request_->chain(); }

std::string context::call_id() const { return call_name(request_->caller(), request_->call()); }

std::string context::origin_identity() const {
  const auto* const shown = peer_identity();
  // A client speaks for itself alone.
  if (shown == nullptr || shown->kind == principal_kind::node)
    if (const auto claimed = wire::first_caller_of(request_->message()); !claimed.empty())
      return std::string(claimed);
  return shown != nullptr ? to_string(*shown) : std::string();
}

trace_context context::trace() const { return request_->trace(); }

duration context::chain_age() const { return runtime::now() - request_->chain_began(); }

std::string_view context::metadata(std::string_view key) const {
  return wire::metadata_of(request_->message(), key);
}

spdlog::logger& context::log() {
  if (!log_) {
    auto& all = host_.log();
    const auto call = call_id();
    log_ = all.clone(rpc::log_context{all.name(), call, trace()}.text());
  }
  return *log_;
}

void context::spawn(task<> what) const {
  actor_ != nullptr ? actor_->spawn(std::move(what)) : host_.keep(std::move(what));
}

void context::set_reminder(std::string_view name, const schedule& when) const {
  if (actor_ == nullptr)
    throw application_error(code::failed_precondition,
                            "only a virtual actor has reminders: see $Troupe.virtualActor");
  actor_->set_reminder(name, when);
}

void context::fail(code code, std::string_view text) {
  request_->fail(code, text, server::incoming_request::executed::yes);
}

void context::fail_with_advice(const call_error& problem) {
  request_->fail(problem.code, problem.message, server::incoming_request::executed::yes, problem.advice);
}

capnp::AnyPointer::Builder context::results_builder() { return request_->results(); }

void context::skip_handler() { request_->answer(); }

void context::reject(code code, std::string_view text) {
  request_->fail(code, text, server::incoming_request::executed::no);
}

}  // namespace troupe
