// An order. Its checkout charges the card and then sells the seats. If their hold has expired meanwhile, it
// refunds the charge. See framework/docs/guides/multi-step-processes.md.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "event.hpp"

namespace tickets {

using namespace std::chrono_literals;

class order_actor final : public OrderService {
 public:
  task<std::uint64_t> place(context& ctx, std::string event, std::vector<std::string> seats) override {
    if (state_.exists()) throw application_error(code::already_exists, "the order exists");
    // With this key, the turn can run again after a crash, and gets the result of its first hold.
    const auto cents = co_await ctx.actor<Event>(event)
                           .hold(key(), seats)
                           .metadata("idempotency-key", ctx.idempotency_key("hold"))
                           .forward_errors();
    state_.edit() = {.status = Status::held,
                     .user = ctx.user()->subject(),
                     .event = event,
                     .seats = seats,
                     .cents = cents};
    co_return cents;
  }

  task<Status> get(context& ctx) override {
    require_owner(ctx);
    co_return state_->status;
  }

  task<TicketResults> ticket(context& ctx) override {
    require_owner(ctx);
    if (state_->status != Status::paid)
      throw application_error(code::failed_precondition, "the order is not paid");
    std::string csv = "seat\n";
    for (const auto& seat : state_->seats) csv += seat + "\n";
    ctx.add_header("content-disposition", "attachment");
    co_return {.csv = troupe::to_bytes(csv), .type = "text/csv"};
  }

  task<> pay(context& ctx, std::string card) override {
    require_owner(ctx);
    if (state_->status != Status::held) throw application_error(code::failed_precondition, "nothing is held");
    state_.edit()->card = card;
    state_.edit()->status = Status::charging;
    co_return set_reminder("step", {});
  }

  task<> on_reminder(context& ctx, const troupe::reminder&) override {
    const auto payments = ctx.client<Payments>();
    if (state_->status == Status::charging) {
      const auto charge = co_await payments.charge(ctx, key(), state_->cents, state_->card);
      if (charge == ChargeStatus::pending) co_return set_reminder("step", {.delay = 10s});
      co_await paymentDecided(ctx, charge == ChargeStatus::succeeded);
    } else if (state_->status == Status::refunding) {
      co_await payments.refund(ctx, key());
      state_.edit()->status = Status::refunded;
    }
  }

  task<> paymentDecided(context& ctx, bool has_succeeded) override {
    if (state_->status != Status::charging) co_return;  // a repeated webhook
    cancel_reminder("step");
    state_.edit()->card.clear();
    state_.edit()->status = has_succeeded ? Status::selling : Status::declined;
    const auto event = ctx.actor<Event>(state_->event);
    send_message(has_succeeded ? event.sell(key(), state_->seats) : event.release(key()));
  }

  task<> saleDecided(context&, bool is_sold) override {
    state_.edit()->status = is_sold ? Status::paid : Status::refunding;
    if (!is_sold) set_reminder("step", {});
    co_return;
  }

  task<> holdExpired(context&) override {
    if (state_->status == Status::held) state_.edit()->status = Status::expired;
    co_return;
  }

 private:
  void require_owner(const context& ctx) {
    if (state_->user != ctx.user()->subject())
      throw application_error(code::not_found, "you have no such order");
  }
};

}  // namespace tickets
