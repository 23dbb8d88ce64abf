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
std::unique_ptr<call_protocol> make_framed_protocol(client_request& request, std::string_view media_type,
                                                    const options& config);

/// Returns the trailers in which gRPC reports `failure`. They stay well below the 8 KiB that clients and
/// proxies accept by default: a long message is truncated, and details that are too large are left out.
http::header_list grpc_trailers(const request_failure& failure);

}  // namespace troupe::gateway
