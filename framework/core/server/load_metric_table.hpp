// The load metrics that a service has set (base/rpc/load_metrics.hpp). Any thread may set a value while the
// event loops add the values to their responses. Neither takes a lock.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <limits>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "base/rpc/load_metrics.hpp"

namespace troupe::detail {

struct load_metric_cell {
  /// See `metrics::load_metric::set`.
  void set(double new_value, time_point now) {
    constexpr double limit = std::numeric_limits<float>::max();
    if (!(new_value > -std::numeric_limits<double>::infinity())) return expires_at.store({});
    value.store(static_cast<float>(std::clamp(new_value, -limit, limit)));
    expires_at.store(now + rpc::load_metric_lifetime);
  }

  std::string name;
  std::atomic<float> value{0};
  std::atomic<time_point> expires_at{};
};

}  // namespace troupe::detail

namespace troupe::server {

/// Thread-safe.
class load_metric_table {
 public:
  /// Fails with `invalid_argument` if the name is invalid or the table is full.
  result<std::shared_ptr<detail::load_metric_cell>> find_or_add(std::string_view name) {
    const std::lock_guard lock(mutex_);
    for (const auto& cell : std::span(cells_).first(size_))
      if (cell->name == name) return cell;
    if (const auto valid = rpc::check_load_metric_name(name); !valid) return valid.error();
    if (size_ == cells_.size())
      return error{code::invalid_argument, "cannot add the load metric '" + std::string(name) +
                                               "', because a service can have only " +
                                               std::to_string(cells_.size()) + "; combine some of them"};
    auto& added = cells_[size_] = std::make_shared<detail::load_metric_cell>();
    added->name = name;
    ++size_;
    return added;
  }

  bool empty() const { return size_.load(std::memory_order_relaxed) == 0; }
  /// Overwrites `buffer` with the values that have not expired, and returns it.
  std::string_view encode(std::string& buffer, time_point now) const {
    buffer.clear();
    for (const auto& cell : std::span(cells_).first(size_))
      if (now < cell->expires_at.load()) rpc::append_load_metric(buffer, {cell->name, cell->value});
    return buffer;
  }

 private:
  std::mutex mutex_;  // serializes additions
  std::array<std::shared_ptr<detail::load_metric_cell>, rpc::max_load_metrics> cells_;
  std::atomic<std::size_t> size_{0};  // the entries of `cells_` below this never change
};

}  // namespace troupe::server
