// One ride as a virtual actor. It runs one call at a time, so two drivers cannot both accept the ride.
#pragma once

#include <cstdint>

#include <troupe/troupe.hpp>

#include "rides.troupe.hpp"

namespace rides {

class ride_actor final : public RideService {
 public:
  using State = RideState;

  ride_actor(const troupe::actor_key&, troupe::state<State> state) : state_(state) {}

  troupe::task<> book(troupe::context& ctx, BookParams::Reader params,
                      BookResults::Builder results) override {
    if (state_.exists() && state_->getRider() != user_id(ctx))
      co_return ctx.fail(troupe::code::already_exists, "this ride id is taken; choose another one");
    auto cents = state_->getCents();
    if (!state_.exists()) cents = co_await create(ctx, params.getCity(), params.getKm());
    results.setCents(cents);
  }

  troupe::task<> advance(troupe::context& ctx, AdvanceParams::Reader params,
                         AdvanceResults::Builder) override {
    const auto status = params.getStatus();
    if (status != Status::ACCEPTED && status != Status::FINISHED)
      co_return ctx.fail(troupe::code::invalid_argument, "the status must be accepted or finished");
    if (!state_.exists()) co_return ctx.fail(troupe::code::not_found, "there is no such ride");
    if (state_->hasDriver() && state_->getDriver() != user_id(ctx))
      co_return ctx.fail(troupe::code::failed_precondition, "another driver has accepted this ride");
    if (status <= state_->getStatus()) co_return;  // the client has repeated its request
    auto next = state_.edit();
    next.setStatus(status);
    next.setDriver(user_id(ctx));
  }

  /// A streaming handler is `const`. It runs alongside the other calls, and sees only committed state.
  troupe::task<> watch(troupe::context& ctx, WatchParams::Reader params, WatchResults::Builder,
                       troupe::sink<Event> events) const override {
    auto ride = state_.snapshot();
    // $Troupe.allow cannot express "only the owner", so the handler checks that.
    if (ride->getRider() != user_id(ctx))
      co_return ctx.fail(troupe::code::not_found, "you have no such ride");
    co_await events.open();
    for (auto sent = params.getAfter(); sent < Status::FINISHED; ride = state_.snapshot()) {
      if (ride->getStatus() > sent) {
        sent = ride->getStatus();
        co_await events.send([&](Event::Builder event) {
          event.setStatus(sent);
          event.setDriver(ride->getDriver());
        });
      } else {
        co_await state_.changed(ride);
      }
    }
  }

 private:
  /// The interface's $Troupe.allow guarantees that there is a user.
  static capnp::Text::Reader user_id(const troupe::context& ctx) { return ctx.user()->subject(); }

  /// Returns the price in cents.
  troupe::task<std::uint64_t> create(troupe::context& ctx, capnp::Text::Reader city, std::uint16_t km) {
    auto span = ctx.start_span("price ride");
    const auto quote = co_await ctx.client<Pricing>().quote(ctx, city, km).parent_span(span);
    const auto cents = quote.value().getCents();  // throws if the call failed, which forwards UnknownCity
    span.set_attribute("rides.cents", cents);
    span.end();

    auto next = state_.edit();
    next.setStatus(Status::BOOKED);
    next.setRider(user_id(ctx));
    next.setCents(cents);

    // Pricing has validated the city, so clients cannot create an unbounded number of series or actors.
    ctx.metrics()
        .counter_family("rides_booked_total", "Rides booked", {"city"})
        .with(city.cStr())
        .increment();
    // The demand is only an estimate, so the booking neither waits for this call nor makes it durable.
    ctx.client<City>().countBooking(city).then([](auto) {});
    co_return cents;
  }

  troupe::state<State> state_;
};

}  // namespace rides
