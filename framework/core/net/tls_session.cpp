#include "net/tls_session.hpp"

#include <algorithm>
#include <cstring>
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

const BIO_METHOD& make_bio_method(int (*read)(BIO*, char*, int), int (*write)(BIO*, const char*, int)) {
  auto* const method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "troupe");
  TROUPE_INVARIANT(method != nullptr);
  BIO_meth_set_read(method, read);
  BIO_meth_set_write(method, write);
  // OpenSSL requires a flush to succeed, although there is nothing to flush. Other commands fail.
  BIO_meth_set_ctrl(method, [](BIO*, int command, long, void*) { return long{command == BIO_CTRL_FLUSH}; });
  return *method;
}

ssl_ptr make_ssl(SSL_CTX& context, side role, const BIO_METHOD& method, void* bio_data) {
  ssl_ptr session(SSL_new(&context), SSL_free);
  auto* const bio = BIO_new(&method);
  TROUPE_INVARIANT(session != nullptr && bio != nullptr);
  BIO_set_data(bio, bio_data);
  BIO_set_init(bio, 1);
  SSL_set_bio(session.get(), bio, bio);
  role == side::dialing ? SSL_set_connect_state(session.get()) : SSL_set_accept_state(session.get());
  return session;
}

tls_session::tls_session(std::shared_ptr<SSL_CTX> context, side role)
    : context_(std::move(context)), session_(make_ssl(*context_, role, buffer_method(), buffers_.get())) {}

const BIO_METHOD& tls_session::buffer_method() {
  const auto read_input = [](BIO* bio, char* data, int capacity) {
    auto& [input, output, consumed] = *static_cast<buffers*>(BIO_get_data(bio));
    BIO_clear_retry_flags(bio);
    if (input.empty()) return BIO_set_retry_read(bio), -1;
    const auto size = std::min(input.size() - consumed, static_cast<std::size_t>(capacity));
    std::memcpy(data, &input[consumed], size);
    consumed += size;
    if (consumed == input.size()) {
      std::vector<std::byte>().swap(input);
      consumed = 0;
    }
    return static_cast<int>(size);
  };
  const auto write_output = [](BIO* bio, const char* data, int size) {
    auto& output = static_cast<buffers*>(BIO_get_data(bio))->output;
    const auto* const bytes = reinterpret_cast<const std::byte*>(data);
    output.insert(output.end(), bytes, bytes + size);
    return size;
  };
  static const auto& method = make_bio_method(read_input, write_output);
  return method;
}

void tls_session::receive(std::span<const std::byte> encrypted) {
  buffers_->input.insert(buffers_->input.end(), encrypted.begin(), encrypted.end());
}

bool tls_session::has_partial_record() const {
  // "RB" means that OpenSSL has read a record's header, and waits for its body.
  return SSL_has_pending(session_.get()) == 1 || std::strcmp(SSL_rstate_string(session_.get()), "RB") == 0;
}

result<bool> tls_session::continue_handshake() {
  ERR_clear_error();
  const auto outcome = SSL_get_error(session_.get(), SSL_do_handshake(session_.get()));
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
  if (outcome == SSL_ERROR_NONE) return {io_result::status::ok, size};
  if (outcome == SSL_ERROR_WANT_READ) return {io_result::status::want_read};
  ERR_clear_error();
  return {outcome == SSL_ERROR_ZERO_RETURN ? io_result::status::closed : io_result::status::failed};
}

bool tls_session::write(std::span<const std::byte> plaintext) {
  const auto records = plaintext.size() / SSL3_RT_MAX_PLAIN_LENGTH + 1;
  auto& output = buffers_->output;
  output.reserve(output.size() + plaintext.size() + records * SSL3_RT_SEND_MAX_ENCRYPTED_OVERHEAD);
  std::size_t size = 0;
  if (plaintext.empty() || SSL_write_ex(session_.get(), plaintext.data(), plaintext.size(), &size) == 1)
    return true;
  ERR_clear_error();
  return false;
}

void tls_session::close() {
  SSL_shutdown(session_.get());
  ERR_clear_error();
}

}  // namespace troupe::net
