#include "net/tls.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>
#include <utility>

#include <openssl/bio.h>
#include <openssl/ssl.h>

#include "net/connector.hpp"
#include "net/tls_certificates.hpp"
#include "net/tls_transport_socket.hpp"

namespace troupe::net {

namespace {

constexpr std::string_view derivation_label = "troupe link, 1";
constexpr std::array<std::byte, 32> no_salt{};  // as RFC 5869, 2.2, has it
/// Of peers that did not take a key; beyond it they are forgotten, and asked with the first one again. And of
/// those that speak no TLS.
constexpr std::size_t refused_max = 1024;

}  // namespace

void tls::deleter::operator()(ssl_ctx_st* what) const { SSL_CTX_free(what); }
void tls::deleter::operator()(bio_method_st* what) const { BIO_meth_free(what); }

tls::tls(const security::keyring& keys, std::optional<security::credentials> own, tls_mode of_peers)
    : own_(std::move(own)),
      of_peers_(of_peers),
      context_(make_context()),
      pipe_(BIO_meth_new(BIO_TYPE_SOURCE_SINK, "link")),
      on_(!keys.empty() || own_) {
  TROUPE_INVARIANT(pipe_ != nullptr);
  BIO_meth_set_write(pipe_.get(), tls_transport_socket::put);
  BIO_meth_set_read(pipe_.get(), tls_transport_socket::take);
  // Flushing, for one, is always done.
  BIO_meth_set_ctrl(pipe_.get(),
                    [](BIO*, int what, long, void*) { return what == BIO_CTRL_FLUSH ? 1L : 0L; });
  use(keys);
}

std::unique_ptr<SSL_CTX, tls::deleter> tls::make_context() const {
  std::unique_ptr<SSL_CTX, deleter> made(SSL_CTX_new(TLS_method()));
  auto* const context = made.get();
  // OpenSSL without these, or without memory, is of no use to anybody.
  TROUPE_INVARIANT(context != nullptr);
  TROUPE_INVARIANT(SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1 &&
                   SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256") == 1 &&
                   SSL_CTX_set1_groups_list(context, "X25519") == 1 &&
                   SSL_CTX_set_num_tickets(context, 0) == 1);
  // A peer that goes without a word is a closed link, as always: frames tell how long they are.
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_session_id_context(context, &session_context, 1);
  SSL_CTX_set_read_ahead(context, 1);
  SSL_CTX_set_default_read_buffer_len(context, 64 << 10);
  SSL_CTX_set_psk_use_session_callback(context, tls_transport_socket::offer_secret);
  SSL_CTX_set_psk_find_session_callback(context, tls_transport_socket::find_secret);
  if (own_) {
    TROUPE_INVARIANT(present_certificate(*context, *own_));  // security::check has accepted it
    require_peer_certificate(*context, own_->roots);
  }
  return made;
}

tls::~tls() = default;

void tls::use(const security::keyring& keys) {
  secrets_.clear();
  next_.clear();
  for (const auto& one : keys.entries())
    if (one.secret)
      secrets_.push_back({to_string(one.id),
                          one.standing == security::key_state::held ? proof::key : proof::retired_key,
                          deriving_.derive(*one.secret, no_salt, derivation_label)});
}

void tls::use(security::credentials own) {
  own_ = std::move(own);
  context_ = make_context();
}

std::unique_ptr<transport_socket> tls::connect(int fd, side which, const endpoint& peer) {
  auto plain = connector::make_tcp_connection(fd, which, peer);
  if (which == side::dialling && (!on_ || plainly_.erase(peer) > 0)) return plain;
  return std::make_unique<tls_transport_socket>(*this, std::move(plain), which, peer);
}

const tls::secret* tls::secret_for(const endpoint& peer) const {
  if (secrets_.empty() || !takes_keys()) return nullptr;
  const auto next = next_.find(peer);
  return &secrets_[next == next_.end() ? 0 : next->second];
}

const tls::secret* tls::find(std::string_view name) const {
  if (!takes_keys()) return nullptr;
  for (const auto& one : secrets_)
    if (one.name == name) return &one;
  return nullptr;
}

bool tls::try_next(const endpoint& peer, const secret& offered) {
  const auto at = std::find_if(secrets_.begin(), secrets_.end(),
                               [&](const auto& one) { return one.name == offered.name; });
  if (at == secrets_.end()) return true;  // the ring has changed meanwhile
  const auto next = static_cast<std::size_t>(at - secrets_.begin()) + 1;
  if (next_.size() >= refused_max) next_.clear();
  next_[peer] = next % secrets_.size();
  return next < secrets_.size();
}

bool tls::try_plainly(const endpoint& peer) {
  if (of_peers_ != tls_mode::permissive || plainly_.size() >= refused_max) return false;
  return plainly_.insert(peer).second;
}

}  // namespace troupe::net
