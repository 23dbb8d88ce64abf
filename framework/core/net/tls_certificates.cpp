#include "net/tls_certificates.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

namespace troupe::net {

std::string trust_anchor_of(const X509& authority) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  TROUPE_INVARIANT(X509_pubkey_digest(&authority, EVP_sha256(), digest.data(), &size) == 1);
  return {digest.begin(), digest.begin() + size};
}

result<void> present_certificate(SSL_CTX& context, const security::key_pair& key_pair) {
  bool loaded = SSL_CTX_use_certificate(&context, key_pair.leaf.get()) == 1 &&
                SSL_CTX_use_PrivateKey(&context, key_pair.key.get()) == 1;
  for (const auto& issuer : key_pair.intermediates)
    loaded = loaded && SSL_CTX_add1_chain_cert(&context, issuer.get()) == 1;
  if (loaded) return {};
  const auto* const reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return {code::invalid_argument,
          std::string("rejected by OpenSSL: ") + (reason != nullptr ? reason : "unknown reason")};
}

void require_peer_certificate(SSL_CTX& context, const std::vector<security::certificate>& authorities) {
  auto* const store = X509_STORE_new();
  TROUPE_INVARIANT(store != nullptr);
  for (const auto& authority : authorities) X509_STORE_add_cert(store, authority.get());
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);  // a trust anchor need not be self-signed
  SSL_CTX_set_cert_store(&context, store);
  SSL_CTX_set_verify(&context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
}

result<certified_peer> identify_peer(const SSL& session) {
  const auto* const chain = SSL_get0_verified_chain(&session);
  if (chain == nullptr || sk_X509_num(chain) < 1 || SSL_get_verify_result(&session) != X509_V_OK)
    return error{code::unauthenticated, "the peer has no verified certificate"};
  auto identity = security::principal_of(*sk_X509_value(chain, 0));
  if (!identity)
    return error{code::unauthenticated,
                 "the peer's certificate has no valid SPIFFE ID: " + identity.error().message};
  certified_peer peer{std::move(*identity), INT64_MAX,
                      trust_anchor_of(*sk_X509_value(chain, sk_X509_num(chain) - 1))};
  for (int i = 0; i < sk_X509_num(chain); ++i)
    peer.expires = std::min(peer.expires, security::expiry_of(*sk_X509_value(chain, i)));
  return peer;
}

}  // namespace troupe::net
