// The payment service. It records each charge in a ledger with its call id, which reveals any call that was
// executed twice.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include <troupe/troupe.hpp>

#include "shop.troupe.hpp"

namespace shop {

inline constexpr std::size_t max_ledger_entries = 10'000;

class payment_service : public PaymentService {
 public:
  explicit payment_service(troupe::client<Risk> risk) : risk_(std::move(risk)) {}

  troupe::task<std::string> charge(troupe::context& ctx, std::string user, std::uint64_t cents,
                                   std::string order_id) override {
    if (cents == 0)
      throw troupe::application_error(troupe::code::invalid_argument, "the amount must be greater than 0");
    const auto verdict = co_await risk_.assess(ctx, cents).result();
    // Return ABORTED, because UNAVAILABLE would mean to the caller that the charge may have been made.
    if (!verdict.succeeded() && verdict.error().code != troupe::code::resource_exhausted)
      throw troupe::application_error(troupe::code::aborted, verdict.error().message);
    const bool is_accepted = verdict.value();  // passes RESOURCE_EXHAUSTED on
    if (!is_accepted)
      throw troupe::application_error(troupe::code::failed_precondition,
                                      "the amount exceeds the limit for one order");
    if (ledger_.size() == max_ledger_entries) evict_oldest();
    ledger_.push_back({.call_id = ctx.call_id(), .order_id = order_id, .user = user, .cents = cents});
    if (++executions_[ctx.call_id()] == 2) ++executed_twice_;
    co_return receipts_[order_id] = "receipt-" + ctx.call_id();
  }

  troupe::task<std::string> find(troupe::context&, std::string order_id) override {
    if (!receipts_.contains(order_id))
      throw troupe::application_error(troupe::code::not_found, "this replica has no charge for the order");
    co_return receipts_[order_id];
  }

  troupe::task<ReportResults> report(troupe::context&) override {
    co_return {.charges = {ledger_.begin(), ledger_.end()}, .executed_twice = executed_twice_};
  }

 private:
  void evict_oldest() {
    executions_.erase(ledger_.front().call_id);
    receipts_.erase(ledger_.front().order_id);
    ledger_.pop_front();
  }

  troupe::client<Risk> risk_;
  std::deque<Payment::Charge> ledger_;               // oldest first
  std::map<std::string, std::uint32_t> executions_;  // by call id
  std::map<std::string, std::string> receipts_;      // by order id
  std::uint32_t executed_twice_ = 0;
};

}  // namespace shop
