// The bytes of a link: what it reads from and writes to. A link knows frames, a connection knows bytes.
//
// Plain TCP is one (tcp_transport_socket.hpp), TLS over it another (tls_transport_socket.hpp). It may want to
// read before it can write and the other way round, may take some time until it is established, and may hold
// bytes that the kernel does not know of any more. The link watches the socket for what a connection wants; a
// connection itself never waits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include <sys/uio.h>

#include <troupe/base/principal.hpp>
#include <troupe/base/time.hpp>

namespace troupe::net {

struct io_result {
  /// `want_read`, `want_write`: nothing is done before the socket is readable, or writable; then the same
  /// call, with the same bytes, is worth another try. `closed`: the peer has shut its side down. `failed`:
  /// for good.
  enum class status { ok, want_read, want_write, closed, failed };
  status outcome = status::ok;
  std::size_t bytes = 0;
};

/// Which end of a connection this is.
enum class side : std::uint8_t { dialling, accepting };

/// What the peer has shown of itself.
enum class proof : std::uint8_t {
  none,         // nothing: it may be anybody
  retired_key,  // a key that the ring has retired: it was away since then, or has it from somebody who was
  key,          // a key of this node's ring
  certificate,  // who it is, besides: transport_socket::named
};

/// Of a connection that failed: whether the peer is there, and will not have this side.
enum class refusal : std::uint8_t {
  none,
  of_this_key,  // another connection shows the next one, or none
  of_all,       // whatever this side has to show
};

class transport_socket {
 public:
  virtual ~transport_socket() = default;
  transport_socket() = default;
  transport_socket(const transport_socket&) = delete;
  transport_socket& operator=(const transport_socket&) = delete;

  /// Until it is `ok` nothing else is called: connecting, handshakes. Called once at the beginning, and again
  /// whenever the socket is as was wanted.
  virtual io_result establish() = 0;
  /// `into` is not empty.
  virtual io_result read(std::span<std::byte> into) = 0;
  /// When what was read last reached this machine, by the wall clock, since 1970: a busy event loop, or a
  /// process that was stopped, reads it later. 0 where nobody tells, and of what has hardly waited.
  virtual duration arrived() const { return duration{0}; }
  /// Whether the peer's monotonic clock is this one's, too: it is on this machine.
  virtual bool shares_clock() const { return false; }
  /// May take less than all. What it took has left, or leaves without a further call.
  virtual io_result write(std::span<const iovec> pieces) = 0;
  /// Whether the next write may leave out what the last one did not take, or bring something else before it.
  virtual bool forgets_untaken() const { return false; }
  /// None before it is established.
  virtual proof proven() const { return proof::none; }
  /// Null without a certificate.
  virtual const principal* named() const { return nullptr; }
  /// When the first certificate in either side's chain expires, in seconds since 1970.
  virtual std::int64_t proof_ends() const { return INT64_MAX; }
  virtual refusal refused() const { return refusal::none; }
  /// Whether bytes wait to be read that the socket will not become readable for.
  virtual bool holds_bytes() const { return false; }
  /// Last words to the peer, where the protocol has any. One try.
  virtual void say_goodbye() {}
  /// What made it fail, as a sentence without a full stop.
  virtual std::string problem() const = 0;
};

}  // namespace troupe::net
