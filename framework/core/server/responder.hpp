// Writes responses to clients, within the size limits and the memory budgets, and records the status that
// each call has ended with. Used only on one event loop.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/node_context.hpp"
#include "server/client_session.hpp"
#include "server/hosted_service.hpp"
#include "server/request_log.hpp"

namespace troupe::server {

class responder {
 public:
  /// `send_local` delivers a frame to a caller in this process.
  responder(const runtime::node_context& shared, const admission::admission_controller& admission,
            std::function<void(wire::frame)> send_local)
      : shared_(shared), admission_(admission), send_local_(std::move(send_local)) {}

  /// Sends the request's response, or an error if it exceeds a limit, and records the status that was sent.
  void send(std::unique_ptr<incoming_request> request, const client_session& session);
  void send(const wire::outgoing_message& reply, const client_session& session) const;
  /// Queues `frames` behind everything that the stream has already sent.
  void send_on_stream(attempt_id attempt, std::vector<std::byte> frames, const client_session& session) const;

  /// Returns the error to send instead of a message that exceeds the size limit of this node or of the
  /// client. The message itself would make the client close the connection, failing all its other calls. The
  /// error text starts with `prefix`.
  std::optional<failure> check_size(std::string_view prefix, std::size_t words,
                                    const client_session& session) const;
  /// Returns whether the caller's memory budget has space to copy a response of `words` into the output
  /// buffer. Small responses always fit, because each connection is charged a fixed amount that covers them.
  static bool may_copy(const incoming_request& request, std::size_t words);
  std::string describe_unread_responses(const peer_budget& budget) const;

  /// Returns the load of `service`, including the part that `session` causes. The report is valid until the
  /// next one is made. REQUIRES: the lock of `service` is held.
  rpc::load_report load_of(const hosted_service& service, const client_session& session, time_point now,
                           std::uint16_t method) const;
  /// Like `load_of`, but takes the lock.
  rpc::load_report make_load_report(const hosted_service& service, const client_session& session,
                                    time_point now, std::uint16_t method) const;

  /// Adds the request to its service's metrics, and to the request log.
  void record_status(incoming_request& request, code status);
  /// Like `record_status`, for a response that has `failure`, or none.
  void record_response(incoming_request& request, const std::optional<wire::failure>& failure);

  std::unique_ptr<request_log> recent_requests;  // Null unless traces are exported.

 private:
  const runtime::node_context& shared_;
  const admission::admission_controller& admission_;
  std::function<void(wire::frame)> send_local_;
  mutable std::string encoded_metrics_;  // of the latest load report
};

}  // namespace troupe::server
