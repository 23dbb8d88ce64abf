#include "gateway/custom_authenticator.hpp"

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include <troupe/combinators.hpp>
#include <troupe/detail/api/exception_message.hpp>

#include "base/escape.hpp"
#include "http/port/executor.hpp"

namespace troupe::gateway {

namespace {

/// The authenticator's own result, or an error that describes how it misbehaved.
using authenticator_outcome = result<result<authentication>>;

error authenticator_timed_out(duration limit) {
  return {code::unavailable, "did not finish within " + format_duration(limit)};
}

/// Only a rejection of the credentials is meant for the client. Any other error may come from a downstream
/// call and name nodes or files, so it counts as a fault.
authenticator_outcome classify(error failure) {
  if (failure.code == code::unauthenticated || failure.code == code::permission_denied)
    return result<authentication>(std::move(failure));
  return error{failure.code, "failed: " + failure.message};
}

/// One run of the authenticator, on the node's task runner.
struct authenticator_task {
  task<> operator()(context& ctx) const {
    auto outcome = co_await run(ctx);
    on_done(std::move(outcome));
  }

  task<authenticator_outcome> run(context& ctx) const {
    try {
      // A task that waited in the queue for its whole time limit is not worth starting.
      if (ctx.remaining() <= duration::zero()) co_return authenticator_timed_out(limit);
      auto outcome =
          co_await with_timeout(ctx.remaining(), implementation->authenticate(ctx, request)).result();
      if (!outcome) co_return authenticator_timed_out(limit);
      if (!*outcome) co_return classify(outcome->error());
      if ((*outcome)->user)
        if (const auto valid = (*outcome)->user->validate(); !valid)
          co_return error{code::internal, "returned an invalid user: " + valid.error().message};
      co_return outcome;
    } catch (const framework_error&) {
      co_return error{code::internal, describe_current_exception()};
    } catch (const application_error& intended) {
      co_return classify({intended.code(), intended.what()});
    } catch (...) {
      co_return error{code::internal, describe_current_exception()};
    }
  }

  std::shared_ptr<authenticator> implementation;
  authentication_request request;
  duration limit;
  std::function<void(authenticator_outcome)> on_done;
  std::shared_ptr<const runtime::permit> admitted;
};

}  // namespace

task<result<authentication>> custom_authenticator::authenticate(authentication_request request,
                                                                runtime::permit admitted) {
  auto counted = std::make_shared<const runtime::permit>(std::move(admitted));
  const auto limit = config_.authenticator_timeout;
  auto finished = http::await_callback<authenticator_outcome>([&](auto on_done) {
    node_.run_task(
        "the authenticator",
        authenticator_task{config_.authenticator, std::move(request), limit, on_done, std::move(counted)},
        limit);
  });
  // The task cannot enforce its own time limit if the authenticator blocks its thread.
  auto outcome = co_await with_timeout(limit, finished).result();
  if (outcome && *outcome) co_return std::move(**outcome);
  const auto fault = outcome ? outcome->error() : authenticator_timed_out(limit);
  log_fault_("the authenticator " + escape_log_entry(fault.message));
  co_return error{fault.code, "the gateway could not authenticate the request; see its log"};
}

}  // namespace troupe::gateway
