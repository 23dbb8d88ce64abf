// Forwards one call from an HTTP client to a service, in any protocol and of any of the four call types.
//
// Each direction of a stream takes the next message only after the previous ones have been accepted, so a
// slow client or service applies backpressure to this call alone.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>

#include <capnp/any.h>

#include <troupe/principal.hpp>
#include <troupe/reflection/dynamic_client.hpp>
#include <troupe/synchronization.hpp>
#include <troupe/task.hpp>

#include "gateway/error_filter.hpp"
#include "gateway/http/call_protocol.hpp"
#include "gateway/http/request_headers.hpp"
#include "gateway/stream_memory.hpp"
#include "router/outgoing_call.hpp"

namespace troupe::gateway {

class decoded_message;

/// The method to call, and the caller's identity and options.
struct call_spec {
  codec_ptr codec;
  reflection::dynamic_client cluster_client;  // calls on behalf of the client's principal
  error_filter errors;
  call_options options = {};
  std::optional<end_user> user = {};
  node_id node = {};             // if set, the call goes to this node
  message_ptr params = nullptr;  // if set, it replaces the request's message
};

/// Must be used on one `executor`.
class proxied_call {
 public:
  /// A response stream ends when `draining` is set, because it could otherwise run forever. The references
  /// must outlive this object.
  proxied_call(http::client_request& request, call_protocol& protocol, call_spec spec, const options& config,
               const async_event& draining);

  /// Executes the call and sends the response, or throws `request_failure`. Destroying the task cancels the
  /// call.
  task<> run() { return method_.param_item_type || method_.result_item_type ? run_stream() : run_unary(); }

 private:
  using decoded_ptr = std::shared_ptr<decoded_message>;
  using raw_response = response<capnp::AnyPointer>;
  using item_stream = stream_response<capnp::AnyPointer, capnp::AnyPointer>;
  /// Encodes a message in at most the given number of bytes.
  using encoder = std::function<result<std::string>(std::size_t max_bytes)>;

  task<> run_unary();
  task<> run_stream();
  task<> open_and_forward_streams();
  task<> run_upload(decoded_ptr params);
  task<> run_server_stream(decoded_ptr params);
  task<> run_bidi(decoded_ptr params);

  task<decoded_ptr> read_params();
  result<void> admit(http::request_kind kind, std::size_t params_bytes);
  /// Forwards the request stream. It never returns, because only the response can end the call.
  template <class Stream>
  task<> forward_request_items(Stream& stream);
  /// Forwards the headers of an upload if they arrive before its response. It never returns either.
  task<> forward_early_headers(upload<capnp::AnyPointer, capnp::AnyPointer>& stream);
  /// Forwards the headers, the messages and the trailers of a response stream.
  task<> forward_response(item_stream& stream, std::shared_ptr<stream_memory> memory);
  task<> forward_response_items(item_stream& stream, std::shared_ptr<stream_memory> memory);
  /// Sends a unary response, for which `client_request::memory` has been reserved.
  task<> respond(raw_response outcome);
  /// Runs `encode` and compresses its output, on the worker pool if either is large.
  task<response_message> encode_message(std::size_t message_bytes, encoder encode);

  /// Returns the time that is left for the call, or until the head of its stream.
  duration remaining_timeout() const;
  /// Applies the client's options, and returns an awaitable that sends the call. `admit_response` reserves
  /// its response.
  template <class Call>
  auto prepare(Call unsent_call, router::partial_admission admit_response) const;
  request_failure to_failure(const call_error& cause) const;
  /// Returns the deadline of a gRPC or Connect client, which applies to a whole stream, or `never`.
  time_point client_deadline() const;
  void copy_metadata(const detail::finished_call& call) {
    protocol_.metadata = {call.headers(), call.trailers()};
  }
  task<> send_keepalives();

  http::client_request& request_;
  call_protocol& protocol_;
  call_spec spec_;
  const reflection::method_view& method_;
  const options& config_;
  const async_event& draining_;
};

}  // namespace troupe::gateway
