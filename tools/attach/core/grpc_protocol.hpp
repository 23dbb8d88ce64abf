// How gRPC writes timeouts, metadata and statuses in HTTP/2. The functions do no I/O.
//
// Sources: "gRPC over HTTP2" and "HTTP to gRPC Status Code Mapping" in the gRPC repository.
#pragma once

#include <string>

#include <troupe/metadata.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "base/rpc/attempt_outcome.hpp"
#include "http/codec/http2_client_session.hpp"

namespace troupe::attach {

/// How a call has ended.
struct call_result {
  error status{code::ok, ""};
  /// `rejected` means that the server has not executed the call, and `lost` that it may have.
  rpc::attempt_outcome outcome = rpc::attempt_outcome::responded;
  bool is_from_server = false;  // The status is the server's grpc-status and grpc-message.
  bool is_message_public = false;
};

/// Returns the value of grpc-timeout, rounded down.
std::string format_timeout(duration timeout);
/// Returns true if the headers announce gRPC messages, and not the error page of a proxy, for example.
bool is_grpc_response(const http::client_stream& stream);
/// Returns the fields with the call's status. They are the headers if the response consists of nothing else.
const http::header_list& trailers_of(const http::client_stream& stream);
/// Returns the application's entries in `fields`, with binary values decoded.
metadata_list metadata_of(const http::header_list& fields);
/// REQUIRES: the stream has ended, or its response is not gRPC.
call_result result_of(const http::client_stream& stream);

}  // namespace troupe::attach
