// A bank account as a virtual actor: the cluster runs one instance per account name and persists its state.
#pragma once

#include <cstdint>
#include <string>

#include <troupe/virtual_actors.hpp>

#include "bank.troupe.hpp"

class account final : public bank::AccountService {
 public:
  troupe::task<std::int64_t> open(troupe::context&, std::uint32_t cents) override {
    if (state_->opened_with == 0) {
      state_.edit()->opened_with = cents;
      state_.edit()->balance += cents;
    }
    co_return state_->balance;
  }

  troupe::task<bool> transfer(troupe::context& ctx, std::string to, std::uint32_t cents) override {
    if (state_->balance < cents) co_return false;
    state_.edit()->balance -= cents;
    send_message(ctx.actor<bank::Account>(to).credit(cents));
    co_return true;
  }

  troupe::task<> credit(troupe::context&, std::uint32_t cents) override {
    state_.edit()->balance += cents;
    co_return;
  }

  troupe::task<State> statement(troupe::context&) override { co_return state_.copy(); }
};
