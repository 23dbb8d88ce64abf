// Divides a port's requests in flight, memory and worker threads among its clients. It does no I/O.
//
// A client is an authenticated principal, from whichever address it connects. Without a principal, it is an
// IP address. Each client has an account, which may use a share of what the other accounts leave:
//
//   clients
//     a principal
//     anonymous clients     if the gateway serves them; one share in all if it also has principals
//       an address
//   unauthenticated peers   They lack the required credentials, and get only a small part.
//     an address
//
// Accounts pay only for work that the port has admitted. For the rest, see eviction_pool.hpp.
#pragma once

#include <cstddef>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>

#include <troupe/result.hpp>
#include <troupe/synchronization.hpp>

#include "http/port/client_address.hpp"
#include "node/config/gateway_options.hpp"
#include "runtime/budget.hpp"

namespace troupe::http {

using runtime::permit;

/// The measured memory of a unary call and of a stream, in bytes, without headers and messages.
inline constexpr std::size_t call_overhead = 8u << 10, stream_overhead = 12u << 10;

/// The budgets for one kind of request.
struct quota {
  runtime::budget_ptr requests;
  runtime::budget_ptr memory;       // in bytes, for the requests and the connections that they keep busy
  runtime::budget_ptr connections;  // null for unauthenticated peers, whose connections count as idle
};

/// The budgets of one client, or of a group of clients. Thread-safe.
struct client_account {
  quota calls, streams;        // separate, so that streams cannot block calls
  runtime::budget_ptr memory;  // in bytes, for large messages and for waiting for an authenticator
  /// Limits the client's jobs on the worker pool, so that they cannot queue up ahead of other clients' jobs.
  async_semaphore pool_jobs;
  bool is_unauthenticated = false;
};
using account_ptr = std::shared_ptr<client_account>;

/// Thread-safe.
class client_limits {
 public:
  /// `memory` is the node's budget, `pool_threads` the size of its worker pool, and `max_connections` the
  /// effective connection limit.
  client_limits(const gateway::options& config, const runtime::budget_ptr& memory, std::size_t pool_threads,
                std::size_t max_connections);

  /// Returns the account of a client that the port serves. `address` matters only if `principal` is
  /// "anonymous".
  account_ptr account_of(std::string_view principal, const client_address& address);
  /// Returns the account for requests whose sender is not known yet, or lacks the required credentials.
  account_ptr unauthenticated_account(const client_address& address);

  /// Limits the jobs of all clients on the worker pool, so that they do not compete for working memory.
  async_semaphore& pool_jobs() { return pool_jobs_; }
  const runtime::budget_ptr& node_memory() const { return node_memory_; }

  /// `is_idle` returns false for as long as the result exists.
  permit track_call() const { return permit(tracked_calls_, 1); }
  bool is_idle() const { return tracked_calls_->used() == 0; }
  std::size_t open_streams() const { return clients_.streams.requests->used(); }
  /// Returns how many streams of the current average size would fit.
  std::size_t max_streams() const;

 private:
  account_ptr find_or_add(std::string key, const client_account& group);

  const runtime::budget_ptr node_memory_;
  const std::size_t max_pool_jobs_;
  const std::size_t max_anonymous_bytes_;  // for the large messages of one address
  const client_account clients_, anonymous_, unauthenticated_;
  async_semaphore pool_jobs_;
  const runtime::budget_ptr tracked_calls_ = std::make_shared<runtime::budget>(SIZE_MAX);
  std::mutex mutex_;  // guards the following members
  std::unordered_map<std::string, account_ptr> accounts_;
  std::size_t prune_at_size_ = 0;
};

// --- Memory for messages -------------------------------------------------------------------------------
// If a message does not fit, its request fails. Small messages are counted with their request instead, so
// that large ones cannot block them.

/// It is shared because a job on the worker pool may use the memory after its request has been cancelled.
using memory_ptr = std::shared_ptr<permit>;

inline constexpr std::size_t max_small_message_bytes = 32u << 10;
constexpr std::size_t counted_bytes(std::size_t bytes) { return bytes > max_small_message_bytes ? bytes : 0; }

/// Returns the error for data that does not fit. `consequence` describes what happened to the call.
inline error buffers_full_error(std::size_t bytes, const char* consequence) {
  return {code::resource_exhausted, "the gateway cannot buffer " + std::to_string(bytes) +
                                        " more bytes for this client; " + consequence +
                                        ". Make fewer large calls at once, or raise max_memory_bytes"};
}
inline constexpr const char* stream_cancelled = "the stream was cancelled";
inline constexpr const char* response_dropped = "the call was executed, but its response was dropped";

/// Resizes `memory` for a message of `bytes`, or returns `buffers_full_error` and changes nothing.
inline result<void> reserve(permit& memory, std::size_t bytes, const char* consequence) {
  if (!memory.try_resize(counted_bytes(bytes))) return buffers_full_error(bytes, consequence);
  return {};
}

}  // namespace troupe::http
