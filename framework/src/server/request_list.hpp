// A caller's requests that are under way, so that it can cancel them. The links of the list are in the
// requests, so adding and removing allocate nothing. A long list builds an index when it is first searched.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>

#include <troupe/base/ids.hpp>

#include "server/incoming_request.hpp"

namespace troupe::server {

class request_list {
 public:
  request_list() = default;
  request_list(const request_list&) = delete;
  request_list& operator=(const request_list&) = delete;

  /// REQUIRES: it is in no list. It must leave before it ends.
  void add(incoming_request& request);
  /// REQUIRES: it is in this list.
  void remove(incoming_request& request);
  /// Null if there is none. Amortized O(log n).
  incoming_request* find(attempt_id attempt) const;
  /// Calls `each` with every one of them; none may leave meanwhile.
  template <class Each>
  void for_each(Each each) const {
    for (auto* request = first_; request != nullptr; request = request->notes.next) each(*request);
  }
  /// Takes out the youngest; null where there is none.
  incoming_request* take_one();

 private:
  incoming_request* first_ = nullptr;
  std::size_t size_ = 0;
  /// Either empty, or all requests by attempt id. The peer chooses the ids and may repeat them.
  mutable std::set<std::pair<std::uint64_t, incoming_request*>> index_;
};

}  // namespace troupe::server
