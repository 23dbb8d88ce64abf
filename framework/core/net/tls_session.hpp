// The TLS state of one connection to a peer outside the cluster. It is the part that http/tls_server.hpp and
// http/tls_client.hpp share, and performs no I/O; the caller transfers the encrypted bytes.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "net/tls_certificates.hpp"
#include "net/transport_socket.hpp"

struct bio_st;         // OpenSSL's BIO.
struct bio_method_st;  // OpenSSL's BIO_METHOD.

namespace troupe::net {

/// Returns an OpenSSL context that allows TLS 1.3, and TLS 1.2 with forward-secret AEAD cipher suites.
std::shared_ptr<ssl_ctx_st> make_tls_context(side role);

/// Returns a kind of BIO that does its I/O with these functions. It is never freed, so create each kind once.
const bio_method_st& make_bio_method(int (*read)(bio_st*, char*, int),
                                     int (*write)(bio_st*, const char*, int));
using ssl_ptr = std::unique_ptr<ssl_st, void (*)(ssl_st*)>;
/// Returns an OpenSSL connection with a BIO of the kind `method`, whose functions can access `bio_data`.
ssl_ptr make_ssl(ssl_ctx_st& context, side role, const bio_method_st& method, void* bio_data);

/// After every call, the caller must send the bytes from `take_output`, in order. Not thread-safe.
class tls_session {
 public:
  /// Adds bytes received from the peer. Call it only after the handshake or `read` has requested more input.
  void receive(std::span<const std::byte> encrypted);
  /// Removes and returns the bytes to send to the peer.
  std::vector<std::byte> take_output() { return std::exchange(buffers_->output, {}); }
  /// Returns true if a part of a record has arrived. Only then does an idle session hold a receive buffer.
  bool has_partial_record() const;

  /// Decrypts into `plaintext`, which must not be empty. The outcome is `ok`, `want_read`, `closed` or
  /// `failed`.
  io_result read(std::span<std::byte> plaintext);
  /// Encrypts all of `plaintext`. Returns false if the session has failed.
  [[nodiscard]] bool write(std::span<const std::byte> plaintext);
  /// Notifies the peer that nothing more will be written.
  void close();

 protected:
  tls_session(std::shared_ptr<ssl_ctx_st> context, side role);

  /// Returns true when the handshake is complete, and false if it needs more input. Fails with
  /// `unauthenticated` if the peer's certificate is not acceptable, and with `unavailable` for any other
  /// reason.
  result<bool> continue_handshake();
  ssl_st* native() const { return session_.get(); }

 private:
  /// OpenSSL's own memory buffers never shrink. These hold no memory while they are empty.
  struct buffers {
    std::vector<std::byte> input, output;
    std::size_t consumed_input = 0;
  };

  static const bio_method_st& buffer_method();

  std::unique_ptr<buffers> buffers_ = std::make_unique<buffers>();
  /// OpenSSL counts references too, but ThreadSanitizer cannot see that, and would report the last release as
  /// a race.
  std::shared_ptr<ssl_ctx_st> context_;
  ssl_ptr session_;
};

}  // namespace troupe::net
