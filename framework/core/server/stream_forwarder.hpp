// The event loop's side of streaming calls. It forwards the initial response, the items and the flow-control
// credit from a handler to its client, and records the call with its final status. Used only on one loop.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "server/peer_budget.hpp"
#include "server/responder.hpp"

namespace troupe::server {

class stream_forwarder {
 public:
  /// A stream whose client has left waits in `orphans` until its handler finishes.
  stream_forwarder(const runtime::node_context& shared, responder& output, request_list& orphans,
                   node_usage& usage, std::size_t max_streams)
      : shared_(shared), responder_(output), orphans_(orphans), usage_(usage), max_streams_(max_streams) {}

  /// Sends the initial response, or an error if the stream exceeds a limit.
  void open(const stream_part& part);
  /// Sends a batch of items, or credit for the client's upload.
  void forward(stream_part part);
  /// Sends the final status, after the handler has finished.
  void end(std::unique_ptr<incoming_request> request);
  /// Cancels the stream with this attempt id, if there is one.
  void cancel(client_session& session, attempt_id attempt);
  /// Returns the number of streams that a client is still reading.
  std::size_t size() const { return size_; }
  /// Returns the error message for a stream that does not fit into the memory budget.
  std::string describe_memory_limit() const;

 private:
  /// Returns the error that prevents the stream of `request` from opening, or nothing if it can open.
  /// `words` is the size of the initial response, and `head_bytes` the memory that has been charged for it.
  std::optional<failure> check_stream(const incoming_request& request, std::size_t words,
                                      std::size_t head_bytes) const;
  /// Ends an open stream with `cause`, and cancels its handler.
  void abort_stream(incoming_request& request, const failure& cause, client_session& session);
  /// The request's metadata may be read only after its handler has finished.
  enum class with_metadata : bool { no, yes };
  void send_end(const incoming_request& request, const std::optional<wire::failure>& failure,
                client_session& session, with_metadata metadata) const;
  void send_on_stream(attempt_id attempt, const wire::outgoing_message& reply,
                      const client_session& session) const;

  const runtime::node_context& shared_;
  responder& responder_;
  request_list& orphans_;
  node_usage& usage_;
  std::size_t max_streams_;
  std::size_t size_ = 0;
};

}  // namespace troupe::server
