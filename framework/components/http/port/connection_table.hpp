// A port's connection limit, shared fairly among clients. This class does no I/O.
//
// One IP address may use all connections while no other client needs one, so a reverse proxy is not
// restricted. If the table is full, a new connection evicts the first of these that exists:
//
// 1. The oldest unused connection, meaning one that has been open for a second without sending a request.
// 2. The longest-idle connection of the client that has the most connections.
// 3. That client's least recently used busy connection, if it has more connections than the new client.
//
// Otherwise the new connection is rejected.
#pragma once

#include <cstddef>
#include <map>
#include <mutex>
#include <optional>
#include <vector>

#include <troupe/time.hpp>

#include "http/port/client_address.hpp"
#include "http/server.hpp"

namespace troupe::http {

/// Tracks a port's open connections to enforce the connection limit. Thread-safe. Connection IDs are
/// never reused, and the methods ignore IDs that have been removed.
class connection_table {
 public:
  struct admission {
    std::optional<connection_id> accepted;  // if empty, the caller must close the new connection
    std::optional<connection_id> evicted;   // already removed from the table; the caller must close it
  };

  /// REQUIRES: `capacity` is at least 1.
  explicit connection_table(std::size_t capacity) : capacity_(capacity) {}

  std::size_t capacity() const { return capacity_; }

  /// Admits or rejects a new connection. Takes logarithmic time, or linear time if the table is full.
  admission add(const client_address& source, time_point now);
  void remove(connection_id id);
  /// Records that a request has arrived or ended. A connection `is_busy` while it carries a request of a
  /// known client, and is then evicted only after the same client's idle connections.
  void record_use(connection_id id, bool is_busy, time_point now);
  /// Returns the connections that have been open for at least a second without sending a request.
  std::vector<connection_id> unused_connections(time_point now) const;

 private:
  using client_counts = std::map<client_address, std::size_t>;
  struct connection {
    client_counts::iterator owner;
    time_point last_used;
    bool is_busy = false;
    bool was_used = false;

    bool is_unused(time_point now) const;
  };

  // The following functions require `mutex_` to be held.
  void erase(connection_id id);
  std::optional<connection_id> choose_victim(std::size_t source_count, time_point now) const;
  void release(client_counts::iterator owner);

  const std::size_t capacity_;
  mutable std::mutex mutex_;
  connection_id last_id_ = 0;
  client_counts counts_;
  std::map<connection_id, connection> connections_;
};

}  // namespace troupe::http
