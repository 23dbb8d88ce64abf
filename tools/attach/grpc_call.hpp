// A gRPC call of any type whose messages are plain bytes. If HTTP/2 shows that the server has not executed
// the call, it is sent again (transparent retry, gRFC A6).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/grpc_protocol.hpp"
#include "server/peer_budget.hpp"
#include "upstream.hpp"

namespace troupe::attach {

/// One task may read while another writes. Destroying the call cancels it.
class grpc_call {
 public:
  /// `path` is "/SERVICE/METHOD". It and `server` must outlive the call. An idempotent call ends early if the
  /// server is frozen. REQUIRES: the `metadata` passes `rpc::check_entry_syntax`.
  grpc_call(upstream& server, std::string_view path, time_point deadline = never, metadata_list metadata = {},
            bool is_idempotent = false);

  /// Queues a message, also before the call has started.
  void write(std::string bytes, bool is_last);
  void close_send() { stream_.write({}, true); }
  /// Yields false if the node runs short of memory while the server is not reading.
  task<bool> wait_until_writable();

  /// Sends the request, unless that has been done. Yields false if the call has ended.
  task<bool> start();
  /// Starts the call if necessary. Yields false if it has ended without the headers of a gRPC response.
  task<bool> read_headers();
  /// Frees the previous message, and waits until the next one begins. Yields false if the call has ended.
  /// REQUIRES: `read_headers` has yielded true.
  task<bool> has_next();
  /// Reads the message that has begun, or yields false if the call ends first. The server cannot send a large
  /// message until there is memory for it, and until `receiver`, unless null, has read its earlier responses.
  task<bool> read(const server::peer_budget* receiver = nullptr);
  /// Sends the only request, and yields the first response, which is empty if there is none.
  task<std::string> exchange(std::string request, bool waits_for_end = true);

  const http::client_stream& stream() const { return stream_; }
  /// REQUIRES: the call has ended.
  call_result outcome() const;

  std::string message;             // set by `read`
  runtime::permit message_memory;  // covers `message`, and the copies that forwarding it takes

 private:
  void send_headers(http::http2_client_session& session);
  task<> wait_until_sent();
  task<> reserve(std::size_t size, const server::peer_budget* receiver);
  task<bool> decompress(const server::peer_budget* receiver);
  /// Ends the call, and returns false.
  bool fail(error cause, rpc::attempt_outcome outcome = rpc::attempt_outcome::responded);

  upstream& server_;
  const std::string_view path_;
  const time_point deadline_;
  metadata_list metadata_;
  loop_signal changed_;
  runtime::permit request_memory_{server_.memory}, window_memory_;
  http::client_stream stream_{[this] {
    request_memory_.resize(stream_.output_capacity());
    changed_.notify();
  }};
  std::optional<call_result> failure_;
  std::size_t received_bytes_ = 0;
  int attempts_ = 0;
  bool is_inside_message_ = false;
};

}  // namespace troupe::attach
