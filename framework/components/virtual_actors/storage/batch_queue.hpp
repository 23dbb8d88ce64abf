// A bounded queue of store requests, from which a connection takes one batch at a time. It reads no clock and
// is not thread-safe.
#pragma once

#include <deque>
#include <set>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <troupe/store.hpp>
#include <troupe/time.hpp>

namespace troupe::storage {

/// Estimates the database's work for `update`, in bytes. Each entry and deletion counts as 256 bytes more
/// than its size, because it also changes indexes.
inline std::size_t estimate_cost(const row_update& update) {
  constexpr std::size_t overhead = 256;
  auto cost = update.new_row.bytes.size();
  for (const auto& range : update.deletions)
    cost += overhead + range.key.size() + range.first.size() + range.end.size();
  for (const auto& written : update.entries)
    cost += overhead + written.key.size() + written.name.size() + written.bytes.size();
  return cost;
}

template <class Request, class Response>
class batch_queue {
 public:
  static constexpr std::size_t max_queued_requests = 65536, max_queued_bytes = 256u << 20;
  static constexpr std::size_t max_batch_requests = 1024, max_batch_bytes = 1u << 20;

  struct waiter {
    callback<Response> on_done;
    time_point deadline;  // the request is not started after this time
  };
  struct batch {
    std::vector<Request> requests;
    std::vector<waiter> waiters;  // one for each request
    std::vector<waiter> expired;  // the waiters of requests that were dropped because of their deadline
  };

  std::size_t size() const { return entries_.size(); }
  bool empty() const { return entries_.empty(); }
  /// Returns true if new requests must be rejected.
  bool is_full() const { return size() >= max_queued_requests || bytes_ >= max_queued_bytes; }

  void push(Request request, waiter caller) {
    bytes_ += payload_size(request);
    entries_.emplace_back(std::move(request), std::move(caller));
  }

  /// Takes requests from the front until the batch reaches a size limit, or until the next request would
  /// write a row that the batch already writes.
  batch pop_batch(time_point now, std::size_t max_requests = max_batch_requests) {
    batch taken;
    std::set<std::pair<std::string, std::string>> written_rows;
    std::size_t batch_bytes = 0;
    for (; !empty() && taken.requests.size() < max_requests && batch_bytes < max_batch_bytes;
         entries_.pop_front()) {
      auto& [request, caller] = entries_.front();
      const bool is_expired = caller.deadline <= now;
      if constexpr (std::is_same_v<Request, row_update>)
        if (!is_expired && !written_rows.emplace(request.new_row.key, request.new_row.service).second) break;
      bytes_ -= payload_size(request);
      (is_expired ? taken.expired : taken.waiters).push_back(std::move(caller));
      if (is_expired) continue;
      batch_bytes += payload_size(request);
      taken.requests.push_back(std::move(request));
    }
    return taken;
  }

 private:
  static std::size_t payload_size(const row_update& update) { return estimate_cost(update); }
  static std::size_t payload_size(const auto&) { return 0; }

  std::deque<std::pair<Request, waiter>> entries_;
  std::size_t bytes_ = 0;
};

}  // namespace troupe::storage
