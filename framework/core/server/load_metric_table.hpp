// The load metrics that a service has set (base/rpc/load_metrics.hpp). Any thread may set a value while the
// event loops add the values to their responses. Neither takes a lock.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "base/rpc/load_metrics.hpp"

namespace troupe::detail {

struct load_metric_cell {
  /// See `metrics::load_metric::set`.
  void set(double new_value, time_point now);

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
  result<std::shared_ptr<detail::load_metric_cell>> find_or_add(std::string_view name);

  bool empty() const { return size_.load(std::memory_order_relaxed) == 0; }
  /// Overwrites `buffer` with the values that have not expired, and returns it.
  std::string_view encode(std::string& buffer, time_point now) const;

 private:
  std::mutex mutex_;  // serializes additions
  std::array<std::shared_ptr<detail::load_metric_cell>, rpc::max_load_metrics> cells_;
  std::atomic<std::size_t> size_{0};  // the entries of `cells_` below this never change
};

}  // namespace troupe::server
