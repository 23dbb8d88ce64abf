// The public front service. It keeps no state, so any replica can serve any ride or resume any stream.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include <troupe/interceptor.hpp>
#include <troupe/troupe.hpp>

#include "city.hpp"
#include "rides.troupe.hpp"

namespace rides {

using namespace std::chrono_literals;

class dispatch_service final : public DispatchService {
 public:
  troupe::task<std::uint64_t> book(troupe::context& ctx, std::string ride, std::string city,
                                   std::uint16_t km) override {
    // The call inherits the end user, the deadline and the trace. If it fails, so does this handler.
    co_return co_await ctx.actor<Ride>(ride).book(city, km);
  }

  troupe::task<> advance(troupe::context& ctx, std::string ride, Status status) override {
    co_await ctx.actor<Ride>(ride).advance(status);
  }

  troupe::task<> watch(troupe::context& ctx, std::string ride, Status after,
                       troupe::sink<Event> events) override {
    // The ride pushes its changes. If it moves to another node, this stream resumes there.
    auto changes = co_await ctx.actor<Ride>(ride).watch(after);
    co_await events.open();
    for (;;) {
      // An open stream has no deadline, so without a timeout an abandoned ride would stay in memory.
      const auto change = co_await troupe::with_timeout(1h, changes.next()).result();
      if (!change) co_return ctx.fail(troupe::code::aborted, "the ride has not changed for an hour");
      const auto& event = *change;
      if (!event) co_return;
      co_await events.send(*event);
    }
  }

  troupe::task<std::vector<std::string>> cities(troupe::context&) override { co_return city_names; }
};

/// Logs who called which method, and the outcome. For a stream, it logs when the stream ends.
class access_log final : public troupe::server_interceptor {
 public:
  troupe::task<> intercept(troupe::context& ctx, troupe::intercepted_request& request) override {
    const auto status = co_await request.proceed();
    const auto caller = ctx.user() != nullptr ? ctx.user()->subject() : "a visitor";
    ctx.log().info("{} called {}: {}", caller, request.method(), troupe::to_string(status));
  }
};

}  // namespace rides
