// The non-blocking byte stream underneath a `connection`, comparable to Envoy's transport socket.
//
// The implementations are plaintext (tcp_transport_socket.hpp) and TLS (tls_transport_socket.hpp). A
// transport may need several steps to become established, and may buffer input that it has taken from the
// kernel. It never blocks. Instead, it reports which socket event it needs. Once it is established, a read
// waits only for input, and a write only for space.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include <sys/uio.h>

#include <troupe/principal.hpp>
#include <troupe/time.hpp>

namespace troupe::net {

struct io_result {
  /// `want_read` and `want_write` mean that the call should be repeated, with the same bytes, once the socket
  /// is readable or writable. `closed` means that the peer has shut down its side. `failed` is a permanent
  /// error.
  enum class status { ok, want_read, want_write, closed, failed };
  status outcome = status::ok;
  std::size_t bytes = 0;
};

/// Whether this node initiated or accepted a connection.
enum class side : std::uint8_t { dialing, accepting };

/// How the peer authenticated.
enum class peer_auth : std::uint8_t {
  none,         // The peer is unauthenticated.
  retired_key,  // A retired cluster key. The peer may have missed a key rotation.
  key,          // A current cluster key.
  certificate,  // A certificate, which also proves `transport_socket::peer_identity`.
};

/// What has become of the credentials of a connection since its handshake.
enum class credential_state : std::uint8_t {
  current,
  replaced,  // This node has a new primary key or a new certificate. The previous one is still valid.
  revoked,   // This node has retired the cluster key, or no longer trusts the peer's CA.
};

/// Whether a connection failed because the peer rejected this node's credentials.
enum class auth_rejection : std::uint8_t {
  none,
  this_credential,  // Dialing again will try the next key, or plaintext.
  all_credentials,  // This node has no other credentials to try.
};

class transport_socket {
 public:
  virtual ~transport_socket() = default;
  transport_socket() = default;
  transport_socket(const transport_socket&) = delete;
  transport_socket& operator=(const transport_socket&) = delete;

  /// Advances the connect and any handshake. Call it once at the start, and again whenever the requested
  /// socket event occurs. Reads and writes are allowed only after it has returned `ok`.
  virtual io_result establish() = 0;
  /// REQUIRES: `buffer` is not empty.
  virtual io_result read(std::span<std::byte> buffer) = 0;
  /// When the most recently read bytes reached this machine, as wall-clock time since the Unix epoch. This
  /// can be well before the read if the event loop was busy or the process was suspended. Returns 0 if the
  /// time is unknown or the bytes waited only briefly.
  virtual duration arrival_time() const { return duration{0}; }
  /// Returns true if the peer is known to be on this machine, and therefore shares its monotonic clock.
  virtual bool shares_clock() const { return false; }
  /// Writes as many leading bytes of `pieces` as possible, and returns how many were written. Those bytes
  /// reach the peer without a separate flush.
  virtual io_result write(std::span<const iovec> pieces) = 0;
  /// Returns true if the bytes that a write did not accept may be dropped or reordered. If false, as with
  /// TLS, the next write must start with those same bytes.
  virtual bool can_discard_unwritten() const { return false; }
  /// Returns how the peer authenticated. The result is `none` until the transport is established.
  virtual peer_auth authentication() const { return peer_auth::none; }
  /// Returns the identity in the peer's certificate, or null if the peer has no certificate.
  virtual const principal* peer_identity() const { return nullptr; }
  virtual credential_state credentials() const { return credential_state::current; }
  /// When the connection must be closed, in seconds since the Unix epoch. This is the earliest expiry in
  /// either side's certificate chain, and becomes earlier if the credentials are revoked.
  virtual std::int64_t auth_expiry() const { return INT64_MAX; }
  virtual auth_rejection rejection() const { return auth_rejection::none; }
  /// Returns true if the transport has buffered input, for which the socket will not become readable.
  virtual bool has_buffered_input() const { return false; }
  /// Makes one attempt to notify the peer of the close, if the protocol has such a message (TLS
  /// close_notify).
  virtual void notify_close() {}
  /// A human-readable description of the last failure, without a final period.
  virtual std::string failure_reason() const = 0;
};

}  // namespace troupe::net
