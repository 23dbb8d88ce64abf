#include "gateway/call_limits.hpp"

#include <string>

namespace troupe::gateway {

namespace {

/// Succeeds if the address uses less than 90% of what the other addresses leave of `limit`. `unit` is "calls"
/// or "streams".
result<void> check_room(usage_counter::usage used, std::size_t limit, const char* unit) {
  if (used.total < limit && used.of_address < 9 * (limit - used.total)) return {};
  const auto option = std::string("gateway.max_") + unit;
  const auto usage =
      used.total >= limit
          ? "this gateway has " + std::to_string(used.total) + " " + unit + " in flight, the limit set by " +
                option
          : "this client address has " + std::to_string(used.of_address) + " " + unit +
                " in flight, the limit for one address (90% of what other addresses leave of " + option + ")";
  return error{code::resource_exhausted, usage + "; the call was not executed"};
}

}  // namespace

permit& permit::operator=(permit&& other) noexcept {
  release();
  counter_ = std::exchange(other.counter_, nullptr);
  entry_ = other.entry_;
  amount_ = other.amount_;
  return *this;
}

void permit::release() {
  if (counter_ == nullptr) return;
  const std::lock_guard lock(counter_->mutex_);
  counter_->total_ -= amount_;
  entry_->second -= amount_;
  if (entry_->second == 0) counter_->by_address_.erase(entry_);
  counter_ = nullptr;
}

permit usage_counter::add(const client_address& address) {
  const std::lock_guard lock(mutex_);
  return make_permit(address, 1);
}

std::size_t usage_counter::total() const {
  const std::lock_guard lock(mutex_);
  return total_;
}

permit usage_counter::make_permit(const client_address& address, std::size_t amount) {
  permit added;
  added.entry_ = by_address_.try_emplace(address).first;
  added.entry_->second += amount;
  added.amount_ = amount;
  added.counter_ = this;
  total_ += amount;
  return added;
}

usage_counter::usage usage_counter::usage_of(const client_address& address) const {
  const auto found = by_address_.find(address);
  return {total_, found == by_address_.end() ? 0 : found->second};
}

result<permit> call_limits::admit_call(const client_address& address) {
  return calls_.try_add(address, 1,
                        [this](auto used) { return check_room(used, config_.max_calls, "calls"); });
}

result<permit> call_limits::admit_stream(const client_address& address) {
  return streams_.try_add(address, 1,
                          [this](auto used) { return check_room(used, config_.max_streams, "streams"); });
}

result<permit> call_limits::charge_stream(const client_address& address, std::size_t bytes) {
  return stream_bytes_.try_add(address, bytes, [&](usage_counter::usage used) -> result<void> {
    if (used.of_address == 0 || used.of_address + bytes <= config_.max_buffer_bytes_per_address / 4)
      return {};
    return error{
        code::resource_exhausted,
        "too many open streams from this address: their parameters and metadata would take " +
            std::to_string(used.of_address + bytes) +
            " bytes, more than a quarter of gateway.max_buffer_bytes_per_address; the call was not executed"};
  });
}

error shutting_down_error() {
  return {code::unavailable,
          "this gateway is shutting down; the call was not executed, so send it to another gateway"};
}

}  // namespace troupe::gateway
