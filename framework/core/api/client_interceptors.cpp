#include "api/client_interceptors.hpp"

#include <optional>
#include <stdexcept>
#include <utility>

#include <troupe/offload.hpp>

#include "api/interceptor_chain.hpp"
#include "base/admin_services.hpp"
#include "base/strings.hpp"
#include "router/incoming_stream.hpp"
#include "runtime/clock.hpp"

namespace troupe {

/// The duty to complete a call that the router does not have at the moment.
class client_interceptors::held_call {
 public:
  enum class phase : bool { unsent, completed };

  held_call(router::call_ptr call, phase current, router::channel_impl& channel)
      : call_(std::move(call)), phase_(current), channel_(channel) {}
  held_call(const held_call&) = delete;
  held_call& operator=(const held_call&) = delete;
  ~held_call() { release(); }

  const router::call_ptr& call() const { return call_; }
  /// Passes the call to the router, which reports its completion to `on_completed`.
  void send() {
    call_->is_intercepted = true;
    channel_.enqueue(std::move(call_));
  }
  /// Passes the call's outcome to the caller. A call that has no outcome yet fails.
  void release() {
    if (!call_) return;
    if (phase_ == phase::completed) return channel_.deliver(std::move(call_));
    if (!call_->failure()) call_->fail(router::node_stopped_error(*call_));
    channel_.enqueue(std::move(call_));  // the router completes a failed call without sending it
  }

 private:
  router::call_ptr call_;
  phase phase_;
  router::channel_impl& channel_;
};

class client_interceptors::chain final : public interceptor_chain {
 public:
  chain(client_interceptors& owner, context& ctx, const list& interceptors, std::shared_ptr<held_call> held)
      : interceptor_chain(ctx, "client", interceptors.size()),
        call(held->call()),
        stream(call->response_stream),
        resumes_stream(call->has_stream_started()),
        user(call->envelope().user()),
        owner_(owner),
        interceptors_(interceptors),
        held_(std::move(held)) {
    owner_.chains_.emplace(call.get(), this);
  }
  ~chain() { owner_.chains_.erase(call.get()); }

  task<> run() {
    co_await run_from(0);
    respond();
  }
  void on_completed(std::shared_ptr<held_call> held) {
    held_ = std::move(held);
    completed_.set();
  }
  void on_cancelled();
  void fail(code code, std::string_view message);
  const call_error* failure() const { return failure_ ? &*failure_ : nullptr; }
  bool was_sent() const { return was_sent_; }

  const router::call_ptr call;
  const std::shared_ptr<router::incoming_stream> stream;  // null unless the method streams
  const bool resumes_stream;
  const std::optional<end_user> user;

 private:
  task<> run_interceptor(stage& current) override;
  task<> run_target() override;
  bool has_outcome() const override { return failure_.has_value(); }
  code status() const override { return failure_ ? failure_->code : code::ok; }
  bool has_caller_timed_out() const override { return false; }  // a local timeout cancels nothing
  void fail_as_intended(const std::exception_ptr& exception) override;
  void fail_and_log(code code, const std::string& message) override {
    owner_.error_log_(std::string(call->spec.service_name) + "." + std::string(call->spec.method_name) +
                      ": " + message);
    fail(code, message);
    if (failure_) failure_->has_exception_text = true;
  }
  /// Passes the outcome to the caller, unless that has been done. REQUIRES: the router does not have the
  /// call.
  void respond();

  client_interceptors& owner_;
  const list& interceptors_;
  std::shared_ptr<held_call> held_;  // null while the router has the call, and after `respond`
  async_event completed_;
  std::optional<call_error> failure_;
  bool was_sent_ = false;
  bool has_responded_ = false;
};

class client_interceptors::call_view final : public intercepted_call {
 public:
  call_view(chain& owner, interceptor_chain::stage& current) : chain_(owner), stage_(current) {}

  std::string_view service() const override { return chain_.call->spec.service_name; }
  std::string_view method() const override { return chain_.call->spec.method_name; }
  bool is_streaming() const override { return chain_.stream != nullptr; }
  task<code> proceed() override { return stage_.proceed(); }
  bool resumes_stream() const override { return chain_.resumes_stream; }
  const end_user* user() const override { return chain_.user ? &*chain_.user : nullptr; }
  std::string metadata(std::string_view key) const override {
    for (const auto& [name, value] : chain_.call->metadata)
      if (strings::equal_ignoring_case(name, key)) return value;
    return {};
  }
  void add_metadata(std::string key, std::string value) override {
    if (chain_.was_sent())
      throw std::logic_error("add_metadata() was called after the call was sent; call it before proceed()");
    router::set_metadata(chain_.call->metadata, std::move(key), std::move(value));
  }
  void fail(code code, std::string_view message) override { chain_.fail(code, message); }
  const call_error* failure() const override { return chain_.failure(); }
  const metadata_list& headers() const override { return received().headers(); }
  const metadata_list& trailers() const override { return received().trailers(); }

 private:
  const router::received_metadata& received() const {
    return chain_.stream ? chain_.stream->metadata() : chain_.call->response_metadata();
  }

  chain& chain_;
  interceptor_chain::stage& stage_;
};

// --- One call ------------------------------------------------------------------------------------------

task<> client_interceptors::chain::run_interceptor(stage& current) {
  call_view view(*this, current);
  co_await interceptors_[current.position]->intercept(ctx_, view);
}

task<> client_interceptors::chain::run_target() {
  co_await detail::detach_from_cancellation();  // the router completes a cancelled call too
  // Only the call that opened a stream waits for its end, so that interceptors see one final status.
  std::optional<oneshot<std::optional<call_error>>> stream_end;
  if (stream && !resumes_stream)
    stream->observe_end([ended = stream_end.emplace()](const call_error* reason) {
      ended.set(reason != nullptr ? std::optional(*reason) : std::nullopt);
    });
  was_sent_ = true;
  std::exchange(held_, nullptr)->send();
  co_await completed_.wait();

  if (!stream || call->failure()) {
    if (call->failure() && !failure_) failure_ = *call->failure();
    if (ctx_.cancelled()) respond();
    co_return;
  }
  failure_.reset();
  respond();
  if (!stream_end) co_return;
  failure_ = co_await *stream_end;
  time_limit_ = runtime::now() + (call->spec.deadline - call->started);
  detail::context_access::background(ctx_).deadline = time_limit_;
}

void client_interceptors::chain::respond() {
  if (std::exchange(has_responded_, true)) return;
  if (failure_) call->fail(*failure_);
  std::exchange(held_, nullptr)->release();
}

void client_interceptors::chain::fail(code code, std::string_view message) {
  if (has_responded_) return;
  auto replacement = call->make_error(code, std::string(message));
  replacement.may_have_executed = was_sent_ || resumes_stream;
  replacement.elapsed = runtime::now() - call->started;
  replacement.timeout = call->spec.deadline - call->started;
  if (const auto& original = call->failure()) {
    replacement.may_have_executed = original->may_have_executed;
    replacement.call_id = original->call_id;
    replacement.attempts = original->attempts;
    replacement.advice = original->advice;
  }
  failure_ = std::move(replacement);
  if (!held_) owner_.channel_.cancel(call);  // the interceptor has stopped waiting for `proceed`
}

void client_interceptors::chain::fail_as_intended(const std::exception_ptr& exception) {
  try {
    std::rethrow_exception(exception);
  } catch (const operation_cancelled& cancellation) {
    fail(code::cancelled, cancellation.what());
  } catch (const application_error& intended) {
    fail(intended.code(), intended.what());
  } catch (const call_failed& intended) {
    fail(intended.error().code, intended.error().message);
  }
}

void client_interceptors::chain::on_cancelled() {
  if (has_responded_) return;
  detail::context_access::background(ctx_).cancel();
  if (!held_ || (was_sent_ && stream)) return;  // `run_target` responds
  // Respond now, because an interceptor may be in a wait that cannot be interrupted.
  fail(code::cancelled, "the call was cancelled while an interceptor was waiting");
  respond();
}

// --- All calls -----------------------------------------------------------------------------------------

client_interceptors::client_interceptors(const interceptor_options& options, router::channel_impl& channel,
                                         std::weak_ptr<runtime::run_queue> queue, background_tasks& tasks,
                                         std::shared_ptr<spdlog::logger> log)
    : channel_(channel), queue_(std::move(queue)), tasks_(tasks), error_log_(std::move(log), "calls") {
  for (const auto& interceptor : options.client) default_list_.push_back(interceptor.get());
  for (const auto service : admin_service_names) lists_by_service_.emplace(service, list());
  for (const auto& [service, additions] : options.client_by_service) {
    auto& combined = lists_by_service_.try_emplace(service, default_list_).first->second;
    for (const auto& interceptor : additions) combined.push_back(interceptor.get());
  }
}

bool client_interceptors::intercept(const router::call_ptr& call) {
  const auto found = lists_by_service_.find(call->spec.service_name);
  const auto& interceptors = found != lists_by_service_.end() ? found->second : default_list_;
  const auto& current_queue = runtime::run_queue::current();
  if (interceptors.empty() || (current_queue && current_queue == queue_.lock())) return false;
  post([this, &interceptors, held = std::make_shared<held_call>(call, held_call::phase::unsent, channel_)] {
    tasks_.start(
        "a client interceptor",
        [this, &interceptors, held](context& ctx) { return run(ctx, interceptors, held); },
        held->call()->spec.deadline);
  });
  return true;
}

task<> client_interceptors::run(context& ctx, const list& interceptors, std::shared_ptr<held_call> held) {
  chain call_chain(*this, ctx, interceptors, std::move(held));
  co_await call_chain.run();
}

void client_interceptors::on_cancelled(const router::call_ptr& call) {
  post([this, call] {
    if (const auto found = chains_.find(call.get()); found != chains_.end()) found->second->on_cancelled();
  });
}

void client_interceptors::on_completed(router::call_ptr call) {
  post([this, held = std::make_shared<held_call>(std::move(call), held_call::phase::completed, channel_)] {
    if (const auto found = chains_.find(held->call().get()); found != chains_.end())
      found->second->on_completed(held);
  });
}

void client_interceptors::post(std::function<void()> work) const {
  if (const auto queue = queue_.lock()) queue->post(std::move(work));
}

}  // namespace troupe
