// An intrusive list of requests, used to find a caller's requests for cancellation.
//
// The list does not own the requests. A search of a long list builds an index by attempt id. Until then,
// adding and removing do not allocate. Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>

#include <troupe/ids.hpp>

#include "server/incoming_request.hpp"

namespace troupe::server {

class request_list {
 public:
  request_list() = default;
  request_list(const request_list&) = delete;
  request_list& operator=(const request_list&) = delete;

  /// REQUIRES: `request` is not in any list, and is removed before it is destroyed.
  void add(incoming_request& request) {
    ++size_;
    if (!index_.empty()) index_.emplace(request.attempt().value, &request);
    request.dispatch.next = first_;
    if (first_ != nullptr) first_->dispatch.previous = &request;
    first_ = &request;
  }
  /// REQUIRES: `request` is in this list.
  void remove(incoming_request& request) {
    --size_;
    if (!index_.empty()) {
      index_.erase({request.attempt().value, &request});
      if (size_ <= max_linear_search_size / 2) index_.clear();
    }
    auto& state = request.dispatch;
    if (state.previous != nullptr)
      state.previous->dispatch.next = state.next;
    else
      first_ = state.next;
    if (state.next != nullptr) state.next->dispatch.previous = state.previous;
    state.previous = state.next = nullptr;
  }
  /// Returns the request with this attempt id, or null if it is not in the list. Takes amortized O(log n).
  incoming_request* find(attempt_id attempt) const {
    if (size_ > max_linear_search_size) {
      if (index_.empty())
        for_each([this](incoming_request& request) { index_.emplace(request.attempt().value, &request); });
      const auto found = index_.lower_bound({attempt.value, nullptr});
      return found != index_.end() && found->first == attempt.value ? found->second : nullptr;
    }
    auto* request = first_;
    while (request != nullptr && request->attempt() != attempt) request = request->dispatch.next;
    return request;
  }
  /// Calls `visit` for every request. `visit` must not remove requests.
  template <class Visitor>
  void for_each(Visitor visit) const {
    for (auto* request = first_; request != nullptr; request = request->dispatch.next) visit(*request);
  }
  /// Removes and returns the newest request. Returns null if the list is empty.
  incoming_request* pop_front() {
    auto* const request = first_;
    if (request != nullptr) remove(*request);
    return request;
  }

 private:
  /// A list with more requests than this is searched through `index_` instead of linearly. The index is
  /// dropped when the list shrinks to half this size.
  static constexpr std::size_t max_linear_search_size = 32;

  incoming_request* first_ = nullptr;
  std::size_t size_ = 0;
  /// All requests ordered by attempt id, or empty if no index has been built. The key includes the pointer
  /// because the peer chooses the ids and may send duplicates.
  mutable std::set<std::pair<std::uint64_t, incoming_request*>> index_;
};

}  // namespace troupe::server
