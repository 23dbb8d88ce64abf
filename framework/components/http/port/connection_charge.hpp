// Decides which budget pays for a connection. While it carries admitted requests, that is the quota of one of
// their clients. Otherwise it belongs to an eviction pool, as most of its buffers do. It does no I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "http/codec/session.hpp"
#include "http/port/client_limits.hpp"
#include "http/port/connection_table.hpp"
#include "http/port/eviction_pool.hpp"

namespace troupe::http {

enum class request_kind : std::uint8_t { call, stream };

/// The eviction pools of one event loop. Connections and requests start in the first, and move to the second
/// once their client is known, so that unauthenticated peers can get only other unauthenticated peers
/// evicted.
struct waiting_pools {
  std::shared_ptr<eviction_pool> unauthenticated, clients;
};

class connection_charge {
 public:
  /// `evict` must close the connection. The references must outlive this object.
  connection_charge(connection_table& table, connection_id id, const endpoint& peer,
                    const waiting_pools& pools, std::function<void()> evict)
      : table_(table),
        id_(id),
        pools_(pools),
        waiting_(*pools.unauthenticated, client_address_of(peer), std::move(evict)) {}

  const waiting_pools& pools() const { return pools_; }
  void set_memory(connection_memory used);
  void on_request(time_point now);
  /// Charges the connection to `account`, unless it has a claim of at least the same rank. Clients outrank
  /// unauthenticated peers, and streams outrank calls. Returns the exhausted limit, or else needs a call of
  /// `release`.
  std::optional<end_reason> claim(const client_account& account, request_kind kind, time_point now);
  void release(time_point now);

 private:
  bool is_busy() const { return slot_.size() > 0; }

  connection_table& table_;
  const connection_id id_;
  const waiting_pools& pools_;
  eviction_pool::member waiting_;
  connection_memory used_;
  permit slot_, memory_;
  std::size_t claims_ = 0;
  std::pair<bool, request_kind> rank_;
};

}  // namespace troupe::http
