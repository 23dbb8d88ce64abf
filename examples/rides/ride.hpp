// One ride as a virtual actor. It runs one call at a time, so two drivers cannot both accept the ride.
#pragma once

#include <cstdint>
#include <string>

#include <troupe/troupe.hpp>
#include <troupe/virtual_actors.hpp>

#include "rides.troupe.hpp"

namespace rides {

class ride_actor final : public RideService {
 public:
  troupe::task<std::uint64_t> book(troupe::context& ctx, std::string city, std::uint16_t km) override {
    if (!state_.exists()) co_await create(ctx, city, km);
    if (state_->rider != user_id(ctx))
      throw troupe::application_error(troupe::code::already_exists,
                                      "this ride id is taken; choose another one");
    co_return state_->cents;
  }

  troupe::task<> advance(troupe::context& ctx, Status status) override {
    if (status != Status::accepted && status != Status::finished)
      co_return ctx.fail(troupe::code::invalid_argument, "the status must be accepted or finished");
    if (!state_.exists()) co_return ctx.fail(troupe::code::not_found, "there is no such ride");
    if (state_->driver && state_->driver != user_id(ctx))
      co_return ctx.fail(troupe::code::failed_precondition, "another driver has accepted this ride");
    if (status <= state_->status) co_return;  // the client has repeated its request
    state_.edit()->status = status;
    state_.edit()->driver = user_id(ctx);
  }

  /// A streaming handler is `const`. It runs alongside the other calls, and sees only committed state.
  troupe::task<> watch(troupe::context& ctx, Status after, troupe::sink<Event> events) const override {
    auto ride = state_.snapshot();
    // $Troupe.allow cannot express "only the owner", so the handler checks that.
    if (ride->rider != user_id(ctx)) co_return ctx.fail(troupe::code::not_found, "you have no such ride");
    co_await events.open();
    for (auto sent = after; sent < Status::finished; ride = state_.snapshot()) {
      if (ride->status > sent) {
        sent = ride->status;
        co_await events.send({.status = sent, .driver = ride->driver.value_or("")});
      } else {
        co_await state_.changed(ride);
      }
    }
  }

 private:
  /// The interface's $Troupe.allow guarantees that there is a user.
  static const std::string& user_id(const troupe::context& ctx) { return ctx.user()->subject(); }

  troupe::task<> create(troupe::context& ctx, std::string city, std::uint16_t km) {
    auto span = ctx.start_span("price ride");
    // If this call fails, the booking fails with the same error, including its UnknownCity.
    const auto cents = co_await ctx.client<Pricing>().quote(ctx, city, km).parent_span(span);
    span.set_attribute("rides.cents", cents);
    span.end();

    state_.edit() = {.status = Status::booked, .rider = user_id(ctx), .cents = cents};

    // Pricing has validated the city, so clients cannot create an unbounded number of series or actors.
    ctx.metrics().counter_family("rides_booked_total", "Rides booked", {"city"}).with(city).increment();
    // The demand is only an estimate, so the booking neither waits for this call nor makes it durable.
    ctx.client<City>().countBooking(city).then([](auto) {});
  }
};

}  // namespace rides
