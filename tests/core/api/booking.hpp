// A service that fails with typed errors at each stage of a call. See booking.capnp.
#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>
#include <utility>

#include <troupe/troupe.hpp>

#include "booking.troupe.hpp"

namespace booking {

inline Error rush_hour() { return {.wait_seconds = 30, .reason = "rush hour"}; }

class desk_service final : public DeskService {
 public:
  explicit desk_service(troupe::client<Desk> desk) : desk_(std::move(desk)) {}

  troupe::task<std::string> book(troupe::context& ctx, std::string scenario) override {
    if (scenario == "success") co_return "ann";
    if (scenario == "thrown")
      throw troupe::application_error(troupe::code::not_found, "no driver", rush_hour());
    if (scenario == "undeclared")
      fail(ctx, OtherError{.wait_seconds = 30});
    else
      fail(ctx, scenario == "huge" ? error_of_size(troupe::error_details::max_bytes) : rush_hour());
    if (scenario == "replaced") throw std::runtime_error("out of paper");
    co_return "ann";
  }

  /// Sends `items` items and then fails.
  troupe::task<> follow(troupe::context& ctx, std::uint32_t items, std::uint32_t reason_bytes,
                        troupe::sink<std::string> positions) override {
    for (std::uint32_t i = 0; i < items; ++i) co_await positions.send("here");
    fail(ctx, reason_bytes > 0 ? error_of_size(reason_bytes) : rush_hour());
  }

  /// Reads `items` items and then fails.
  troupe::task<> report(troupe::context& ctx, std::uint32_t items,
                        troupe::source<std::string> positions) override {
    for (std::uint32_t i = 0; i < items; ++i) (void)co_await positions.next();
    fail(ctx, rush_hour());
  }

  troupe::task<> relay(troupe::context& ctx) override { (void)co_await relayUntyped(ctx); }
  troupe::task<> relayAsOther(troupe::context& ctx) override { return relay(ctx); }
  troupe::task<std::string> relayUntyped(troupe::context& ctx) override {
    co_return (co_await desk_.book(ctx, "failure").result()).value();
  }

 private:
  static Error error_of_size(std::size_t reason_bytes) { return {.reason = std::string(reason_bytes, 'x')}; }
  static void fail(troupe::context& ctx, const troupe::error_details& details) {
    ctx.fail(troupe::code::not_found, "no driver", details);
  }

  troupe::client<Desk> desk_;
};

}  // namespace booking
