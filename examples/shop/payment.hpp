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

struct ledger_entry {
  std::string call_id;
  std::string order_id;
  std::string user;
  std::uint64_t cents;
};

class payment_service : public PaymentService {
 public:
  explicit payment_service(troupe::client<Risk> risk) : risk_(std::move(risk)) {}

  troupe::task<> charge(troupe::context& ctx, ChargeParams::Reader params,
                        ChargeResults::Builder results) override {
    if (params.getCents() == 0)
      co_return ctx.fail(troupe::code::invalid_argument, "the amount must be greater than 0");
    const auto assessment = co_await risk_.assess(ctx, params.getCents());
    if (!assessment && assessment.error().code == troupe::code::resource_exhausted)
      co_return ctx.fail(assessment.error());
    // Return ABORTED, because UNAVAILABLE would mean to the caller that the charge may have been made.
    if (!assessment) co_return ctx.fail(troupe::code::aborted, assessment.error().message);
    if (!assessment->getAccepted())
      co_return ctx.fail(troupe::code::failed_precondition, "the amount exceeds the limit for one order");
    const auto call_id = ctx.call_id();
    if (++executions_[call_id] == 2) ++executed_twice_;
    ledger_.push_back({call_id, params.getOrderId().cStr(), params.getUser().cStr(), params.getCents()});
    receipts_[ledger_.back().order_id] = "receipt-" + call_id;
    results.setReceipt("receipt-" + call_id);
    if (ledger_.size() > max_ledger_entries) evict_oldest();
  }

  troupe::task<> find(troupe::context& ctx, FindParams::Reader params,
                      FindResults::Builder results) override {
    const auto found = receipts_.find(params.getOrderId().cStr());
    if (found == receipts_.end())
      co_return ctx.fail(troupe::code::not_found, "this replica has no charge for the order");
    results.setReceipt(found->second);
  }

  troupe::task<> report(troupe::context&, ReportParams::Reader, ReportResults::Builder results) override {
    auto charges = results.initCharges(static_cast<capnp::uint>(ledger_.size()));
    for (capnp::uint i = 0; i < charges.size(); ++i) {
      charges[i].setCallId(ledger_[i].call_id);
      charges[i].setOrderId(ledger_[i].order_id);
      charges[i].setUser(ledger_[i].user);
      charges[i].setCents(ledger_[i].cents);
    }
    results.setExecutedTwice(executed_twice_);
    co_return;
  }

 private:
  void evict_oldest() {
    executions_.erase(ledger_.front().call_id);
    receipts_.erase(ledger_.front().order_id);
    ledger_.pop_front();
  }

  troupe::client<Risk> risk_;
  std::deque<ledger_entry> ledger_;                  // oldest first
  std::map<std::string, std::uint32_t> executions_;  // by call id
  std::map<std::string, std::string> receipts_;      // by order id
  std::uint32_t executed_twice_ = 0;
};

}  // namespace shop
