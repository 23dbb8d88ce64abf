// The codec for control frames: cancellations, keepalive pings, load queries and shutdown notices.
// idl/troupe/call.capnp is the specification.
//
// String views returned by the read functions point into the message and are valid for its lifetime.
#pragma once

#include <cstdint>
#include <string_view>

#include <capnp/message.h>

#include <troupe/base/ids.hpp>
#include <troupe/base/result.hpp>
#include <troupe/detail/rpc/load_report.hpp>
#include <troupe/detail/wire/message.hpp>

#include "wire/control_frame_builder.hpp"

namespace troupe::wire {

/// Notifies the server that the caller no longer needs the response to an attempt.
struct cancel {
  attempt_id attempt;
};
struct ping {
  std::uint64_t number = 0;  // Echoed in the pong.
};
struct pong {
  std::uint64_t number = 0;
};
/// Announces the server's graceful shutdown.
struct go_away {
  std::string_view reason;  // Truncated to 1,024 bytes when read.
};
/// Requests a load report.
struct load_query {
  std::string_view service;
};
struct load_response {
  std::string_view service;
  rpc::load_report load;
};

void write(capnp::MessageBuilder& builder, const cancel& payload);
void write(capnp::MessageBuilder& builder, const ping& payload);
void write(capnp::MessageBuilder& builder, const pong& payload);
void write(capnp::MessageBuilder& builder, const go_away& payload);
void write(capnp::MessageBuilder& builder, const load_query& payload);
void write(capnp::MessageBuilder& builder, const load_response& payload);

// REQUIRES: `source` is a frame of the matching kind. The functions that can fail return `invalid_argument`
// if the frame is malformed.

cancel read_cancel(const message& source);
ping read_ping(const message& source);
pong read_pong(const message& source);
result<go_away> read_go_away(const message& source);
result<load_query> read_load_query(const message& source);
result<load_response> read_load_response(const message& source);

}  // namespace troupe::wire
