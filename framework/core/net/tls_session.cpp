#include "net/tls_session.hpp"

#include <algorithm>
#include <string>

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

namespace troupe::net {

std::shared_ptr<SSL_CTX> make_tls_context(side role) {
  std::shared_ptr<SSL_CTX> context(
      SSL_CTX_new(role == side::dialing ? TLS_client_method() : TLS_server_method()), SSL_CTX_free);
  // The cipher list applies only to TLS 1.2.
  TROUPE_INVARIANT(context != nullptr && SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION) == 1 &&
                   SSL_CTX_set_cipher_list(context.get(), "ECDHE+AESGCM:ECDHE+CHACHA20") == 1);
  SSL_CTX_set_options(context.get(), SSL_OP_NO_RENEGOTIATION);
  return context;
}

tls_session::tls_session(std::shared_ptr<SSL_CTX> context, side role)
    : context_(std::move(context)), session_(SSL_new(context_.get()), SSL_free) {
  auto* const input = BIO_new(BIO_s_mem());
  auto* const output = BIO_new(BIO_s_mem());
  TROUPE_INVARIANT(session_ != nullptr && input != nullptr && output != nullptr);
  SSL_set_bio(session_.get(), input, output);
  role == side::dialing ? SSL_set_connect_state(session_.get()) : SSL_set_accept_state(session_.get());
}

void tls_session::receive(std::span<const std::byte> encrypted) {
  const auto size = static_cast<int>(encrypted.size());
  TROUPE_INVARIANT(BIO_write(SSL_get_rbio(session_.get()), encrypted.data(), size) == size);
}

void tls_session::collect_output() {
  auto* const output = SSL_get_wbio(session_.get());
  const auto size = BIO_ctrl_pending(output);
  if (size == 0) return;
  output_.resize(output_.size() + size);
  BIO_read(output, &output_[output_.size() - size], static_cast<int>(size));
}

result<bool> tls_session::continue_handshake() {
  ERR_clear_error();
  const auto outcome = SSL_get_error(session_.get(), SSL_do_handshake(session_.get()));
  collect_output();
  if (outcome == SSL_ERROR_NONE || outcome == SSL_ERROR_WANT_READ) return outcome == SSL_ERROR_NONE;
  const auto* const reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  if (const auto verify_result = SSL_get_verify_result(session_.get()); verify_result != X509_V_OK)
    return error{code::unauthenticated, security::describe_verify_error(verify_result)};
  return error{code::unavailable,
               std::string("the TLS handshake failed: ") + (reason != nullptr ? reason : "unknown reason")};
}

io_result tls_session::read(std::span<std::byte> plaintext) {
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

bool tls_session::write(std::span<const std::byte> plaintext) {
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

void tls_session::close() {
  SSL_shutdown(session_.get());
  ERR_clear_error();
  collect_output();
}

}  // namespace troupe::net
