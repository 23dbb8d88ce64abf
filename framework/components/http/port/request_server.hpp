// Serves HTTP on one port and one event loop. It runs a coroutine for each request, and
// destroys it when the response has been sent or the client has gone, which cancels whatever the request was
// waiting for.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include <troupe/task.hpp>

#include "base/ip_range.hpp"
#include "http/port/acceptor.hpp"
#include "http/port/client_request.hpp"
#include "http/port/executor.hpp"
#include "http/port/loop_queue.hpp"
#include "http/port/port_state.hpp"
#include "http/server.hpp"

namespace troupe::http {

/// Must be created, used and destroyed on the event loop of its executor, unless noted otherwise.
class request_server {
 public:
  /// Returns the task that responds to a request. The request outlives the task.
  using routes = std::function<task<>(client_request&)>;

  /// The references must outlive this object.
  request_server(port_state& port, executor& tasks, routes serve_request);

  request_counters& counters() { return counters_; }
  /// Takes over a connection. Thread-safe; see `executor::dispatch`.
  void serve(accepted_connection accepted);
  /// Evicts a connection. Ignores an unknown `id`. Thread-safe; see `executor::dispatch`.
  void close_connection(connection_id id);
  /// Includes the connections that are still on their way to this loop. Thread-safe.
  std::size_t connection_count() const { return connection_count_; }
  /// Returns `resource_exhausted` if a call must be shed, because it has waited too long for an overloaded
  /// event loop. Its connection then closes. `timeout` is empty unless the client has stated one.
  result<void> check_wait(client_request& request, std::optional<duration> timeout);
  /// Asks clients to reconnect elsewhere. Calls `on_drained` when no call is in flight on any event loop,
  /// and the clients have closed their connections or have had a second to do so.
  void drain(std::function<void()> on_drained);
  /// Like `drain`, but sets `connection_info::rejects_calls` for all connections, and also waits until the
  /// responses have been sent.
  void close(std::function<void()> on_closed);

 private:
  class connection;
  class request_handler;

  /// Counts and logs a request that has ended. Every request of this server passes through here once.
  void record(const request_outcome& outcome, const endpoint& client, std::string_view request_line,
              time_point arrived_at);
  std::shared_ptr<eviction_pool> make_pool(runtime::budget_ptr memory, std::size_t max_bytes);
  void log_overload(time_point now);
  /// See `loop_queue::on_timeout`.
  void on_timeout(sender_kind sender, duration waited, time_point arrived_at,
                  std::optional<duration> timeout);
  /// Calls `on_done` when no call is in flight, and `is_busy` is false or the clients' time to react is over.
  task<> wait_for_clients(std::function<bool()> is_busy, std::function<void()> on_done) const;

  port_state& port_;
  request_counters& counters_ = port_.metrics.add_loop();
  executor& tasks_;
  const routes serve_request_;
  std::vector<ip_range> trusted_proxies_;
  /// Indexed by `sender_kind`, so that clients without credentials cannot get authenticated connections shed.
  std::vector<loop_queue> queues_;
  waiting_pools pools_;
  const log_function log_eviction_ = port_.make_log();
  time_point next_overload_log_{};
  std::atomic<std::size_t> connection_count_{0};
  std::map<connection_id, connection_info*> connections_;
  /// Shared because a posted function may find that it is gone. It is destroyed first, with all requests.
  std::shared_ptr<server> server_;
};

}  // namespace troupe::http
