#include "net/security/signature.hpp"

#include <algorithm>

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/x509.h>

namespace troupe::security {

namespace {

using digest_context = std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)>;

const unsigned char* octets_of(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

}  // namespace

std::string sign(std::string_view message, const key_pair& signer) {
  const digest_context context(EVP_MD_CTX_new(), &EVP_MD_CTX_free);
  auto size = static_cast<std::size_t>(EVP_PKEY_get_size(signer.key.get()));
  std::string signature(size, '\0');
  TROUPE_INVARIANT(EVP_DigestSignInit(context.get(), nullptr, nullptr, nullptr, signer.key.get()) == 1 &&
                   EVP_DigestSign(context.get(), reinterpret_cast<unsigned char*>(signature.data()), &size,
                                  octets_of(message), message.size()) == 1);
  return to_pem(nullptr, {signer.leaf}) + to_pem(nullptr, signer.intermediates) + '\0' +
         signature.substr(0, size);
}

result<principal> signature_verifier::verify(std::string_view message, std::string_view signature,
                                             std::int64_t signed_at) {
  constexpr std::size_t max_chains = 256;
  if (chains_.size() > max_chains) chains_.clear();
  const auto separator = signature.find('\0');
  const std::string pem(separator == std::string_view::npos ? "" : signature.substr(0, separator));
  auto& [chain, valid_from, valid_until] = chains_[pem];
  if (!chain.leaf && !pem.empty()) chain.intermediates = parse_certificates(pem);
  if (chain.intermediates.empty()) return error{code::unauthenticated, "it has no signature"};
  if (signed_at < valid_from || signed_at > valid_until) {
    chain.leaf = chain.intermediates.front();
    chain.roots = roots_;
    if (const auto status = verify_chain(chain, signed_at); !status) return status.error();
    valid_from = std::min(valid_from, signed_at), valid_until = std::max(valid_until, signed_at);
  }
  signature.remove_prefix(separator + 1);
  const digest_context context(EVP_MD_CTX_new(), &EVP_MD_CTX_free);
  const bool matches = EVP_DigestVerifyInit(context.get(), nullptr, nullptr, nullptr,
                                            X509_get0_pubkey(chain.leaf.get())) == 1 &&
                       EVP_DigestVerify(context.get(), octets_of(signature), signature.size(),
                                        octets_of(message), message.size()) == 1;
  ERR_clear_error();
  if (!matches) return error{code::unauthenticated, "its signature does not match"};
  return principal_of(*chain.leaf);
}

}  // namespace troupe::security
