// A bank account as a virtual actor: the cluster runs one instance per account name and persists its state.
#pragma once

#include <troupe/troupe.hpp>

#include "bank.troupe.hpp"

class account final : public bank::AccountService {
 public:
  using State = bank::AccountState;

  account(const troupe::actor_key&, troupe::state<State> state) : state_(state) {}

  troupe::task<> open(troupe::context&, OpenParams::Reader params, OpenResults::Builder results) override {
    auto next = state_.edit();
    if (next.getOpenedWith() == 0) {
      next.setOpenedWith(params.getCents());
      next.setBalance(next.getBalance() + params.getCents());
    }
    results.setBalance(next.getBalance());
    co_return;
  }

  troupe::task<> transfer(troupe::context& ctx, TransferParams::Reader params,
                          TransferResults::Builder results) override {
    // Validate before the debit. The receiver could reject the credit only after the money has left.
    if (params.getTo().size() == 0 || params.getTo().size() > troupe::actor_key::max_bytes)
      co_return ctx.fail(troupe::code::invalid_argument, "'to' is not a valid account name");
    if (state_->getBalance() < params.getCents()) co_return results.setPaid(false);
    auto next = state_.edit();
    next.setBalance(next.getBalance() - params.getCents());
    send_message(ctx.client<bank::Account>().credit(params.getTo(), params.getCents()));
    results.setPaid(true);
  }

  troupe::task<> credit(troupe::context&, CreditParams::Reader params, CreditResults::Builder) override {
    auto next = state_.edit();
    next.setBalance(next.getBalance() + params.getCents());
    co_return;
  }

  troupe::task<> statement(troupe::context&, StatementParams::Reader,
                           StatementResults::Builder results) override {
    results.setState(*state_);
    co_return;
  }

 private:
  troupe::state<State> state_;
};
