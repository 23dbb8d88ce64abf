#include "gateway/call_limits.hpp"

#include <string>

namespace troupe::gateway {

namespace {

/// `unit` is "calls" or "streams".
result<permit> admit_within(usage_counter& counter, const client_address& address, std::size_t limit,
                            const char* unit) {
  if (counter.has_room(address, limit)) return counter.add(address);
  const auto option = std::string("gateway.max_") + unit;
  const auto usage =
      counter.total() >= limit
          ? "this gateway has " + std::to_string(counter.total()) + " " + unit +
                " in flight, the limit set by " + option
          : "this client address has " + std::to_string(counter.used_by(address)) + " " + unit +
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
  counter_->total_ -= amount_;
  entry_->second -= amount_;
  if (entry_->second == 0) counter_->by_address_.erase(entry_);
  counter_ = nullptr;
}

permit usage_counter::add(const client_address& address, std::size_t amount) {
  permit added;
  added.entry_ = by_address_.try_emplace(address).first;
  added.entry_->second += amount;
  added.amount_ = amount;
  added.counter_ = this;
  total_ += amount;
  return added;
}

std::size_t usage_counter::used_by(const client_address& address) const {
  const auto found = by_address_.find(address);
  return found == by_address_.end() ? 0 : found->second;
}

bool usage_counter::has_room(const client_address& address, std::size_t limit) const {
  return total_ < limit && used_by(address) < 9 * (limit - total_);
}

result<permit> call_limits::admit_call(const client_address& address) {
  return admit_within(calls_, address, config_.max_calls, "calls");
}

result<permit> call_limits::admit_stream(const client_address& address) {
  return admit_within(streams_, address, config_.max_streams, "streams");
}

result<permit> call_limits::charge_stream(const client_address& address, std::size_t bytes) {
  const auto used = stream_bytes_.used_by(address);
  if (used == 0 || used + bytes <= config_.max_buffer_bytes_per_address / 4)
    return stream_bytes_.add(address, bytes);
  return error{
      code::resource_exhausted,
      "too many open streams from this address: their parameters and metadata would take " +
          std::to_string(used + bytes) +
          " bytes, more than a quarter of gateway.max_buffer_bytes_per_address; the call was not executed"};
}

error shutting_down_error() {
  return {code::unavailable,
          "this gateway is shutting down; the call was not executed, so send it to another gateway"};
}

}  // namespace troupe::gateway
