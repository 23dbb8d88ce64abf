// Checks the code and the claims in framework/docs/guides/error-handling.md.
#include <cstdint>
#include <map>
#include <ostream>
#include <sstream>
#include <string>
#include <utility>
#include <variant>

#include <doctest/doctest.h>

#include <troupe/testing/virtual_actors.hpp>
#include <troupe/troupe.hpp>

#include "error_handling.troupe.hpp"

namespace guides::error_handling {

using troupe::testing::simulation;

class accounts_service final : public AccountsService {
 public:
  explicit accounts_service(int* constructions) { ++*constructions; }

  troupe::task<std::int64_t> balance(troupe::context&, std::string account) override {
    const auto found = balances_.find(account);
    if (found == balances_.end())
      throw troupe::application_error(troupe::code::not_found, "unknown account " + account);
    co_return found->second;
  }

  troupe::task<> verify(troupe::context&) override {
    if (!is_consistent()) throw troupe::restart_service("the balances do not add up");
    co_return;
  }

  troupe::task<std::int64_t> parse(troupe::context& ctx, std::string amount) override {
    if (amount.empty()) {
      ctx.fail(troupe::code::invalid_argument, "the amount is empty");
      co_return {};
    }
    co_return std::stoll(amount);
  }

  troupe::task<std::int64_t> withdraw(troupe::context&, std::string account, std::int64_t cents) override {
    std::int64_t& balance = balances_.at(account);
    if (cents > balance) {
      const WithdrawError details{.which = WithdrawError::missing_cents{cents - balance}};
      throw troupe::application_error(troupe::code::failed_precondition, "insufficient funds", details);
    }
    co_return balance -= cents;
  }

 private:
  bool is_consistent() const { return balances_.empty(); }

  std::map<std::string, std::int64_t> balances_{{"ann", 250}};
};

class statements_service final : public StatementsService {
 public:
  explicit statements_service(troupe::client<Accounts> accounts) : accounts_(std::move(accounts)) {}

  troupe::task<std::int64_t> total(troupe::context& ctx, std::string account) override {
    co_return co_await accounts_.balance(ctx, account);
  }

 private:
  troupe::client<Accounts> accounts_;
};

class wallet_actor final : public WalletService {
 public:
  explicit wallet_actor(troupe::client<Accounts> accounts) : accounts_(std::move(accounts)) {}

  troupe::task<> pay(troupe::context& ctx, std::int64_t cents) override {
    co_await accounts_.withdraw(ctx, key(), cents);
  }

 private:
  troupe::client<Accounts> accounts_;
};

void print_shortfall(const troupe::call_error& failure, std::ostream& out) {
  const auto details = failure.details.as<WithdrawError>();
  const auto* missing = details ? std::get_if<WithdrawError::missing_cents>(&details->which) : nullptr;
  if (missing != nullptr)
    out << missing->value << " cents short\n";
  else
    out << failure.explain() << '\n';
}

void print_withdrawal(const troupe::client<Accounts>& accounts, std::int64_t cents, std::ostream& out) {
  const auto reply = accounts.withdraw("ann", cents).result().wait();
  if (reply)
    out << *reply << " cents left\n";
  else
    print_shortfall(reply.error(), out);
}

void print_payment(const troupe::client<Wallet>& wallet, std::int64_t cents, std::ostream& out) {
  try {
    wallet.pay("ann", cents).wait();
  } catch (const troupe::call_failed& failure) {
    print_shortfall(failure.error(), out);
  }
}

void print_balance(const troupe::client<Accounts>& accounts, const std::string& account, std::ostream& out) {
  const auto reply = accounts.balance(account).result().wait();
  if (reply)
    out << *reply << " cents\n";
  else if (reply.error().code == troupe::code::not_found)
    out << reply.error().message << '\n';
  else
    out << reply.error().explain() << '\n';
}

TEST_CASE("error handling: a handler's error reaches the caller, also through another service") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto accounts = sim.host<accounts_service>(2, &sim.make_fixture<int>(0));
    std::ostringstream out;
    print_balance(accounts, "ann", out);
    print_balance(accounts, "bob", out);
    sim.check(out.str() == "250 cents\nunknown account bob\n", "the caller reads results and errors");

    const auto statements = sim.host<statements_service>(1, troupe::testing::client_of<Accounts>);
    const auto failure = statements.total("bob").result().wait().error();
    sim.check(failure.describe() == "NOT_FOUND: unknown account bob", "code and message propagate");
    sim.check(failure.may_have_executed, "an error from a handler counts as executed");
  }));
}

TEST_CASE("error handling: a typed error reaches the caller, also through a virtual actor") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    const auto accounts = sim.host<accounts_service>(1, &sim.make_fixture<int>(0));
    const auto wallet = sim.host<wallet_actor>(1, troupe::testing::client_of<Accounts>);
    std::ostringstream out;
    print_withdrawal(accounts, 50, out);
    print_withdrawal(accounts, 300, out);
    print_payment(wallet, 500, out);
    sim.check(out.str() == "200 cents left\n100 cents short\n300 cents short\n", "the details arrive");
  }));
}

TEST_CASE("error handling: an exception fails one request, and restart_service rebuilds the service") {
  CHECK(troupe::testing::simulate(1, [](simulation& sim) {
    int& constructions = sim.make_fixture<int>(0);
    const auto accounts = sim.host<accounts_service>(1, &constructions);
    sim.check(accounts.parse("").result().wait().error().code == troupe::code::invalid_argument,
              "the code is kept");
    const auto failure = accounts.parse("ten").result().wait().error();
    sim.check(failure.code == troupe::code::internal, "any other exception is INTERNAL");
    sim.check(failure.message.find("stoll") != std::string::npos, "the caller sees the exception's text");
    sim.check(accounts.balance("ann").result().wait() && constructions == 1, "the service keeps running");

    sim.check(accounts.verify().result().wait().error().code == troupe::code::internal, "the request fails");
    sim.check(accounts.balance("ann").result().wait() && constructions == 2,
              "the next call waits for the restart");
  }));
}

}  // namespace guides::error_handling
