// A transfer as a saga: the order is saved with a reminder, then both halves are booked, then it is saved as
// done. Each step may be repeated, so whoever owns the teller after a crash just begins again.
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
    if (!is_name(order.getFrom()) || !is_name(order.getTo()) || order.getFrom() == order.getTo())
      co_return ctx.fail(troupe::code::invalid_argument, "an order is from one account to another");
    co_await finish();
    if (order.getNumber() > state_->getLast().getNumber()) {
      ctx.set_reminder("finish", {.delay = std::chrono::seconds(2)});
      co_await state_.save([&](State::Builder next) {
        next.setLast(order);
        next.setIsUnderWay(true);
      });
      co_await finish();
    }
    if (capnp::AnyStruct::Reader(order) != capnp::AnyStruct::Reader(state_->getLast()))
      co_return ctx.fail(troupe::code::already_exists,
                         "the next number is " + std::to_string(state_->getLast().getNumber() + 1));
    results.setPaid(state_->getPaid());
  }

  troupe::task<> on_reminder(const std::string&) override { return finish(); }

  troupe::task<> audit(troupe::context& ctx, AuditParams::Reader params,
                       AuditResults::Builder results) override {
    co_await finish();
    for (const auto name : params.getAccounts()) {
      const auto told = co_await accounts_.statement(ctx, name);
      for (const auto each : told.value().getState().getTellers())
        if (each.getTeller() == capnp::Text::Reader(name_.c_str(), name_.size()))
          results.setSum(results.getSum() + each.getSum());
    }
  }

 private:
  /// What could never be booked must not be begun.
  static bool is_name(capnp::Text::Reader of) {
    return of.size() > 0 && of.size() <= troupe::actor_key::max_bytes;
  }

  /// Throws where an account does not answer: then the reminder stays.
  troupe::task<> finish() {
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
    const auto told = co_await accounts_.book(account, name_, state_->getLast().getNumber(), cents);
    co_return told.value().getBooked();
  }

  std::string name_;
  troupe::state<State> state_;
  troupe::client<bank::Account> accounts_;
};
