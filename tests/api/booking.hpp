// A service that fails with typed errors at each stage of a call. See booking.capnp.
#pragma once

#include <cstdint>
#include <stdexcept>
#include <utility>

#include <troupe/troupe.hpp>

#include "booking.troupe.hpp"

namespace booking {

class desk_service final : public DeskService {
 public:
  explicit desk_service(troupe::client<Desk> desk) : desk_(std::move(desk)) {}

  troupe::task<> book(troupe::context& ctx, BookParams::Reader params,
                      BookResults::Builder results) override {
    const auto scenario = params.getScenario();
    results.setDriver("ann");
    if (scenario == "success") co_return;
    if (scenario == "huge")
      co_return ctx.fail(results, troupe::code::not_found, "no driver",
                         [](auto error) { error.initReason(troupe::error_details::max_bytes); });
    fail(ctx, results);
    if (scenario == "replaced") throw std::runtime_error("out of paper");
  }

  /// Sends `items` items and then fails.
  troupe::task<> follow(troupe::context& ctx, FollowParams::Reader params, FollowResults::Builder results,
                        troupe::sink<capnp::Text> positions) override {
    for (std::uint32_t i = 0; i < params.getItems(); ++i) co_await positions.send("here");
    if (const auto bytes = params.getReasonBytes(); bytes > 0)
      co_return ctx.fail(results, troupe::code::not_found, "no driver",
                         [bytes](auto error) { error.initReason(bytes); });
    fail(ctx, results);
  }

  /// Reads `items` items and then fails.
  troupe::task<> report(troupe::context& ctx, ReportParams::Reader params, ReportResults::Builder results,
                        troupe::source<capnp::Text> positions) override {
    for (std::uint32_t i = 0; i < params.getItems(); ++i) {
      const auto position = co_await positions.next();
    }
    fail(ctx, results);
  }

  troupe::task<> relay(troupe::context& ctx, RelayParams::Reader, RelayResults::Builder) override {
    return call_book(ctx);
  }
  troupe::task<> relayAsOther(troupe::context& ctx, RelayAsOtherParams::Reader,
                              RelayAsOtherResults::Builder) override {
    return call_book(ctx);
  }
  troupe::task<> relayUntyped(troupe::context& ctx, RelayUntypedParams::Reader,
                              RelayUntypedResults::Builder) override {
    return call_book(ctx);
  }

 private:
  static void fail(troupe::context& ctx, auto results) {
    ctx.fail(results, troupe::code::not_found, "no driver", [](Error::Builder error) {
      error.setWaitSeconds(30);
      error.setReason("rush hour");
    });
  }

  troupe::task<> call_book(troupe::context& ctx) {
    const auto reply = co_await desk_.book(ctx, "failure");
    (void)reply.value();
  }

  troupe::client<Desk> desk_;
};

}  // namespace booking
