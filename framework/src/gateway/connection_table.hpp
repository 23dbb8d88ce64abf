// The gateway's connection limit, shared fairly among clients. Sans-IO.
//
// One address may use every slot while no other client needs one, so a reverse proxy is not restricted. If
// the table is full, a new connection evicts the first of these that exists:
//
//   1. The oldest silent connection: one that has been open for a second without sending a request.
//   2. The longest idle connection of the client that has the most connections.
//   3. That client's least recently used busy connection, if it has more connections than the new one's.
//
// Otherwise the new connection is rejected. A client is an address at one port, so traffic at the HTTP port
// cannot lock the same host's probes out of the metrics port.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include <troupe/base/time.hpp>

#include "gateway/client_address.hpp"
#include "gateway/interface/route_set.hpp"

namespace troupe::gateway {

using connection_id = std::uint64_t;

/// Not thread-safe. IDs are never reused, and IDs that are no longer in the table are ignored.
class connection_table {
 public:
  struct client {
    client_address address;
    route_set port;
    friend auto operator<=>(const client&, const client&) = default;
  };
  struct admission {
    std::optional<connection_id> accepted;  // empty: close the new connection
    std::optional<connection_id> evicted;   // already removed from the table: close it
  };

  /// `capacity` is at least 1.
  explicit connection_table(std::size_t capacity) : capacity_(capacity) {}

  std::size_t capacity() const { return capacity_; }

  /// Takes constant time apart from lookups, or one pass over the table if it is full.
  admission add(const client& from, time_point now);
  void remove(connection_id id);
  /// A connection is busy while it has begun more requests than it has ended.
  void begin_request(connection_id id);
  void end_request(connection_id id, time_point now);
  /// The connections that rule 1 covers.
  std::vector<connection_id> silent(time_point now) const;

 private:
  using client_counts = std::map<client, std::size_t>;
  struct connection {
    client_counts::iterator owner;
    time_point last_used;
    std::size_t requests = 0;  // in flight
    bool was_used = false;

    bool is_silent(time_point now) const;
  };

  std::optional<connection_id> choose_victim(std::size_t own_count, time_point now) const;
  void release(client_counts::iterator owner);

  const std::size_t capacity_;
  connection_id last_id_ = 0;
  client_counts counts_;
  std::map<connection_id, connection> connections_;
};

}  // namespace troupe::gateway
