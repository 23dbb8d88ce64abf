// The public front service. It keeps no state, so any replica can serve any ride or resume any stream.
#pragma once

#include <chrono>
#include <utility>

#include <troupe/troupe.hpp>

#include "rides.troupe.hpp"

namespace rides {

using namespace std::chrono_literals;

class dispatch_service final : public DispatchService {
 public:
  explicit dispatch_service(troupe::client<Ride> ride_client) : rides_(std::move(ride_client)) {}

  troupe::task<> book(troupe::context& ctx, BookParams::Reader params,
                      BookResults::Builder results) override {
    // Passing `ctx` forwards the end user, the deadline and the trace.
    const auto reply = co_await rides_.book(ctx, params.getRide(), params.getCity(), params.getKm());
    if (!reply) co_return ctx.fail(reply.error());
    results.setCents(reply->getCents());
  }

  troupe::task<> advance(troupe::context& ctx, AdvanceParams::Reader params,
                         AdvanceResults::Builder) override {
    const auto reply = co_await rides_.advance(ctx, params.getRide(), params.getStatus());
    if (!reply) co_return ctx.fail(reply.error());
  }

  troupe::task<> watch(troupe::context& ctx, WatchParams::Reader params, WatchResults::Builder,
                       troupe::sink<Event> events) override {
    for (auto status = params.getAfter(); status < Status::FINISHED;) {
      // An open stream has no deadline, so without a timeout an abandoned ride would be polled forever.
      const auto change = co_await troupe::with_timeout(1h, wait_for_change(ctx, params.getRide(), status));
      if (!change) co_return ctx.fail(troupe::code::aborted, "the ride has not changed for an hour");
      const auto state = change->value().getState();
      status = state.getStatus();
      co_await events.send([&](Event::Builder event) {
        event.setStatus(status);
        event.setDriver(state.getDriver());
      });
    }
  }

 private:
  /// Polls the ride until its status is later than `status`. Throws `call_failed` if a call fails, and
  /// `operation_cancelled` if the stream is cancelled. Either exception ends the stream.
  troupe::task<troupe::response<Ride::GetResults>> wait_for_change(troupe::context& ctx,
                                                                   capnp::Text::Reader ride, Status status) {
    for (;;) {
      auto reply = co_await rides_.get(ctx, ride);
      if (reply.value().getState().getStatus() > status) co_return reply;
      co_await troupe::sleep(250ms);
    }
  }

  troupe::client<Ride> rides_;
};

/// Logs who called which method, and the outcome. For a stream, it logs when the stream ends.
class access_log final : public troupe::server_interceptor {
 public:
  troupe::task<> intercept(troupe::context& ctx, troupe::intercepted_request& request) override {
    const auto status = co_await request.proceed();
    // Authorization runs before interceptors, and every method of Dispatch requires a user.
    ctx.log().info("{} called {}: {}", ctx.user()->subject(), request.method(), troupe::to_string(status));
  }
};

}  // namespace rides
