// The connection handshake, which exchanges identities and negotiates features. `Hello`, `Welcome` and
// `Rejection` in idl/troupe/call.capnp are the specification.
//
// The dialing side sends a hello. The accepting side checks it with `negotiate`, and responds with a welcome
// or a rejection. The dialing side then checks the welcome in the same way. The connection uses the features
// that both sides support.
//
// A hello comes from an untrusted peer, so all of its strings are bounded.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <troupe/ids.hpp>
#include <troupe/principal.hpp>
#include <troupe/result.hpp>

#include "wire/features.hpp"
#include "wire/frame.hpp"
#include "wire/message.hpp"

namespace troupe::wire {

/// The version of the wire protocol, which must be the same on both sides of a connection. Increase it only
/// for changes that cannot be negotiated as a feature.
inline constexpr std::uint16_t protocol_version = 1;
/// An upper bound on the size of a valid hello.
inline constexpr std::size_t max_hello_bytes = 4096;

struct hello {
  std::uint16_t version = protocol_version;
  std::string cluster;  // Empty to connect to any cluster.
  identity from;        // The node id must not be 0.
  std::string name;
  feature_set features = feature_set::all();
  std::uint64_t max_message_size = frame_limits{}.max_message_size;  // The sender's limit in bytes.
  std::uint8_t frame_kinds = known_frame_kinds;
};

struct welcome {
  std::uint16_t version = protocol_version;
  identity from;
  std::string name;
  feature_set features = feature_set::all();
  std::string cluster;
  std::uint64_t max_message_size = frame_limits{}.max_message_size;  // The server's limit in bytes.
  std::uint8_t frame_kinds = known_frame_kinds;
};

struct rejection {
  error reason;
};

/// Owns the encoding of a handshake message. It can be passed wherever an `outgoing_message` is expected.
class handshake_frame {
 public:
  explicit handshake_frame(const hello& payload);
  explicit handshake_frame(const welcome& payload);
  explicit handshake_frame(const rejection& payload);

  operator outgoing_message() { return outgoing_message(common_header{kind_}, {}, {}, payload_.segments()); }

 private:
  frame_kind kind_;
  message_builder payload_;
};

/// Reads a hello. If the peer has a different protocol version, only `version` is set. Returns
/// `invalid_argument` if the frame is not a hello or a field is invalid.
result<hello> read_hello(const message& source);
/// Reads a welcome, with the same rules as `read_hello`. If the peer sent a rejection instead, returns the
/// peer's error.
result<welcome> read_welcome(const message& source);

/// Returns the node id of a client that is not a cluster member (an observer). The id is a hash of a string
/// that contains a space. Node names never do, so the client cannot impersonate a node. If the client has a
/// certificate, the id also depends on the identity `certified`, so clients cannot impersonate each other.
node_id observer_id_of(std::string_view cluster, std::string_view name, const principal* certified = nullptr);

/// Checks a peer's hello against this node's `local` hello, and returns the features that both support.
/// `certified` is the identity in the peer's certificate, or null. Returns `failed_precondition` if the
/// protocol versions differ, and `permission_denied` if the peer belongs to another cluster or its
/// certificate contradicts its hello. The error message is meant to be shown on both sides.
result<feature_set> negotiate(const hello& caller, const hello& local, const principal* certified = nullptr);
/// Checks the server's `response` to this node's hello, and returns the features that both support. If the
/// server has a certificate, it must be a node certificate that matches the response.
result<feature_set> negotiate(const welcome& response, const hello& local,
                              const principal* certified = nullptr);
/// Returns the handshake response with which this node accepts a connection. `local` is this node's own
/// handshake message.
welcome make_welcome(const hello& local);

}  // namespace troupe::wire
