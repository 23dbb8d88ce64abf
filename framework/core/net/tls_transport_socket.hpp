// The TLS transport between two nodes. See tls.hpp for how peers authenticate.
//
// The accepting side inspects the first two bytes. If they are not TLS, it continues in plaintext and reports
// the peer as unauthenticated, so that the connection's owner can send an error that the peer can read.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "net/tls.hpp"
#include "net/tls_session.hpp"

struct ssl_session_st;  // OpenSSL's SSL_SESSION.
struct evp_md_st;       // OpenSSL's EVP_MD.

namespace troupe::net {

class tls_transport_socket final : public transport_socket {
 public:
  /// `shared_tls` must outlive this object. `inner` carries the encrypted bytes.
  tls_transport_socket(tls& shared_tls, std::unique_ptr<transport_socket> inner, side role,
                       const endpoint& peer);

  io_result establish() override;
  io_result read(std::span<std::byte> buffer) override;
  duration arrival_time() const override { return inner_->arrival_time(); }
  bool shares_clock() const override { return inner_->shares_clock(); }
  io_result write(std::span<const iovec> pieces) override;
  bool can_discard_unwritten() const override {
    return phase_ == phase::plaintext && inner_->can_discard_unwritten();
  }
  peer_auth authentication() const override { return authentication_; }
  const principal* peer_identity() const override { return certified_ ? &certified_->identity : nullptr; }
  credential_state credentials() const override;
  std::int64_t auth_expiry() const override;
  auth_rejection rejection() const override { return rejection_; }
  bool has_buffered_input() const override { return has_pending_input_ || !peeked_.empty(); }
  void notify_close() override;
  std::string failure_reason() const override;

  /// The maximum number of bytes that an unauthenticated peer may send during the handshake.
  static constexpr std::size_t max_handshake_bytes = 4096;
  /// The maximum size of the peer's handshake if certificates are used. It allows for intermediate CAs.
  static constexpr std::size_t max_certificate_handshake_bytes = 16 << 10;

 private:
  enum class phase : std::uint8_t { connecting, detecting, handshaking, open, plaintext };

  io_result detect_protocol();
  void begin_handshake();
  io_result continue_handshake();
  /// Determines how the peer authenticated in the completed handshake. Returns `unauthenticated` if it did
  /// not present acceptable credentials.
  result<void> authenticate_peer();
  /// Returns when this node stops trusting the connection's key or the peer's CA, or INT64_MAX.
  std::int64_t trusted_until() const;
  /// On the dialing side, records that the handshake was rejected and selects the credentials for the next
  /// attempt.
  void record_rejection();
  /// Moves bytes from `peeked_` to `buffer`, and returns how many were moved.
  std::size_t take_peeked(std::span<std::byte> buffer);
  io_result read_plaintext(std::span<std::byte> buffer);
  /// Encrypts a prefix of `pieces` that is large enough for one system call. Returns the number of plaintext
  /// bytes consumed.
  std::size_t encrypt(std::span<const iovec> pieces);
  /// Appends one record to `ciphertext_`. Returns false if the session has failed.
  bool encrypt_record(std::span<const std::byte> plaintext);
  /// Writes the buffered ciphertext to `inner_`. Returns `want_write` if some of it remains.
  io_result flush_ciphertext();
  io_result fail(std::string reason);
  /// Translates the return value of an unsuccessful OpenSSL call.
  io_result to_io_result(int result);
  std::string describe_last_error() const;
  /// Describes a certificate-related handshake error, or returns an empty string for any other error.
  /// `detail` is OpenSSL's own message.
  std::string describe_certificate_error(int reason, const std::string& detail) const;
  std::size_t handshake_limit() const {
    return tls_.has_certificate() ? max_certificate_handshake_bytes : max_handshake_bytes;
  }

  // OpenSSL callbacks.
  friend class tls;
  static int on_use_psk(ssl_st* ssl, const evp_md_st*, const unsigned char** name, std::size_t* name_bytes,
                        ssl_session_st** session);
  static int on_find_psk(ssl_st* ssl, const unsigned char* name, std::size_t name_bytes,
                         ssl_session_st** session);
  static int on_bio_write(bio_st* bio, const char* bytes, int count);
  static int on_bio_read(bio_st* bio, char* bytes, int count);

  tls& tls_;
  std::unique_ptr<transport_socket> inner_;
  side role_;
  endpoint peer_;
  phase phase_ = phase::connecting;
  peer_auth authentication_ = peer_auth::none;
  auth_rejection rejection_ = auth_rejection::none;
  std::optional<certified_peer> certified_;
  std::uint64_t generation_ = 0;               // `tls::generation` at the start of the handshake.
  std::int64_t own_chain_expiry_ = INT64_MAX;  // When this node's certificate chain expires (Unix time).
  /// Whether application data has arrived, which proves that the peer accepted this node's credentials.
  bool has_received_data_ = false;
  bool has_pending_input_ = false;
  std::vector<std::byte> peeked_;  // Bytes that were read to detect TLS and have not been consumed.
  ssl_ptr session_{nullptr, nullptr};
  /// The pre-shared key of this connection: the one that this node offered if it dialed, or the one that the
  /// peer asked for if this node accepted.
  std::optional<tls::pre_shared_key> psk_;
  std::size_t handshake_bytes_ = 0;
  /// The outcome of OpenSSL's last read from `inner_`.
  io_result::status inner_read_status_ = io_result::status::ok;
  std::vector<std::byte> ciphertext_;  // Ciphertext that is waiting to be written.
  std::size_t flushed_bytes_ = 0;      // The number of bytes of `ciphertext_` already written.
  /// The number of plaintext bytes that `write` has encrypted into `ciphertext_` but has not yet reported as
  /// written. The caller will pass these bytes to `write` again.
  std::size_t unreported_bytes_ = 0;
  std::uint64_t records_since_rekey_ = 0;  // TLS records sent since the last traffic key update.
  std::string failure_reason_;
};

}  // namespace troupe::net
