// An event: its seats, the holds on them, and the live updates for browsers.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/troupe.hpp>
#include <troupe/virtual_actors.hpp>

#include "tickets.troupe.hpp"

namespace tickets {

using troupe::application_error, troupe::code, troupe::context, troupe::task;

class event_actor final : public EventService {
 public:
  explicit event_actor(troupe::duration hold_time) : hold_time_(hold_time) {}

  task<> create(context&, std::uint32_t cents_per_seat, std::uint8_t rows, std::uint8_t columns) override {
    if (state_.exists()) throw application_error(code::already_exists, "the event exists");
    if (rows > 26) throw application_error(code::invalid_argument, "a hall has at most 26 rows");
    state_.edit()->cents_per_seat = cents_per_seat;
    for (int row = 0; row < rows; ++row)
      for (int column = 1; column <= columns; ++column)
        seats_.put(fmt::format("{:c}{}", 'A' + row, column), {});
    co_return;
  }

  task<SeatMapResults> seatMap(context&) override {
    SeatMapResults map{.position = changes_.end() - 1};
    auto seats = seats_.scan();
    while (const auto seat = co_await seats.next())
      (seat->value.status == SeatStatus::free ? map.free : map.taken).push_back(seat->key);
    co_return map;
  }

  task<> watch(context&, std::uint64_t after, troupe::sink<SeatChange> output) const override {
    co_await output.open();
    auto changes = changes_.follow(after + 1);
    while (const auto change = co_await changes.next()) co_await output.send(change->value);
  }

  // If the order's turn fails after this one, the order may hold again. Its earlier seats are freed first.
  task<std::uint64_t> hold(context& ctx, std::string order, std::vector<std::string> seats) override {
    if (seats.empty()) throw application_error(code::invalid_argument, "choose at least one seat");
    co_await release(ctx, order);
    SeatsTaken taken;
    for (const auto& name : seats) {
      const auto seat = co_await seats_.get(name);
      if (!seat) throw application_error(code::not_found, "there is no seat " + name);
      if (seat->status != SeatStatus::free) taken.seats.push_back(name);
      set_seat(name, SeatStatus::held, order);
    }
    // An exception rolls the whole turn back.
    if (!taken.seats.empty()) throw application_error(code::aborted, "some seats are taken", taken);
    holds_.put(order, {.seats = seats});
    set_reminder(order, {.delay = hold_time_});
    co_return std::uint64_t{state_->cents_per_seat} * seats.size();
  }

  task<> sell(context& ctx, std::string order, std::vector<std::string> seats) override {
    const auto held = co_await holds_.get(order);
    const bool is_sold = held && held->seats == seats;
    co_await end_hold(order, is_sold ? SeatStatus::sold : SeatStatus::free);
    send_message(ctx.actor<Order>(order).saleDecided(is_sold));
  }

  task<> release(context&, std::string order) override { co_await end_hold(order, SeatStatus::free); }

  task<> on_reminder(context& ctx, const troupe::reminder& expired) override {
    co_await release(ctx, expired.name);
    send_message(ctx.actor<Order>(expired.name).holdExpired());
  }

 private:
  /// Gives the seats of the order's hold a new status, if it has a hold.
  task<> end_hold(std::string order, SeatStatus status) {
    const auto held = co_await holds_.get(order);
    if (!held) co_return;
    for (const auto& name : held->seats) set_seat(name, status, status == SeatStatus::sold ? order : "");
    holds_.erase(order);
    cancel_reminder(order);
  }

  void set_seat(const std::string& name, SeatStatus status, const std::string& order) {
    seats_.put(name, {.status = status, .order = order});
    changes_.append({.position = changes_.end(), .seat = name, .status = status});
  }

  troupe::duration hold_time_;
};

}  // namespace tickets
