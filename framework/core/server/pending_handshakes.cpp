#include "server/pending_handshakes.hpp"

#include <algorithm>

namespace troupe::server {

std::optional<std::uint64_t> pending_handshakes::add(std::uint64_t connection, const endpoint& source) {
  size_ += by_host_[source.address].insert(connection).second ? 1 : 0;
  if (size_ <= max_size_) return std::nullopt;
  const auto busiest_host =
      std::max_element(by_host_.begin(), by_host_.end(), [](const auto& left, const auto& right) {
        if (left.second.size() != right.second.size()) return left.second.size() < right.second.size();
        // On a tie, pick the host with the oldest connection.
        return *left.second.begin() > *right.second.begin();
      });
  const auto evicted = *busiest_host->second.begin();
  remove(evicted, {.address = busiest_host->first});
  return evicted;
}

void pending_handshakes::remove(std::uint64_t connection, const endpoint& source) {
  const auto found = by_host_.find(source.address);
  if (found == by_host_.end()) return;
  size_ -= found->second.erase(connection);
  if (found->second.empty()) by_host_.erase(found);
}

}  // namespace troupe::server
