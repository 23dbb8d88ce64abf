#include "server/pending_handshakes.hpp"

#include <algorithm>

namespace troupe::server {

std::optional<std::uint64_t> pending_handshakes::add(std::uint64_t link, const endpoint& from) {
  size_ += by_host_[from.address].insert(link).second ? 1 : 0;
  if (size_ <= most_) return std::nullopt;
  const auto fullest =
      std::max_element(by_host_.begin(), by_host_.end(), [](const auto& one, const auto& other) {
        if (one.second.size() != other.second.size()) return one.second.size() < other.second.size();
        return *one.second.begin() > *other.second.begin();  // of equals the one with the oldest
      });
  return *fullest->second.begin();
}

void pending_handshakes::remove(std::uint64_t link, const endpoint& from) {
  const auto found = by_host_.find(from.address);
  if (found == by_host_.end()) return;
  size_ -= found->second.erase(link);
  if (found->second.empty()) by_host_.erase(found);
}

}  // namespace troupe::server
