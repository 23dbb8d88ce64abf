#include "http/tls_client.hpp"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

namespace troupe::http {

result<tls_client_config> tls_client_config::read(const std::string& authority_path,
                                                  const security::certificate_files& own) {
  tls_client_config config;
  config.context_ = net::make_tls_context(net::side::dialing);
  if (!own.certificate.empty()) {
    const auto pair = security::read_key_pair(own);
    if (!pair) return pair.error();
    if (const auto presented = net::present_certificate(*config.context_, *pair); !presented)
      return presented.error();
  }
  if (authority_path.empty()) {
    TROUPE_INVARIANT(SSL_CTX_set_default_verify_paths(config.context_.get()) == 1);
    SSL_CTX_set_verify(config.context_.get(), SSL_VERIFY_PEER, nullptr);
    return config;
  }
  const auto authorities = security::read_authorities(authority_path);
  if (!authorities) return authorities.error();
  net::require_peer_certificate(*config.context_, *authorities);
  return config;
}

tls_client_session::tls_client_session(const tls_client_config& config, const std::string& host)
    : tls_session(config.context_, net::side::dialing) {
  auto* const checks = SSL_get0_param(native());
  if (X509_VERIFY_PARAM_set1_ip_asc(checks, host.c_str()) == 1) return;
  X509_VERIFY_PARAM_set_hostflags(checks, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
  TROUPE_INVARIANT(!host.empty() && X509_VERIFY_PARAM_set1_host(checks, host.data(), host.size()) == 1);
  // Server name indication (RFC 6066). OpenSSL's macro for it uses a C-style cast.
  SSL_ctrl(native(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name,
           const_cast<char*>(host.c_str()));
}

void tls_client_session::offer_http2() {
  constexpr unsigned char protocols[] = {2, 'h', '2'};
  TROUPE_INVARIANT(SSL_set_alpn_protos(native(), protocols, sizeof protocols) == 0);
}

}  // namespace troupe::http
