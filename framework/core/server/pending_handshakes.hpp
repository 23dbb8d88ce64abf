// Limits the number of connections that have not completed the handshake, as a defense against connection
// floods.
//
// Each such connection costs a socket and a few kilobytes. The limit must allow for the burst of
// reconnections after a node restarts. Above the limit, the IP address with the most pending handshakes loses
// its oldest one. Not thread-safe.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include <troupe/endpoint.hpp>

namespace troupe::server {

class pending_handshakes {
 public:
  explicit pending_handshakes(std::size_t max_size) : max_size_(max_size) {}

  /// Adds a connection. Connection ids must increase. If the limit is now exceeded, removes one connection
  /// and returns it. The caller must close it.
  std::optional<std::uint64_t> add(std::uint64_t connection, const endpoint& source) {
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
  /// Removes a connection that has completed its handshake or closed. Does nothing if it is not in the set.
  void remove(std::uint64_t connection, const endpoint& source) {
    const auto found = by_host_.find(source.address);
    if (found == by_host_.end()) return;
    size_ -= found->second.erase(connection);
    if (found->second.empty()) by_host_.erase(found);
  }

  std::size_t size() const { return size_; }

 private:
  using host = std::array<std::uint8_t, 16>;

  std::size_t max_size_;
  std::size_t size_ = 0;
  std::map<host, std::set<std::uint64_t>> by_host_;
};

}  // namespace troupe::server
