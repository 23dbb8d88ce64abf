// Who has connected and has not said yet who it is.
//
// A stranger costs a socket and a few kilobytes. Many come at once where a node restarts; where there are
// more than that, whoever fills the place gives way: the oldest one of the address that has the most.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include <troupe/base/endpoint.hpp>

namespace troupe::server {

class pending_handshakes {
 public:
  explicit pending_handshakes(std::size_t most) : most_(most) {}

  /// One more; `link` numbers rise. Who has to go for it, where there are too many.
  std::optional<std::uint64_t> add(std::uint64_t link, const endpoint& from);
  /// It has said who it is, or has gone. Of one that is not there: nothing.
  void remove(std::uint64_t link, const endpoint& from);

  std::size_t size() const { return size_; }

 private:
  using host = std::array<std::uint8_t, 16>;

  std::size_t most_;
  std::size_t size_ = 0;
  std::map<host, std::set<std::uint64_t>> by_host_;
};

}  // namespace troupe::server
