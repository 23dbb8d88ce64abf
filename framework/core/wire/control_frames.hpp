// The codec for the frames that have no Cap'n Proto message: cancellations, keepalive pings, load queries,
// shutdown notices and membership syncs. idl/troupe/call.capnp is the specification.
//
// An encoded message refers to the strings of its argument. A decoded string points into its message.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include <troupe/ids.hpp>

#include "base/rpc/load_report.hpp"
#include "wire/message.hpp"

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
  std::uint64_t id = 0;      // chosen by the caller
  std::uint16_t method = 0;  // `load_report::method` of an earlier report from this replica, or 0
};
struct load_response {
  std::uint64_t id = 0;  // that of the query
  rpc::load_report load;
};
/// One message of a membership sync or subscription.
struct sync_bytes {
  std::span<const std::byte> bytes;
};

outgoing_message encode(const cancel& fields);
outgoing_message encode(const ping& fields);
outgoing_message encode(const pong& fields);
outgoing_message encode(const go_away& fields);
outgoing_message encode(const load_query& fields);
outgoing_message encode(const load_response& fields);
outgoing_message encode(const sync_bytes& fields);

// REQUIRES: `source` is a frame of the matching kind.

inline cancel read_cancel(const message& source) { return {attempt_id{source.common().id}}; }
inline ping read_ping(const message& source) { return {source.common().id}; }
inline pong read_pong(const message& source) { return {source.common().id}; }
go_away read_go_away(const message& source);
inline load_query read_load_query(const message& source) {
  return {source.text(), source.common().id, source.header<load_query_header>().method};
}
load_response read_load_response(const message& source);
inline std::span<const std::byte> read_sync(const message& source) {
  return std::as_bytes(std::span(source.text().data(), source.text().size()));
}

}  // namespace troupe::wire
