// Divides a port's requests in flight, memory and worker threads among its clients. It does no I/O.
//
// A client is an authenticated principal, from whichever address it connects. Without a principal, it is an
// IP address. Each client has an account, which may use a share of what the other accounts leave:
//
//   clients                       gateway.max_calls, gateway.max_streams, gateway.max_buffer_bytes
//     a principal
//     anonymous clients           if the gateway serves them; one share in all if it also has principals
//       an address
//   unauthenticated requests      a small pool of its own, so they cannot take anything from the clients
//   above
//     an address
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>

#include <troupe/result.hpp>
#include <troupe/synchronization.hpp>

#include "actors/budget.hpp"
#include "http/port/client_address.hpp"
#include "node/config/gateway_options.hpp"

namespace troupe::http {

using runtime::permit;

/// The kinds of requests in flight. Each has its own limit, so that one kind cannot block another.
enum class slot : std::uint8_t {
  arrival,         // A new request waits for the event loop.
  authentication,  // A request waits for the authenticator, or for an anonymous method's schema.
  key_load,        // A request waits for JWT keys.
  call,
  stream,
  watch,       // a stream of the health service or the admin API
  other,       // any other request until its response has been sent, such as a rejection or a dashboard file
  connection,  // Behind a proxy, the connection limit for addresses sees all clients as one.
};
inline constexpr std::size_t slot_kinds = 8;

/// The budgets of one client, or of a group of clients. Thread-safe.
struct client_account {
  /// Returns `resource_exhausted` if the client has its share of the requests of this kind.
  result<permit> admit(slot kind) const;

  std::array<runtime::budget_ptr, slot_kinds> slots;
  runtime::budget_ptr memory;  // in bytes
  /// The part of `memory` that has no time limit: the parameters of open streams, which the serving node
  /// keeps too. Its limit is fixed, and applies to each client separately.
  runtime::budget_ptr retained_memory;
  /// Limits the client's jobs on the worker pool, so that they cannot queue up ahead of other clients' jobs.
  async_semaphore pool_jobs;
  bool is_unauthenticated = false;
};
using account_ptr = std::shared_ptr<client_account>;

/// Thread-safe.
class client_limits {
 public:
  /// `pool_threads` is the size of the node's worker pool, and `max_connections` the effective connection
  /// limit.
  client_limits(const gateway::options& config, std::size_t pool_threads, std::size_t max_connections);

  /// Returns the account of a client that the port serves. `address` matters only if `principal` is
  /// "anonymous".
  account_ptr account_of(std::string_view principal, const client_address& address);
  /// Returns the account for requests whose sender is not known yet, or lacks the required credentials.
  account_ptr unauthenticated_account(const client_address& address);

  /// Returns true if no call or stream is in flight.
  bool is_idle() const;
  /// Returns the number of accounts, including those that are no longer used but have not been removed yet.
  std::size_t account_count() const;

 private:
  account_ptr find_or_add(std::string key, const client_account& group);

  const std::size_t max_pool_jobs_;
  const client_account clients_, anonymous_, unauthenticated_;
  mutable std::mutex mutex_;  // guards the following members
  std::unordered_map<std::string, account_ptr> accounts_;
  std::size_t prune_at_size_ = 0;
};

}  // namespace troupe::http
