#include "http/tls_server.hpp"

#include <cstring>

#include <openssl/ssl.h>

#include "base/same_cluster.hpp"

namespace troupe::http {

namespace {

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
  config.context_ = net::make_tls_context(net::side::accepting);
  auto* const context = config.context_.get();
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_alpn_select_cb(context, select_protocol, nullptr);
  if (const auto loaded = net::present_certificate(*context, *key_pair); !loaded)
    return error{loaded.error().code,
                 "cannot use the certificate " + files.certificate + ": " + loaded.error().message};
  if (X509_cmp_current_time(X509_get0_notAfter(SSL_CTX_get0_certificate(context))) <= 0)
    return error{code::invalid_argument, "the certificate " + files.certificate + " has expired; renew it"};
  if (files.authority.empty()) return config;

  const auto authorities = security::read_authorities(files.authority);
  if (!authorities) return authorities.error();
  net::require_peer_certificate(*context, *authorities);
  for (const auto& authority : *authorities) config.trust_anchors_.insert(net::trust_anchor_of(*authority));
  // Disable session tickets, because a resumed session would skip the verification of the client's chain.
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
  SSL_CTX_set_num_tickets(context, 0);
  return config;
}

security::validity_period tls_server_config::validity() const {
  return security::validity_of(*SSL_CTX_get0_certificate(context_.get()));
}

tls_server_session::tls_server_session(const tls_server_config& config)
    : tls_session(config.context_, net::side::accepting), cluster_(config.cluster_) {}

void tls_server_session::enable_alpn(const char* protocols) {
  TROUPE_INVARIANT(SSL_set_app_data(native(), const_cast<char*>(protocols)) == 1);
}

std::string_view tls_server_session::protocol() const {
  const unsigned char* name = nullptr;
  unsigned size = 0;
  SSL_get0_alpn_selected(native(), &name, &size);
  return {reinterpret_cast<const char*>(name), size};
}

result<bool> tls_server_session::handshake() {
  if (auto is_complete = continue_handshake(); !is_complete || !*is_complete) return is_complete;
  if (SSL_get_verify_mode(native()) == SSL_VERIFY_NONE) return true;
  auto peer = net::identify_peer(*native());
  if (!peer) return peer.error();
  if (const auto cluster_check = check_same_cluster(peer->identity, cluster_); !cluster_check)
    return error{code::unauthenticated, cluster_check.error().message};
  peer_ = std::move(*peer);
  return true;
}

}  // namespace troupe::http
