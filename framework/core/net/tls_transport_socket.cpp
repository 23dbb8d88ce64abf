#include "net/tls_transport_socket.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include "wire/chunks.hpp"

namespace troupe::net {

using status = io_result::status;

namespace {

/// The first two bytes of every TLS connection. A plaintext connection cannot start with them: it starts with
/// the length of its hello message in 8-byte words, little-endian, which is always less than 0x0316.
constexpr std::array tls_prefix{std::byte{0x16}, std::byte{0x03}};
/// OpenSSL reports a received alert as its alert number plus this offset.
constexpr int alert_offset = SSL_AD_REASON_OFFSET;
/// A fatal access_denied alert (RFC 8446, 6.2). A node without a key sends it to peers that start a TLS
/// handshake.
constexpr std::array<unsigned char, 7> access_denied_alert{0x15, 3, 3, 0, 2, 2, 49};
constexpr std::size_t max_record_bytes = 16 << 10;
/// The amount of plaintext that is encrypted for one system call.
constexpr std::size_t write_batch_bytes = wire::max_unchunked_bytes;
/// The number of records after which the traffic key is updated. It is below the safety limit of AES-GCM (RFC
/// 8446, 5.5).
constexpr std::uint64_t max_records_per_key = 1 << 23;

/// Clears OpenSSL's error queue, so that stale errors are not attributed to the next call. The queue is
/// checked first, because it is almost always empty and clearing it would add about 10% to the cost of a
/// small record.
void clear_openssl_errors() {
  if (ERR_peek_error() != 0) ERR_clear_error();
}

/// Builds an `SSL_SESSION` that holds a pre-shared key (PSK). OpenSSL implements external PSKs as the
/// resumption of such a session.
SSL_SESSION* make_psk_session(ssl_st* ssl, const tls::pre_shared_key& psk) {
  constexpr std::array<unsigned char, 2> suite{0x13, 0x01};  // TLS_AES_128_GCM_SHA256
  auto* const session = SSL_SESSION_new();
  const auto& bytes = psk.bytes.secret();
  if (session != nullptr && SSL_SESSION_set1_master_key(session, bytes.data(), bytes.size()) == 1 &&
      SSL_SESSION_set_cipher(session, SSL_CIPHER_find(ssl, suite.data())) == 1 &&
      SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) == 1 &&
      SSL_SESSION_set1_id_context(session, &tls::session_context, 1) == 1)
    return session;
  SSL_SESSION_free(session);
  return nullptr;
}

/// Cuts the pieces of a vectored write into records. It joins pieces by copying them, which is much cheaper
/// than a separate record for each header.
class piece_reader {
 public:
  explicit piece_reader(std::span<const iovec> pieces) : next_(pieces.begin()) {}

  /// Returns the next `size` bytes, which are valid until the next call. REQUIRES: They exist, and `size` is
  /// between 1 and `max_record_bytes`.
  std::span<const std::byte> read(std::size_t size) {
    auto part = read_from_one_piece(size);
    if (part.size() == size) return part;
    for (std::size_t filled = 0;; part = read_from_one_piece(size - filled)) {
      std::copy(part.begin(), part.end(), joined_.data() + filled);
      filled += part.size();
      if (filled == size) return {joined_.data(), size};
    }
  }

 private:
  std::span<const std::byte> read_from_one_piece(std::size_t max_size) {
    for (; rest_.empty(); ++next_) rest_ = {static_cast<const std::byte*>(next_->iov_base), next_->iov_len};
    const auto part = rest_.first(std::min(max_size, rest_.size()));
    rest_ = rest_.subspan(part.size());
    return part;
  }

  std::span<const iovec>::iterator next_;
  std::span<const std::byte> rest_;
  std::array<std::byte, max_record_bytes> joined_;
};

}  // namespace

tls_transport_socket::tls_transport_socket(tls& shared_tls, std::unique_ptr<transport_socket> inner,
                                           side role, const endpoint& peer)
    : tls_(shared_tls), inner_(std::move(inner)), role_(role), peer_(peer) {}

// --- Establishing --------------------------------------------------------------------------------------

io_result tls_transport_socket::establish() {
  if (phase_ == phase::connecting) {
    if (const auto inner_result = inner_->establish(); inner_result.outcome != status::ok)
      return inner_result;
    if (role_ == side::accepting) {
      phase_ = phase::detecting;
    } else {
      if (const auto* const psk = tls_.key_for(peer_)) psk_ = *psk;
      if (!psk_ && !tls_.has_certificate()) {
        rejection_ = auth_rejection::all_credentials;
        return fail(
            "all of this node's cluster keys were retired as compromised; add a current key to its keyring "
            "manually");
      }
      begin_handshake();
    }
  }
  if (phase_ == phase::detecting)
    if (const auto detected = detect_protocol(); detected.outcome != status::ok || phase_ == phase::plaintext)
      return detected;
  return continue_handshake();
}

io_result tls_transport_socket::detect_protocol() {
  while (peeked_.size() < tls_prefix.size()) {
    std::byte next{};
    const auto read_result = inner_->read({&next, 1});
    if (read_result.outcome != status::ok) return read_result;
    peeked_.push_back(next);
    if (next != tls_prefix[peeked_.size() - 1]) {
      phase_ = phase::plaintext;
      return {};
    }
  }
  if (!tls_.is_enabled()) {
    const iovec alert{const_cast<unsigned char*>(access_denied_alert.data()), access_denied_alert.size()};
    (void)inner_->write({&alert, 1});
    return fail("the peer uses TLS, but this node has no cluster key; set this node's 'keyring' option");
  }
  begin_handshake();
  return {};
}

void tls_transport_socket::begin_handshake() {
  phase_ = phase::handshaking;
  static const auto& bio_method = make_bio_method(on_bio_read, on_bio_write);
  session_ = make_ssl(tls_.context(), role_, bio_method, this);
  own_chain_expiry_ = tls_.own_chain_expiry();
  generation_ = tls_.generation();
  SSL_set_app_data(session_.get(), this);
}

io_result tls_transport_socket::continue_handshake() {
  io_result handshake_result;
  if (!SSL_is_init_finished(session_.get())) {
    clear_openssl_errors();
    const auto ssl_result = SSL_do_handshake(session_.get());
    if (ssl_result != 1) handshake_result = to_io_result(ssl_result);
    if (handshake_result.outcome == status::failed || handshake_result.outcome == status::closed) {
      (void)flush_ciphertext();  // Send the alert that explains the failure.
      if (!failure_reason_.empty()) record_rejection();
      return handshake_result;
    }
  }
  if (const auto flush_result = flush_ciphertext(); flush_result.outcome != status::ok) return flush_result;
  if (handshake_result.outcome != status::ok) return handshake_result;
  if (const auto authenticated = authenticate_peer(); !authenticated) {
    record_rejection();
    return fail(authenticated.error().message);
  }
  phase_ = phase::open;
  // Data that arrived with the last handshake message is already buffered in OpenSSL, so the socket will not
  // become readable for it.
  has_pending_input_ = SSL_has_pending(session_.get()) == 1;
  return {};
}

result<void> tls_transport_socket::authenticate_peer() {
  if (psk_ && SSL_session_reused(session_.get()) == 1) {
    authentication_ = psk_->auth;
    return {};
  }
  const auto* const certificate = SSL_get0_peer_certificate(session_.get());
  if (certificate == nullptr || !tls_.has_certificate())
    return error{code::unauthenticated,
                 "the peer uses a certificate and does not accept this node's cluster key; set this node's "
                 "'certificate' option"};
  auto peer = identify_peer(*session_);
  if (!peer) return peer.error();
  certified_ = *std::move(peer);
  authentication_ = peer_auth::certificate;
  return {};
}

std::int64_t tls_transport_socket::trusted_until() const {
  if (certified_) return tls_.trusted_until(certified_->trust_anchor);
  if (authentication_ == peer_auth::none) return INT64_MAX;
  const auto* const key = tls_.find_key(psk_->name);
  if (key == nullptr) return 0;
  // A connection that was opened with a retired key can only fetch the current one.
  return authentication_ == peer_auth::retired_key ? INT64_MAX : key->trusted_until;
}

credential_state tls_transport_socket::credentials() const {
  if (trusted_until() != INT64_MAX) return credential_state::revoked;
  return session_ && generation_ != tls_.generation() ? credential_state::replaced
                                                      : credential_state::current;
}

std::int64_t tls_transport_socket::auth_expiry() const {
  return certified_ ? std::min({trusted_until(), certified_->expires, own_chain_expiry_}) : trusted_until();
}

// In TLS 1.3, the server verifies the client's certificate after the client has finished its handshake. A
// rejection can therefore also arrive on the first read.
void tls_transport_socket::record_rejection() {
  if (role_ != side::dialing || has_received_data_) return;
  const auto reason = ERR_GET_REASON(ERR_peek_last_error());
  const bool peer_lacks_tls =
      reason == SSL_R_WRONG_VERSION_NUMBER || reason == alert_offset + SSL_AD_ACCESS_DENIED;
  if (peer_lacks_tls && tls_.try_plaintext(peer_)) return void(rejection_ = auth_rejection::this_credential);
  rejection_ = psk_ && tls_.try_next_key(peer_, *psk_) ? auth_rejection::this_credential
                                                       : auth_rejection::all_credentials;
}

int tls_transport_socket::on_use_psk(ssl_st* ssl, const evp_md_st*, const unsigned char** name,
                                     std::size_t* name_bytes, ssl_session_st** session) {
  const auto& self = *static_cast<const tls_transport_socket*>(SSL_get_app_data(ssl));
  *session = nullptr;
  if (!self.psk_) return 1;
  *session = make_psk_session(ssl, *self.psk_);
  *name = reinterpret_cast<const unsigned char*>(self.psk_->name.data());
  *name_bytes = self.psk_->name.size();
  return *session != nullptr ? 1 : 0;
}

int tls_transport_socket::on_find_psk(ssl_st* ssl, const unsigned char* name, std::size_t name_bytes,
                                      ssl_session_st** session) {
  auto& self = *static_cast<tls_transport_socket*>(SSL_get_app_data(ssl));
  const auto* const psk = self.tls_.find_key({reinterpret_cast<const char*>(name), name_bytes});
  *session = nullptr;
  // Unknown pre-shared key: continue without it, so the handshake needs a certificate.
  if (psk == nullptr) return 1;
  self.psk_ = *psk;
  *session = make_psk_session(ssl, *psk);
  return *session != nullptr ? 1 : 0;
}

// --- Reading and writing -------------------------------------------------------------------------------

std::size_t tls_transport_socket::take_peeked(std::span<std::byte> buffer) {
  const auto count = std::min(peeked_.size(), buffer.size());
  std::copy_n(peeked_.begin(), count, buffer.begin());
  peeked_.erase(peeked_.begin(), peeked_.begin() + static_cast<std::ptrdiff_t>(count));
  return count;
}

io_result tls_transport_socket::read_plaintext(std::span<std::byte> buffer) {
  if (peeked_.empty() || buffer.empty()) return inner_->read(buffer);
  const auto count = take_peeked(buffer);
  const auto rest = buffer.size() > count ? inner_->read(buffer.subspan(count)) : io_result{};
  return {status::ok, count + rest.bytes};
}

io_result tls_transport_socket::read(std::span<std::byte> buffer) {
  if (phase_ == phase::plaintext) return read_plaintext(buffer);
  io_result read_result;
  has_pending_input_ = false;
  clear_openssl_errors();
  while (read_result.bytes < buffer.size()) {
    std::size_t transferred = 0;
    const auto ssl_result = SSL_read_ex(session_.get(), buffer.data() + read_result.bytes,
                                        buffer.size() - read_result.bytes, &transferred);
    read_result.bytes += transferred;
    if (ssl_result != 1) {
      const auto error_result = to_io_result(ssl_result);
      // A read can produce output, such as the response to a key update request.
      if (!ciphertext_.empty() && unreported_bytes_ == 0) (void)flush_ciphertext();
      if (read_result.bytes > 0) return read_result;
      if (error_result.outcome == status::failed && !failure_reason_.empty()) record_rejection();
      return error_result;
    }
    if (!std::exchange(has_received_data_, true) && role_ == side::dialing) tls_.on_accepted_by(peer_);
    if (SSL_has_pending(session_.get()) == 0) return read_result;
  }
  has_pending_input_ = true;
  return read_result;
}

io_result tls_transport_socket::write(std::span<const iovec> pieces) {
  if (phase_ == phase::plaintext) return inner_->write(pieces);
  if (const auto flush_result = flush_ciphertext(); flush_result.outcome != status::ok) return flush_result;
  if (unreported_bytes_ > 0) return {status::ok, std::exchange(unreported_bytes_, 0)};
  const auto consumed = encrypt(pieces);
  if (consumed == 0 && !failure_reason_.empty()) return {status::failed};
  const auto flush_result = flush_ciphertext();
  if (flush_result.outcome == status::ok) return {status::ok, consumed};
  // The caller must retry with the same bytes. They are already encrypted, so the retry only flushes them and
  // reports them as written.
  unreported_bytes_ = consumed;
  return flush_result;
}

std::size_t tls_transport_socket::encrypt(std::span<const iovec> pieces) {
  std::size_t total = 0;
  for (const auto& piece : pieces) total += piece.iov_len;
  total = std::min(total, write_batch_bytes);
  ciphertext_.reserve(total + (total / max_record_bytes + 1) * SSL3_RT_SEND_MAX_ENCRYPTED_OVERHEAD);
  piece_reader reader(pieces);
  for (std::size_t consumed = 0; consumed < total; consumed += max_record_bytes)
    if (!encrypt_record(reader.read(std::min(total - consumed, max_record_bytes)))) return consumed;
  return total;
}

bool tls_transport_socket::encrypt_record(std::span<const std::byte> plaintext) {
  if (++records_since_rekey_ >= max_records_per_key) {
    records_since_rekey_ = 0;
    SSL_key_update(session_.get(), SSL_KEY_UPDATE_NOT_REQUESTED);
  }
  // `on_bio_write` accepts everything, so any failure is permanent, whatever the error queue holds.
  if (SSL_write(session_.get(), plaintext.data(), static_cast<int>(plaintext.size())) > 0) return true;
  failure_reason_ = describe_last_error();
  return false;
}

io_result tls_transport_socket::flush_ciphertext() {
  while (flushed_bytes_ < ciphertext_.size()) {
    const iovec rest{ciphertext_.data() + flushed_bytes_, ciphertext_.size() - flushed_bytes_};
    const auto write_result = inner_->write({&rest, 1});
    if (write_result.outcome != status::ok) return {write_result.outcome};
    flushed_bytes_ += write_result.bytes;
  }
  ciphertext_.clear();
  flushed_bytes_ = 0;
  if (ciphertext_.capacity() > max_record_bytes) ciphertext_.shrink_to_fit();
  return {};
}

int tls_transport_socket::on_bio_write(bio_st* bio, const char* bytes, int count) {
  auto& self = *static_cast<tls_transport_socket*>(BIO_get_data(bio));
  const auto* const first = reinterpret_cast<const std::byte*>(bytes);
  self.ciphertext_.insert(self.ciphertext_.end(), first, first + count);
  return count;
}

int tls_transport_socket::on_bio_read(bio_st* bio, char* bytes, int count) {
  auto& self = *static_cast<tls_transport_socket*>(BIO_get_data(bio));
  BIO_clear_retry_flags(bio);
  if (count <= 0) return 0;
  const std::span buffer(reinterpret_cast<std::byte*>(bytes), static_cast<std::size_t>(count));
  if (!self.peeked_.empty()) return static_cast<int>(self.take_peeked(buffer));
  const auto read_result = self.inner_->read(buffer);
  self.inner_read_status_ = read_result.outcome;
  if (read_result.outcome == status::want_read) BIO_set_retry_read(bio);
  if (read_result.outcome == status::closed) return 0;
  if (read_result.outcome != status::ok) return -1;
  if (self.phase_ == phase::handshaking && self.role_ == side::accepting) {
    self.handshake_bytes_ += read_result.bytes;
    if (self.handshake_bytes_ > self.handshake_limit()) return -1;
  }
  return static_cast<int>(read_result.bytes);
}

void tls_transport_socket::notify_close() {
  if (phase_ != phase::open || unreported_bytes_ > 0) return;
  SSL_shutdown(session_.get());
  (void)flush_ciphertext();
}

// --- Errors --------------------------------------------------------------------------------------------

io_result tls_transport_socket::fail(std::string reason) {
  failure_reason_ = std::move(reason);
  return {status::failed};
}

io_result tls_transport_socket::to_io_result(int result) {
  const auto failure = SSL_get_error(session_.get(), result);
  if (failure == SSL_ERROR_WANT_READ) return {status::want_read};
  if (failure == SSL_ERROR_ZERO_RETURN || inner_read_status_ == status::closed) return {status::closed};
  if (inner_read_status_ == status::failed) return {status::failed};
  return fail(describe_last_error());
}

std::string tls_transport_socket::describe_last_error() const {
  const auto error_code = ERR_peek_last_error();
  const auto* const text = ERR_reason_error_string(error_code);
  const std::string detail = text != nullptr ? text : "protocol violation";
  if (phase_ == phase::open && (role_ == side::accepting || has_received_data_)) return "TLS: " + detail;
  if (tls_.has_certificate())
    if (auto description = describe_certificate_error(ERR_GET_REASON(error_code), detail);
        !description.empty())
      return description;
  if (role_ == side::accepting) {
    if (handshake_bytes_ > handshake_limit()) return "the peer's TLS handshake exceeds the size limit";
    if (psk_)
      return "the peer offered the cluster key " + psk_->name +
             ", but failed to prove that it has this key (TLS: " + detail + ")";
    return "the peer does not have a key of this cluster (TLS: " + detail + ")";
  }
  switch (ERR_GET_REASON(error_code)) {
    case SSL_R_WRONG_VERSION_NUMBER:
      return "the peer does not use TLS because it has no cluster key; set the peer's 'keyring' option";
    case alert_offset + SSL_AD_ACCESS_DENIED:
      return "the peer has no cluster key; set the peer's 'keyring' option to a copy of this node's "
             "keyring";
    default:
      return psk_ ? "the peer rejected this node's cluster key " + psk_->name +
                        "; give both nodes the same key with the 'keyring' option (TLS: " + detail + ")"
                  : "the peer has no certificate; set the peer's 'certificate' option (TLS: " + detail + ")";
  }
}

std::string tls_transport_socket::describe_certificate_error(int reason, const std::string& detail) const {
  switch (reason) {
    case SSL_R_CERTIFICATE_VERIFY_FAILED:
      return std::string("the peer's certificate failed verification: ") +
             security::describe_verify_error(SSL_get_verify_result(session_.get()));
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return "the peer has no certificate, and this node's 'tls' option does not allow authentication by "
             "cluster key; set the peer's 'certificate' option";
    case alert_offset + SSL_AD_BAD_CERTIFICATE:
    case alert_offset + SSL_AD_UNSUPPORTED_CERTIFICATE:
    case alert_offset + SSL_AD_CERTIFICATE_REVOKED:
    case alert_offset + SSL_AD_CERTIFICATE_EXPIRED:
    case alert_offset + SSL_AD_CERTIFICATE_UNKNOWN:
    case alert_offset + SSL_AD_UNKNOWN_CA:
      return "the peer rejected this node's certificate: " + detail;
    default:
      return {};
  }
}

std::string tls_transport_socket::failure_reason() const {
  return failure_reason_.empty() ? inner_->failure_reason() : failure_reason_;
}

}  // namespace troupe::net
