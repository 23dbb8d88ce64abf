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
  void add(incoming_request& request);
  /// REQUIRES: `request` is in this list.
  void remove(incoming_request& request);
  /// Returns the request with this attempt id, or null if it is not in the list. Takes amortized O(log n).
  incoming_request* find(attempt_id attempt) const;
  /// Calls `visit` for every request. `visit` must not remove requests.
  template <class Visitor>
  void for_each(Visitor visit) const {
    for (auto* request = first_; request != nullptr; request = request->dispatch.next) visit(*request);
  }
  /// Removes and returns the newest request. Returns null if the list is empty.
  incoming_request* pop_front();

 private:
  incoming_request* first_ = nullptr;
  std::size_t size_ = 0;
  /// All requests ordered by attempt id, or empty if no index has been built. The key includes the pointer
  /// because the peer chooses the ids and may send duplicates.
  mutable std::set<std::pair<std::uint64_t, incoming_request*>> index_;
};

}  // namespace troupe::server
