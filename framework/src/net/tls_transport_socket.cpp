#include "net/tls_transport_socket.hpp"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include "net/tls_certificates.hpp"

namespace troupe::net {

using status = io_result::status;

namespace {

/// The first bytes of every TLS connection. A plain link begins with the length of its hello in words, which
/// can be 0x16 but is less than 0x0316.
constexpr std::array tls_prefix{std::byte{0x16}, std::byte{0x03}};
/// What OpenSSL adds to the number of an alert that it received.
constexpr int alert_offset = SSL_AD_REASON_OFFSET;
/// A fatal alert, "access denied" (RFC 8446, 6.2), for who speaks TLS to a node without a key.
constexpr std::array<unsigned char, 7> no_key_here{0x15, 3, 3, 0, 2, 2, 49};
constexpr std::size_t record_bytes = 16 << 10;
/// So much is encrypted before it is handed on: for one system call.
constexpr std::size_t gathered_bytes = 64 << 10;
/// Below what AES-GCM bears under one key (RFC 8446, 5.5).
constexpr std::uint64_t records_max = 1 << 23;

/// What earlier calls have left would be taken for the next one's. There is hardly ever anything, and
/// clearing that takes OpenSSL a tenth of the time of a short record.
void forget_errors() {
  if (ERR_peek_error() != 0) ERR_clear_error();
}

/// The session that both sides make of a secret, as if they had met before.
SSL_SESSION* session_of(ssl_st* by, const tls::secret& what) {
  constexpr std::array<unsigned char, 2> suite{0x13, 0x01};  // TLS_AES_128_GCM_SHA256
  auto* const made = SSL_SESSION_new();
  const auto& bytes = what.bytes.secret();
  if (made != nullptr && SSL_SESSION_set1_master_key(made, bytes.data(), bytes.size()) == 1 &&
      SSL_SESSION_set_cipher(made, SSL_CIPHER_find(by, suite.data())) == 1 &&
      SSL_SESSION_set_protocol_version(made, TLS1_3_VERSION) == 1 &&
      SSL_SESSION_set1_id_context(made, &tls::session_context, 1) == 1)
    return made;
  SSL_SESSION_free(made);
  return nullptr;
}

}  // namespace

void tls_transport_socket::free_session::operator()(ssl_st* what) const { SSL_free(what); }

tls_transport_socket::tls_transport_socket(tls& shared, std::unique_ptr<transport_socket> below, side which,
                                           const endpoint& peer)
    : shared_(shared), below_(std::move(below)), which_(which), peer_(peer) {}

tls_transport_socket::~tls_transport_socket() = default;

// --- Establishing --------------------------------------------------------------------------------------

io_result tls_transport_socket::establish() {
  if (now_ == phase::connecting) {
    if (const auto ready = below_->establish(); ready.outcome != status::ok) return ready;
    if (which_ == side::accepting) {
      now_ = phase::greeting;
    } else {
      if (const auto* const own = shared_.secret_for(peer_)) with_ = *own;
      if (!with_ && !shared_.has_certificate()) {
        refused_ = refusal::of_all;
        return fail("every key of this node was called stolen: it needs a new one, by hand");
      }
      begin_handshake();
    }
  }
  if (now_ == phase::greeting)
    if (const auto greeted = read_greeting(); greeted.outcome != status::ok || now_ == phase::plain)
      return greeted;
  return shake_hands();
}

io_result tls_transport_socket::read_greeting() {
  while (peeked_.size() < tls_prefix.size()) {
    std::byte next{};
    const auto got = below_->read({&next, 1});
    if (got.outcome != status::ok) return got;
    peeked_.push_back(next);
    if (next != tls_prefix[peeked_.size() - 1]) {
      now_ = phase::plain;
      return {};
    }
  }
  if (!shared_.is_on()) {
    const iovec alert{const_cast<unsigned char*>(no_key_here.data()), no_key_here.size()};
    (void)below_->write({&alert, 1});
    return fail("it speaks TLS, and this node has no key: give it the cluster's, as the option keyring");
  }
  begin_handshake();
  return {};
}

void tls_transport_socket::begin_handshake() {
  now_ = phase::shaking_hands;
  session_.reset(SSL_new(&shared_.context()));
  own_chain_expiry_ = shared_.own_chain_expiry();
  auto* const pipe = BIO_new(&shared_.pipe());
  TROUPE_INVARIANT(session_ != nullptr && pipe != nullptr);
  BIO_set_data(pipe, this);
  BIO_set_init(pipe, 1);
  SSL_set_bio(session_.get(), pipe, pipe);
  SSL_set_app_data(session_.get(), this);
  if (which_ == side::accepting)
    SSL_set_accept_state(session_.get());
  else
    SSL_set_connect_state(session_.get());
}

io_result tls_transport_socket::shake_hands() {
  io_result said;
  if (!SSL_is_init_finished(session_.get())) {
    forget_errors();
    const auto done = SSL_do_handshake(session_.get());
    if (done != 1) said = outcome_of(done);
    if (said.outcome == status::failed || said.outcome == status::closed) {
      (void)drain();  // it says why
      if (!problem_.empty()) note_refusal();
      return said;
    }
  }
  if (const auto put = drain(); put.outcome != status::ok) return put;
  if (said.outcome != status::ok) return said;
  if (const auto shown = take_proof(); !shown) {
    note_refusal();
    return fail(shown.error().message);
  }
  now_ = phase::open;
  // What came with the end of the handshake is in OpenSSL's hands, and no longer in the kernel's.
  holds_more_ = SSL_has_pending(session_.get()) == 1;
  return {};
}

result<void> tls_transport_socket::take_proof() {
  if (with_ && SSL_session_reused(session_.get()) == 1) {
    proven_ = with_->shows;
    return {};
  }
  const auto* const shown = SSL_get0_peer_certificate(session_.get());
  if (shown == nullptr || !shared_.has_certificate())
    return error{
        code::unauthenticated,
        "it shows a certificate, and does not take this node's key: give this node a certificate, too, "
        "as the option certificate"};
  auto peer = identify_peer(*session_);
  if (!peer) return peer.error();
  named_ = std::move(peer->identity);
  proof_ends_ = std::min(own_chain_expiry_, peer->expires);
  proven_ = proof::certificate;
  return {};
}

// Who accepts looks at a certificate when this side is done: then the first thing that is read says so.
void tls_transport_socket::note_refusal() {
  if (which_ != side::dialling || heard_) return;
  const auto reason = ERR_GET_REASON(ERR_peek_last_error());
  const bool speaks_none =
      reason == SSL_R_WRONG_VERSION_NUMBER || reason == alert_offset + SSL_AD_ACCESS_DENIED;
  if (speaks_none && shared_.try_plainly(peer_)) return void(refused_ = refusal::of_this_key);
  refused_ = with_ && shared_.try_next(peer_, *with_) ? refusal::of_this_key : refusal::of_all;
}

int tls_transport_socket::offer_secret(ssl_st* by, const evp_md_st*, const unsigned char** name,
                                       std::size_t* name_bytes, ssl_session_st** made) {
  const auto& self = *static_cast<const tls_transport_socket*>(SSL_get_app_data(by));
  *made = nullptr;
  if (!self.with_) return 1;
  *made = session_of(by, *self.with_);
  *name = reinterpret_cast<const unsigned char*>(self.with_->name.data());
  *name_bytes = self.with_->name.size();
  return *made != nullptr ? 1 : 0;
}

int tls_transport_socket::find_secret(ssl_st* by, const unsigned char* name, std::size_t name_bytes,
                                      ssl_session_st** made) {
  auto& self = *static_cast<tls_transport_socket*>(SSL_get_app_data(by));
  const auto* const found = self.shared_.find({reinterpret_cast<const char*>(name), name_bytes});
  *made = nullptr;
  if (found == nullptr) return 1;  // the handshake goes on without it, and fails for want of a certificate
  self.with_ = *found;
  *made = session_of(by, *found);
  return *made != nullptr ? 1 : 0;
}

// --- Bytes ---------------------------------------------------------------------------------------------

std::size_t tls_transport_socket::take_peeked(std::span<std::byte> into) {
  const auto count = std::min(peeked_.size(), into.size());
  std::copy_n(peeked_.begin(), count, into.begin());
  peeked_.erase(peeked_.begin(), peeked_.begin() + static_cast<std::ptrdiff_t>(count));
  return count;
}

io_result tls_transport_socket::read_plain(std::span<std::byte> into) {
  if (peeked_.empty() || into.empty()) return below_->read(into);
  const auto count = take_peeked(into);
  const auto rest = into.size() > count ? below_->read(into.subspan(count)) : io_result{};
  return {status::ok, count + rest.bytes};
}

io_result tls_transport_socket::read(std::span<std::byte> into) {
  if (now_ == phase::plain) return read_plain(into);
  io_result got;
  holds_more_ = false;
  while (got.bytes < into.size()) {
    std::size_t part = 0;
    forget_errors();
    const auto done = SSL_read_ex(session_.get(), into.data() + got.bytes, into.size() - got.bytes, &part);
    got.bytes += part;
    if (done != 1) {
      const auto said = outcome_of(done);
      // The peer may have changed its keys, and wants to hear of ours.
      if (!encrypted_.empty() && owed_ == 0) (void)drain();
      if (got.bytes > 0) return got;
      if (said.outcome == status::failed && !problem_.empty()) note_refusal();
      return said;
    }
    if (!std::exchange(heard_, true) && which_ == side::dialling) shared_.taken_by(peer_);
    if (SSL_has_pending(session_.get()) == 0) return got;
  }
  holds_more_ = true;
  return got;
}

io_result tls_transport_socket::write(std::span<const iovec> pieces) {
  if (now_ == phase::plain) return below_->write(pieces);
  if (const auto put = drain(); put.outcome != status::ok) return put;
  if (owed_ > 0) return {status::ok, std::exchange(owed_, 0)};
  const auto taken = encrypt(pieces);
  if (taken == 0 && !problem_.empty()) return {status::failed};
  const auto put = drain();
  if (put.outcome == status::ok) return {status::ok, taken};
  // Whoever is told to come again brings the same bytes: then they have left.
  owed_ = taken;
  return put;
}

std::size_t tls_transport_socket::encrypt(std::span<const iovec> pieces) {
  std::size_t taken = 0;
  for (const auto& piece : pieces) {
    const auto* const first = static_cast<const std::byte*>(piece.iov_base);
    for (std::size_t at = 0; at < piece.iov_len;) {
      if (taken >= gathered_bytes) return taken;
      if (++records_ >= records_max) {
        records_ = 0;
        SSL_key_update(session_.get(), SSL_KEY_UPDATE_NOT_REQUESTED);
      }
      std::size_t part = 0;
      forget_errors();
      const auto done =
          SSL_write_ex(session_.get(), first + at, std::min(piece.iov_len - at, record_bytes), &part);
      if (done != 1) {
        (void)outcome_of(done);
        return taken;
      }
      at += part;
      taken += part;
    }
  }
  return taken;
}

io_result tls_transport_socket::drain() {
  while (drained_ < encrypted_.size()) {
    const iovec rest{encrypted_.data() + drained_, encrypted_.size() - drained_};
    const auto put = below_->write({&rest, 1});
    if (put.outcome != status::ok) return {put.outcome};
    drained_ += put.bytes;
  }
  encrypted_.clear();
  drained_ = 0;
  if (encrypted_.capacity() > 2 * gathered_bytes) encrypted_.shrink_to_fit();
  return {};
}

int tls_transport_socket::put(bio_st* by, const char* bytes, int count) {
  auto& self = *static_cast<tls_transport_socket*>(BIO_get_data(by));
  const auto* const first = reinterpret_cast<const std::byte*>(bytes);
  self.encrypted_.insert(self.encrypted_.end(), first, first + count);
  return count;
}

int tls_transport_socket::take(bio_st* by, char* bytes, int count) {
  auto& self = *static_cast<tls_transport_socket*>(BIO_get_data(by));
  BIO_clear_retry_flags(by);
  if (count <= 0) return 0;
  const std::span into(reinterpret_cast<std::byte*>(bytes), static_cast<std::size_t>(count));
  if (!self.peeked_.empty()) return static_cast<int>(self.take_peeked(into));
  const auto got = self.below_->read(into);
  self.below_said_ = got.outcome;
  if (got.outcome == status::want_read) BIO_set_retry_read(by);
  if (got.outcome == status::closed) return 0;
  if (got.outcome != status::ok) return -1;
  if (self.now_ == phase::shaking_hands && self.which_ == side::accepting) {
    self.handshake_bytes_ += got.bytes;
    if (self.handshake_bytes_ > self.handshake_limit()) return -1;
  }
  return static_cast<int>(got.bytes);
}

void tls_transport_socket::say_goodbye() {
  if (now_ != phase::open || owed_ > 0) return;
  SSL_shutdown(session_.get());
  (void)drain();
}

// --- What went wrong -----------------------------------------------------------------------------------

io_result tls_transport_socket::fail(std::string why) {
  problem_ = std::move(why);
  return {status::failed};
}

io_result tls_transport_socket::outcome_of(int result) {
  switch (SSL_get_error(session_.get(), result)) {
    case SSL_ERROR_WANT_READ:
      return {status::want_read};
    case SSL_ERROR_ZERO_RETURN:
      return {status::closed};
    default:
      break;
  }
  if (below_said_ == status::closed) return {status::closed};
  if (below_said_ == status::failed) return {status::failed};
  return fail(meaning_of_last_error());
}

std::string tls_transport_socket::meaning_of_last_error() const {
  const auto last = ERR_peek_last_error();
  const auto* const text = ERR_reason_error_string(last);
  const std::string said = text != nullptr ? text : "it broke the protocol";
  if (now_ == phase::open && (which_ == side::accepting || heard_)) return "TLS: " + said;
  if (shared_.has_certificate())
    if (auto of_certificates = meaning_for_certificates(ERR_GET_REASON(last), said); !of_certificates.empty())
      return of_certificates;
  if (which_ == side::accepting) {
    if (handshake_bytes_ > handshake_limit()) return "its TLS handshake is too long";
    if (with_) return "it does not have the key " + with_->name + ", which it named (TLS: " + said + ")";
    return "it has no key of this cluster (TLS: " + said + ")";
  }
  switch (ERR_GET_REASON(last)) {
    case SSL_R_WRONG_VERSION_NUMBER:
      return "it speaks no TLS, as it has no key: give it the cluster's, as the option keyring";
    case alert_offset + SSL_AD_ACCESS_DENIED:
      return "it has no key: give it this node's, as the option keyring";
    default:
      return with_ ? "it does not take this node's key " + with_->name +
                         ": give both the same one, as the option keyring (TLS: " + said + ")"
                   : "it has no certificate: give it one, as the option certificate (TLS: " + said + ")";
  }
}

std::string tls_transport_socket::meaning_for_certificates(int reason, const std::string& said) const {
  switch (reason) {
    case SSL_R_CERTIFICATE_VERIFY_FAILED:
      return std::string("its certificate does not count: ") +
             security::meaning_of(SSL_get_verify_result(session_.get()));
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return "it has no certificate, and the cluster's key alone does not do here (the option tls)";
    case alert_offset + SSL_AD_BAD_CERTIFICATE:
    case alert_offset + SSL_AD_UNSUPPORTED_CERTIFICATE:
    case alert_offset + SSL_AD_CERTIFICATE_REVOKED:
    case alert_offset + SSL_AD_CERTIFICATE_EXPIRED:
    case alert_offset + SSL_AD_CERTIFICATE_UNKNOWN:
    case alert_offset + SSL_AD_UNKNOWN_CA:
      return "it does not believe this node's certificate: " + said;
    default:
      return {};
  }
}

std::string tls_transport_socket::problem() const { return problem_.empty() ? below_->problem() : problem_; }

}  // namespace troupe::net
