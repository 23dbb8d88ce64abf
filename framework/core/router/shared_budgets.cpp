#include "router/shared_budgets.hpp"

#include <algorithm>
#include <map>
#include <mutex>
#include <utility>

namespace troupe::router {

namespace {

constexpr duration deposit_interval = 10ms;

struct locked_budget {
  locked_budget(const retry::budget_params& parameters, time_point now)
      : params(parameters), tokens(parameters, now), clock(now) {}

  const retry::budget_params params;
  std::mutex mutex;  // Guards the next two members.
  retry::token_bucket tokens;
  time_point clock;  // The latest time that any router has passed. The budget's time must not run backward.
};

class shared_budget_handle final : public retry::budget_handle {
 public:
  explicit shared_budget_handle(std::shared_ptr<locked_budget> shared) : shared_(std::move(shared)) {}

  void earn(time_point now) override {
    ++pending_calls_;
    if (now < next_deposit_) return;
    const std::lock_guard lock(shared_->mutex);
    deposit(now);
  }
  bool spend(time_point now) override {
    const std::lock_guard lock(shared_->mutex);
    deposit(now);
    return shared_->tokens.spend(shared_->clock);
  }
  double balance(time_point now) const override {
    const std::lock_guard lock(shared_->mutex);
    return shared_->tokens.balance(std::max(shared_->clock, now));
  }

 private:
  void deposit(time_point now) {
    shared_->clock = std::max(shared_->clock, now);
    shared_->tokens.earn_for(std::exchange(pending_calls_, 0), shared_->clock);
    next_deposit_ = now + deposit_interval;
  }

  std::shared_ptr<locked_budget> shared_;
  std::uint32_t pending_calls_ = 0;
  time_point next_deposit_{};
};

class budget_table {
 public:
  std::unique_ptr<retry::budget_handle> open(const std::string& service, const retry::budget_params& params,
                                             time_point now) {
    const std::lock_guard lock(mutex_);
    std::erase_if(budgets_, [](const auto& entry) { return entry.second.expired(); });
    auto shared = budgets_[service].lock();
    if (!shared || shared->params != params)
      budgets_[service] = shared = std::make_shared<locked_budget>(params, now);
    return std::make_unique<shared_budget_handle>(std::move(shared));
  }

 private:
  std::mutex mutex_;
  std::map<std::string, std::weak_ptr<locked_budget>> budgets_;
};

}  // namespace

retry::budget_factory make_shared_budgets() {
  return std::bind_front(&budget_table::open, std::make_shared<budget_table>());
}

}  // namespace troupe::router
