// The protocols that send length-prefixed protobuf messages: gRPC, gRPC-Web, and Connect's streaming calls.
// Each message is preceded by a byte of flags and its size as four big-endian bytes. The HTTP status is
// always 200. The protocols differ mainly in how the call's status follows the messages:
//
//   gRPC       in HTTP/2 trailers
//   gRPC-Web   in a last frame that holds the same trailers as text
//   Connect    in a last frame that holds JSON
//
// Sources: "gRPC over HTTP2" and "gRPC Web" in the gRPC repository;
// https://connectrpc.com/docs/protocol.
#pragma once

#include <memory>
#include <string_view>

#include "gateway/http/call_protocol.hpp"

namespace troupe::gateway {

/// Returns the protocol that the Content-Type `media_type` selects, or null if it selects none of these.
std::unique_ptr<call_protocol> make_framed_protocol(http::client_request& request,
                                                    std::string_view media_type, const options& config);

/// Returns the trailers in which gRPC reports `failure`, with all of `handler_trailers`. Clients and proxies
/// accept 8 KiB by default. A message that exceeds this by itself is truncated, and the typed details and the
/// call ID are added only if they fit.
http::header_list grpc_trailers(const request_failure& failure, const metadata_list& handler_trailers);

}  // namespace troupe::gateway
