// Checks that no money was lost or created, while transfers keep running.
//
// Balances that are read one at a time are not a consistent snapshot. The audit therefore subtracts all
// bookings from the balances, and then asks each teller to total its own bookings between two transfers.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include <troupe/troupe.hpp>

#include "bank.troupe.hpp"

struct audit_totals {
  std::int64_t deposited = 0, accounted_for = 0;  // in cents; equal if the bank is consistent
};

/// `accounts` must list every account in the bank. Throws `troupe::call_failed` if a call fails.
inline audit_totals audit(const troupe::node& node, const std::vector<std::string>& accounts) {
  audit_totals totals;
  std::set<std::string> tellers;
  for (const auto& name : accounts) {
    const auto reply = node.client<bank::Account>().statement(name).wait();
    const auto state = reply.value().getState();
    totals.deposited += state.getOpenedWith();
    totals.accounted_for += state.getBalance();
    for (const auto bookings : state.getTellers()) {
      totals.accounted_for -= bookings.getSum();
      tellers.insert(bookings.getTeller());
    }
  }
  for (const auto& name : tellers) {
    const auto fill_params = [&](bank::Teller::AuditParams::Builder params) {
      params.setTeller(name);
      auto account_list = params.initAccounts(static_cast<unsigned>(accounts.size()));
      for (unsigned i = 0; i < account_list.size(); ++i) account_list.set(i, accounts[i]);
    };
    const auto reply = node.client<bank::Teller>().audit(fill_params).wait();
    totals.accounted_for += reply.value().getSum();
  }
  return totals;
}
