// The server interceptors of one service instance.

#include <exception>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

#include <capnp/schema.h>

#include <troupe/interceptor.hpp>
#include <troupe/service.hpp>

#include "api/coroutine_host.hpp"
#include "api/interceptor_chain.hpp"
#include "runtime/clock.hpp"
#include "server/incoming_request.hpp"

namespace troupe {

class coroutine_host::chain final : public interceptor_chain {
 public:
  chain(coroutine_host& owner, context& ctx, const method_descriptor& descriptor)
      : interceptor_chain(ctx, "server", owner.interceptors_.size()),
        request(detail::context_access::request(ctx)),
        instance(*owner.service_),
        method(descriptor),
        owner_(owner) {}

  task<> run() {
    co_await run_from(0);
    preserve_execution_status();
  }

  server::incoming_request& request;
  service& instance;
  const method_descriptor& method;

 private:
  task<> run_interceptor(stage& current) override;
  task<> run_target() override;
  bool has_outcome() const override { return request.response.has_outcome(); }
  code status() const override {
    const auto failure = request.response.envelope.failed();
    return failure ? failure->code : code::ok;
  }
  bool has_caller_timed_out() const override {
    return !request.response.has_stream() && request.head.has_caller_timed_out(runtime::now());
  }
  void fail_as_intended(const std::exception_ptr& exception) override {
    owner_.fail_with_exception(ctx_, exception);
  }
  void fail_and_log(code code, const std::string& message) override {
    owner_.report_private_failure(ctx_, message);
    ctx_.fail(error{code, message});
  }
  void preserve_execution_status();

  coroutine_host& owner_;
  bool has_run_handler_ = false;
  /// Set if the handler rejected, redirected or abandoned the request. It points into `retry_message_`.
  std::optional<wire::failure> retry_failure_;
  std::string retry_message_;
};

class coroutine_host::request_view final : public intercepted_request {
 public:
  request_view(chain& owner, interceptor_chain::stage& current) : chain_(owner), stage_(current) {}

  std::string_view service() const override { return chain_.request.head.method->service; }
  std::string_view method() const override { return chain_.method.name; }
  bool is_streaming() const override { return chain_.method.is_streaming; }
  task<code> proceed() override { return stage_.proceed(); }
  capnp::DynamicStruct::Reader params() const override {
    if (const auto schema = chain_.instance.interface().schema) {
      KJ_IF_MAYBE (declaring, schema().findSuperclass(chain_.method.interface_id)) {
        const auto type = declaring->getMethods()[chain_.method.ordinal].getParamType();
        chain_.request.has_inspected_params = true;
        return chain_.request.head.params.getAs<capnp::DynamicStruct>(type);
      }
    }
    throw std::logic_error("params() needs a schema; derive the service from its generated base class");
  }
  std::optional<error> failure() const override {
    const auto failed = chain_.request.response.envelope.failed();
    if (!failed) return std::nullopt;
    return error{failed->code, std::string(failed->message)};
  }

 private:
  chain& chain_;
  interceptor_chain::stage& stage_;
};

task<> coroutine_host::chain::run_interceptor(stage& current) {
  request_view view(*this, current);
  co_await owner_.interceptors_[current.position]->intercept(ctx_, view);
}

task<> coroutine_host::chain::run_target() {
  if (runtime::now() >= request.head.deadline()) co_return request.response.fail(server::failure::expired());
  if (request.cancelled())
    co_return ctx_.reject(code::cancelled, "the caller cancelled the request before its handler started");
  has_run_handler_ = true;
  try {
    co_await instance.dispatch(ctx_, method.interface_id, method.ordinal, request.head.params,
                               request.response.results());
    detail::context_access::throw_if_work_was_dropped(ctx_);
  } catch (...) {
    owner_.fail_with_exception(ctx_, std::current_exception());
  }
  if (request.response.has_stream()) time_limit_ = runtime::now() + request.head.attempt.remaining;
  if (const auto failure = request.response.envelope.failed();
      failure && failure->outcome != rpc::attempt_outcome::responded) {
    retry_message_ = failure->message;
    retry_failure_ = failure;
    retry_failure_->message = retry_message_;
  }
}

/// The caller's router decides whether to retry from how far the request got, so no interceptor may change
/// that. Otherwise an interceptor that hides error messages would break the redirects of virtual actors, and
/// a late `reject` would make the router execute a non-idempotent call twice.
void coroutine_host::chain::preserve_execution_status() {
  const auto failure = request.response.envelope.failed();
  if (retry_failure_) {
    if (failure && failure->outcome == retry_failure_->outcome) return;
    request.response.fail(server::failure(*retry_failure_));
  } else if (has_run_handler_ && failure && failure->outcome == rpc::attempt_outcome::rejected) {
    request.response.fail(server::failure::executed(failure->code, failure->message));
  }
}

task<> coroutine_host::intercept(context& ctx) {
  const auto* const method = find_method(detail::context_access::request(ctx));
  if (method == nullptr) co_return ctx.reject(code::unimplemented, "this method is not implemented");
  chain request_chain(*this, ctx, *method);
  co_await request_chain.run();
}

}  // namespace troupe
