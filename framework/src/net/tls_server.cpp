#include "net/tls_server.hpp"

#include <algorithm>
#include <array>
#include <cstring>

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include "base/same_cluster.hpp"

namespace troupe::net {

namespace {

std::string fingerprint_of(const X509& certificate) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  TROUPE_INVARIANT(X509_digest(&certificate, EVP_sha256(), digest.data(), &size) == 1);
  return {digest.begin(), digest.begin() + size};
}

int select_protocol(SSL* session, const unsigned char** selected, unsigned char* selected_size,
                    const unsigned char* offered, unsigned offered_size, void*) {
  const auto* const supported = static_cast<const char*>(SSL_get_app_data(session));
  if (supported == nullptr) return SSL_TLSEXT_ERR_NOACK;
  const auto outcome = SSL_select_next_proto(
      const_cast<unsigned char**>(selected), selected_size, reinterpret_cast<const unsigned char*>(supported),
      static_cast<unsigned>(std::strlen(supported)), offered, offered_size);
  return outcome == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

}  // namespace

result<tls_server_config> tls_server_config::read(const security::certificate_files& files,
                                                  std::string cluster) {
  const auto key_pair = security::read_key_pair(files);
  if (!key_pair) return key_pair.error();
  tls_server_config config;
  config.cluster_ = std::move(cluster);
  config.context_.reset(SSL_CTX_new(TLS_server_method()), SSL_CTX_free);
  auto* const context = config.context_.get();
  // The cipher list applies only to TLS 1.2. It allows only forward-secret AEAD suites, as TLS 1.3 does.
  TROUPE_INVARIANT(context != nullptr && SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1 &&
                   SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20") == 1);
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_alpn_select_cb(context, select_protocol, nullptr);
  if (const auto loaded = present_certificate(*context, *key_pair); !loaded)
    return error{loaded.error().code,
                 "cannot use the certificate " + files.certificate + ": " + loaded.error().message};
  if (X509_cmp_current_time(X509_get0_notAfter(SSL_CTX_get0_certificate(context))) <= 0)
    return error{code::invalid_argument, "the certificate " + files.certificate + " has expired; renew it"};
  if (files.authority.empty()) return config;

  const auto authorities = security::read_authorities(files.authority);
  if (!authorities) return authorities.error();
  require_peer_certificate(*context, *authorities);
  for (const auto& authority : *authorities) config.trust_anchors_.insert(fingerprint_of(*authority));
  // Disable session tickets, because a resumed session would skip the verification of the client's chain.
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
  SSL_CTX_set_num_tickets(context, 0);
  return config;
}

security::validity_period tls_server_config::validity() const {
  return security::validity_of(*SSL_CTX_get0_certificate(context_.get()));
}

tls_server_session::tls_server_session(const tls_server_config& config)
    : context_(config.context_), session_(SSL_new(context_.get()), SSL_free), cluster_(config.cluster_) {
  auto* const input = BIO_new(BIO_s_mem());
  auto* const output = BIO_new(BIO_s_mem());
  TROUPE_INVARIANT(session_ != nullptr && input != nullptr && output != nullptr);
  SSL_set_bio(session_.get(), input, output);
  SSL_set_accept_state(session_.get());
}

void tls_server_session::enable_alpn(const char* protocols) {
  TROUPE_INVARIANT(SSL_set_app_data(session_.get(), const_cast<char*>(protocols)) == 1);
}

std::string_view tls_server_session::protocol() const {
  const unsigned char* name = nullptr;
  unsigned size = 0;
  SSL_get0_alpn_selected(session_.get(), &name, &size);
  return {reinterpret_cast<const char*>(name), size};
}

void tls_server_session::receive(std::span<const std::byte> encrypted) {
  const auto size = static_cast<int>(encrypted.size());
  TROUPE_INVARIANT(BIO_write(SSL_get_rbio(session_.get()), encrypted.data(), size) == size);
}

void tls_server_session::collect_output() {
  auto* const output = SSL_get_wbio(session_.get());
  const auto size = BIO_ctrl_pending(output);
  if (size == 0) return;
  output_.resize(output_.size() + size);
  BIO_read(output, &output_[output_.size() - size], static_cast<int>(size));
}

result<bool> tls_server_session::handshake() {
  ERR_clear_error();
  const auto outcome = SSL_get_error(session_.get(), SSL_do_handshake(session_.get()));
  collect_output();
  if (outcome == SSL_ERROR_WANT_READ) return false;
  if (outcome != SSL_ERROR_NONE) return handshake_failure();
  if (SSL_get_verify_mode(session_.get()) == SSL_VERIFY_NONE) return true;
  auto peer = identify_peer(*session_);
  if (!peer) return peer.error();
  if (const auto cluster_check = check_same_cluster(peer->identity, cluster_); !cluster_check)
    return error{code::unauthenticated, cluster_check.error().message};
  peer_ = std::move(*peer);
  return true;
}

std::string tls_server_session::trust_anchor() const {
  const auto* const chain = SSL_get0_verified_chain(session_.get());
  return fingerprint_of(*sk_X509_value(chain, sk_X509_num(chain) - 1));
}

error tls_server_session::handshake_failure() const {
  ERR_clear_error();
  const auto verify_result = SSL_get_verify_result(session_.get());
  if (verify_result == X509_V_OK) return {code::unavailable, "the TLS handshake failed"};
  return {code::unauthenticated, security::describe_verify_error(verify_result)};
}

io_result tls_server_session::read(std::span<std::byte> plaintext) {
  ERR_clear_error();
  std::size_t size = 0;
  const auto outcome =
      SSL_get_error(session_.get(), SSL_read_ex(session_.get(), plaintext.data(), plaintext.size(), &size));
  collect_output();
  if (outcome == SSL_ERROR_NONE) return {io_result::status::ok, size};
  if (outcome == SSL_ERROR_WANT_READ) return {io_result::status::want_read};
  ERR_clear_error();
  return {outcome == SSL_ERROR_ZERO_RETURN ? io_result::status::closed : io_result::status::failed};
}

bool tls_server_session::write(std::span<const std::byte> plaintext) {
  const auto records = plaintext.size() / SSL3_RT_MAX_PLAIN_LENGTH + 1;
  output_.reserve(output_.size() + plaintext.size() + records * SSL3_RT_SEND_MAX_ENCRYPTED_OVERHEAD);
  // Encrypt one TLS record at a time to keep OpenSSL's memory buffer small, because that buffer never
  // shrinks.
  while (!plaintext.empty()) {
    const auto size = std::min<std::size_t>(plaintext.size(), SSL3_RT_MAX_PLAIN_LENGTH);
    if (SSL_write(session_.get(), plaintext.data(), static_cast<int>(size)) <= 0) {
      ERR_clear_error();
      return false;
    }
    collect_output();
    plaintext = plaintext.subspan(size);
  }
  return true;
}

void tls_server_session::close() {
  SSL_shutdown(session_.get());
  ERR_clear_error();
  collect_output();
}

}  // namespace troupe::net
