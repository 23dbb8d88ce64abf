// A bank account as a virtual actor: the cluster runs one instance per account name and persists its state.
#pragma once

#include <cstdint>
#include <string>

#include <troupe/troupe.hpp>
#include <troupe/virtual_actors.hpp>

#include "bank.troupe.hpp"

/// The first parameter of each method is the account's name. Troupe has already used it to select this actor.
class account final : public bank::AccountService {
 public:
  using State = bank::AccountState;

  account(const troupe::actor_key&, troupe::state<State> state) : state_(state) {}

  troupe::task<std::int64_t> open(troupe::context&, std::string, std::uint32_t cents) override {
    if (state_->opened_with == 0) {
      state_.edit().opened_with = cents;
      state_.edit().balance += cents;
    }
    co_return state_->balance;
  }

  troupe::task<bool> transfer(troupe::context& ctx, std::string, std::string to,
                              std::uint32_t cents) override {
    // Validate before the debit. The receiver could reject the credit only after the money has left.
    if (to.empty() || to.size() > troupe::actor_key::max_bytes)
      throw troupe::application_error(troupe::code::invalid_argument, "'to' is not a valid account name");
    if (state_->balance < cents) co_return false;
    state_.edit().balance -= cents;
    send_message(ctx.client<bank::Account>().credit(to, cents));
    co_return true;
  }

  troupe::task<> credit(troupe::context&, std::string, std::uint32_t cents) override {
    state_.edit().balance += cents;
    co_return;
  }

  troupe::task<State> statement(troupe::context&, std::string) override { co_return *state_; }

 private:
  troupe::state<State> state_;
};
