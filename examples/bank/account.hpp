// A bank account as a virtual actor: the cluster runs one instance per account name and persists its state.
// An account never calls another actor, so it cannot take part in a deadlock.
#pragma once

#include <troupe/troupe.hpp>

#include "bank.troupe.hpp"

class account final : public bank::AccountService {
 public:
  using State = bank::AccountState;

  account(const troupe::actor_key&, troupe::state<State> state) : state_(state) {}

  troupe::task<> open(troupe::context&, OpenParams::Reader params, OpenResults::Builder results) override {
    if (state_->getOpenedWith() == 0)
      co_await state_.save([&](State::Builder next) {
        next.setOpenedWith(params.getCents());
        next.setBalance(next.getBalance() + params.getCents());
      });
    results.setBalance(state_->getBalance());
  }

  troupe::task<> book(troupe::context&, BookParams::Reader params, BookResults::Builder results) override {
    co_await state_.save([&](State::Builder next) {
      auto bookings = find_or_add_bookings(params.getTeller(), next);
      // Record the outcome even if the booking is declined. Otherwise a retry of the same call could succeed
      // later, once the balance is high enough.
      if (params.getNumber() > bookings.getLastNumber()) {
        bookings.setLastNumber(params.getNumber());
        bookings.setLastBooked(next.getBalance() + params.getCents() >= 0);
        const auto cents = bookings.getLastBooked() ? params.getCents() : 0;
        bookings.setSum(bookings.getSum() + cents);
        next.setBalance(next.getBalance() + cents);
      }
      results.setBooked(params.getNumber() == bookings.getLastNumber() && bookings.getLastBooked());
    });
  }

  troupe::task<> statement(troupe::context&, StatementParams::Reader,
                           StatementResults::Builder results) override {
    results.setState(*state_);
    co_return;
  }

 private:
  /// Returns the bookings of `teller` in `next`, adding an empty entry if needed.
  State::Bookings::Builder find_or_add_bookings(capnp::Text::Reader teller, State::Builder next) const {
    const auto old_tellers = state_->getTellers();
    for (unsigned i = 0; i < old_tellers.size(); ++i)
      if (old_tellers[i].getTeller() == teller) return next.getTellers()[i];
    auto new_tellers = next.initTellers(old_tellers.size() + 1);
    for (unsigned i = 0; i < old_tellers.size(); ++i) new_tellers.setWithCaveats(i, old_tellers[i]);
    new_tellers[old_tellers.size()].setTeller(teller);
    return new_tellers[old_tellers.size()];
  }

  troupe::state<State> state_;
};
