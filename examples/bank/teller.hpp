// A virtual actor that runs money transfers as a saga.
//
// The teller saves the order together with a reminder, books the debit and the credit, and then marks the
// order as done. Every step is idempotent, so after a crash the new owner runs the transfer again from the
// start.
#pragma once

#include <chrono>
#include <string>
#include <utility>

#include <troupe/troupe.hpp>

#include "bank.troupe.hpp"

class teller final : public bank::TellerService {
 public:
  using State = bank::TellerState;

  teller(troupe::actor_key key, troupe::state<State> state, troupe::client<bank::Account> accounts)
      : name_(std::move(key.text)), state_(state), accounts_(std::move(accounts)) {}

  troupe::task<> transfer(troupe::context& ctx, TransferParams::Reader params,
                          TransferResults::Builder results) override {
    const auto order = params.getOrder();
    if (!is_valid_account_name(order.getFrom()) || !is_valid_account_name(order.getTo()) ||
        order.getFrom() == order.getTo())
      co_return ctx.fail(troupe::code::invalid_argument, "an order needs two different, valid account names");
    co_await finish_pending_transfer();
    if (order.getNumber() > state_->getLast().getNumber()) {
      ctx.set_reminder("finish", {.delay = std::chrono::seconds(2)});
      co_await state_.save([&](State::Builder next) {
        next.setLast(order);
        next.setIsUnderWay(true);
      });
      co_await finish_pending_transfer();
    }
    if (capnp::AnyStruct::Reader(order) != capnp::AnyStruct::Reader(state_->getLast()))
      co_return ctx.fail(troupe::code::already_exists,
                         "order number is out of date; the next free number is " +
                             std::to_string(state_->getLast().getNumber() + 1));
    results.setPaid(state_->getPaid());
  }

  troupe::task<> on_reminder(troupe::context&, const std::string&) override {
    return finish_pending_transfer();
  }

  troupe::task<> audit(troupe::context& ctx, AuditParams::Reader params,
                       AuditResults::Builder results) override {
    co_await finish_pending_transfer();
    for (const auto name : params.getAccounts()) {
      const auto reply = co_await accounts_.statement(ctx, name);
      for (const auto bookings : reply.value().getState().getTellers())
        if (bookings.getTeller() == capnp::Text::Reader(name_.c_str(), name_.size()))
          results.setSum(results.getSum() + bookings.getSum());
    }
  }

 private:
  /// Checked before the order is saved, because a transfer with an invalid name could never finish.
  static bool is_valid_account_name(capnp::Text::Reader name) {
    return name.size() > 0 && name.size() <= troupe::actor_key::max_bytes;
  }

  /// Throws if a call to an account fails. The reminder then stays set and retries the transfer.
  troupe::task<> finish_pending_transfer() {
    if (!state_->getIsUnderWay()) co_return;
    const auto order = state_->getLast();
    const bool paid = co_await book(order.getFrom(), -std::int64_t{order.getCents()});
    if (paid) co_await book(order.getTo(), order.getCents());
    cancel_reminder("finish");
    co_await state_.save([&](State::Builder next) {
      next.setIsUnderWay(false);
      next.setPaid(paid);
    });
  }

  troupe::task<bool> book(capnp::Text::Reader account, std::int64_t cents) {
    const auto reply = co_await accounts_.book(account, name_, state_->getLast().getNumber(), cents);
    co_return reply.value().getBooked();
  }

  std::string name_;
  troupe::state<State> state_;
  troupe::client<bank::Account> accounts_;
};
