#include "gateway/jwt/key_set.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include <kj/common.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>
#include <openssl/sha.h>

#include "gateway/http/base64.hpp"
#include "gateway/jwt/json_member.hpp"

namespace troupe::gateway {

namespace {

template <class Object>
std::unique_ptr<Object, void (*)(Object*)> own_openssl(Object* object, void (*release)(Object*)) {
  return {object, release};
}

const unsigned char* octets_of(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

BIGNUM* new_big_number(std::string_view bytes) {
  return ::BN_bin2bn(octets_of(bytes), static_cast<int>(bytes.size()), nullptr);
}

/// Converts the two numbers of an ECDSA signature (RFC 7518, section 3.4) to DER, which OpenSSL expects.
std::string ecdsa_to_der(std::string_view signature) {
  const auto numbers = own_openssl(::ECDSA_SIG_new(), ::ECDSA_SIG_free);
  const auto half = signature.size() / 2;
  TROUPE_INVARIANT(numbers && ::ECDSA_SIG_set0(numbers.get(), new_big_number(signature.substr(0, half)),
                                               new_big_number(signature.substr(half))) == 1);
  std::string der(static_cast<std::size_t>(::i2d_ECDSA_SIG(numbers.get(), nullptr)), '\0');
  auto* output = reinterpret_cast<unsigned char*>(der.data());
  ::i2d_ECDSA_SIG(numbers.get(), &output);
  return der;
}

/// REQUIRES: `algorithm` suits `public_key`.
bool is_signed_by(std::string_view token, std::string_view algorithm, EVP_PKEY* public_key) {
  KJ_DEFER(::ERR_clear_error());  // A queued error would break the next operation on a TLS connection.
  const auto content = token.substr(0, token.rfind('.'));
  auto signature = decode_base64(std::string(token.substr(token.rfind('.') + 1))).value_or("");
  if (algorithm.starts_with("ES")) {
    if (std::ssize(signature) != (::EVP_PKEY_get_bits(public_key) + 7) / 8 * 2) return false;
    signature = ecdsa_to_der(signature);
  }
  const auto digest = "SHA" + std::string(algorithm.substr(2));
  const auto context = own_openssl(::EVP_MD_CTX_new(), ::EVP_MD_CTX_free);
  EVP_PKEY_CTX* settings = nullptr;
  if (!context ||
      ::EVP_DigestVerifyInit_ex(context.get(), &settings, algorithm == "EdDSA" ? nullptr : digest.c_str(),
                                nullptr, nullptr, public_key, nullptr) != 1)
    return false;
  if (algorithm.starts_with("PS") &&
      (::EVP_PKEY_CTX_set_rsa_padding(settings, RSA_PKCS1_PSS_PADDING) <= 0 ||
       ::EVP_PKEY_CTX_set_rsa_pss_saltlen(settings, RSA_PSS_SALTLEN_DIGEST) <= 0))
    return false;
  return ::EVP_DigestVerify(context.get(), octets_of(signature), signature.size(), octets_of(content),
                            content.size()) == 1;
}

/// Returns the algorithms that suit the key's type, its curve and its member "alg" (RFC 8725, section 3.1).
std::vector<std::string> algorithms_of(const nlohmann::json& jwk) {
  const auto type = string_member(jwk, "kty"), curve = string_member(jwk, "crv");
  std::vector<std::string> algorithms;
  if (type == "RSA") algorithms = {"RS256", "RS384", "RS512", "PS256", "PS384", "PS512"};
  if (type == "EC" && curve == "P-256") algorithms.emplace_back("ES256");
  if (type == "EC" && curve == "P-384") algorithms.emplace_back("ES384");
  if (type == "EC" && curve == "P-521") algorithms.emplace_back("ES512");
  if (type == "OKP" && (curve == "Ed25519" || curve == "Ed448")) algorithms.emplace_back("EdDSA");
  if (jwk.contains("alg"))
    std::erase_if(algorithms, [&](const std::string& name) { return name != string_member(jwk, "alg"); });
  return algorithms;
}

std::string binary_member(const nlohmann::json& jwk, const char* name) {
  return decode_base64(std::string(string_member(jwk, name))).value_or("");
}

/// Returns null if the key is malformed or weak. REQUIRES: an algorithm suits the key.
std::shared_ptr<EVP_PKEY> import_public_key(const nlohmann::json& jwk) {
  KJ_DEFER(::ERR_clear_error());
  const std::string type(string_member(jwk, "kty")), curve(string_member(jwk, "crv"));
  const auto modulus = own_openssl(new_big_number(binary_member(jwk, "n")), ::BN_free);
  const auto exponent = own_openssl(new_big_number(binary_member(jwk, "e")), ::BN_free);
  auto point = binary_member(jwk, "x");
  if (type == "EC") point = "\x04" + point + binary_member(jwk, "y");  // the uncompressed form
  const auto builder = own_openssl(::OSSL_PARAM_BLD_new(), ::OSSL_PARAM_BLD_free);
  if (type == "RSA") {
    if (std::cmp_less(::BN_num_bits(modulus.get()), key_set::min_rsa_bits) ||
        ::BN_num_bits(exponent.get()) < 2)
      return nullptr;
    ::OSSL_PARAM_BLD_push_BN(builder.get(), "n", modulus.get());
    ::OSSL_PARAM_BLD_push_BN(builder.get(), "e", exponent.get());
  } else {
    ::OSSL_PARAM_BLD_push_utf8_string(builder.get(), "group", curve.c_str(), curve.size());
    ::OSSL_PARAM_BLD_push_octet_string(builder.get(), "pub", point.data(), point.size());
  }
  const auto members = own_openssl(::OSSL_PARAM_BLD_to_param(builder.get()), ::OSSL_PARAM_free);
  const auto context =
      own_openssl(::EVP_PKEY_CTX_new_from_name(nullptr, (type == "OKP" ? curve : type).c_str(), nullptr),
                  ::EVP_PKEY_CTX_free);
  EVP_PKEY* imported = nullptr;
  if (::EVP_PKEY_fromdata_init(context.get()) != 1 ||
      ::EVP_PKEY_fromdata(context.get(), &imported, EVP_PKEY_PUBLIC_KEY, members.get()) != 1)
    return nullptr;
  return {imported, ::EVP_PKEY_free};
}

std::optional<key_set::key> parse_key(const nlohmann::json& jwk) {
  if (jwk.contains("use") && string_member(jwk, "use") != "sig") return std::nullopt;
  if (jwk.contains("key_ops") && !member_contains(jwk, "key_ops", "verify")) return std::nullopt;
  auto algorithms = algorithms_of(jwk);
  if (algorithms.empty()) return std::nullopt;
  const auto public_key = import_public_key(jwk);
  if (!public_key) return std::nullopt;
  const auto material = binary_member(jwk, "n") + binary_member(jwk, "x");
  std::string fingerprint(SHA256_DIGEST_LENGTH, '\0');
  ::SHA256(octets_of(material), material.size(), reinterpret_cast<unsigned char*>(fingerprint.data()));
  return key_set::key{std::string(string_member(jwk, "kid")), std::move(algorithms), public_key,
                      std::move(fingerprint)};
}

}  // namespace

result<key_set> key_set::parse(std::string_view text) {
  const auto document = nlohmann::json::parse(text, nullptr, false);
  const auto listed = document.find("keys");
  if (listed == document.end() || !listed->is_array())
    return error{code::invalid_argument,
                 R"(it is not a JSON Web Key Set, which has the form {"keys": [...]})"};
  key_set parsed;
  for (const auto& jwk : *listed) {
    if (auto usable = parse_key(jwk)) parsed.keys_.push_back(*std::move(usable));
    if (parsed.keys_.size() > max_keys)
      return error{code::invalid_argument, "it has more than " + std::to_string(max_keys) + " keys"};
  }
  if (parsed.empty())
    return error{code::invalid_argument,
                 "it has no usable signing key; use RSA with at least 2048 bits, P-256, P-384, P-521, "
                 "Ed25519 or Ed448"};
  return parsed;
}

std::set<std::string> key_set::fingerprints() const {
  std::set<std::string> all;
  for (const auto& listed : keys_) all.insert(listed.fingerprint);
  return all;
}

result<std::string> key_set::verify(std::string_view token, std::string_view algorithm,
                                    std::string_view key_id) const {
  bool is_key_known = false;
  for (const auto& candidate : keys_) {
    if (!key_id.empty() && candidate.id != key_id) continue;
    if (std::ranges::count(candidate.algorithms, algorithm) > 0 &&
        is_signed_by(token, algorithm, candidate.public_key.get()))
      return candidate.fingerprint;
    is_key_known = !key_id.empty();
  }
  if (is_key_known) return error{code::unauthenticated, "invalid JWT: its signature is wrong"};
  return error{code::not_found, "invalid JWT: it is not signed with a key from its issuer's JWKS"};
}

}  // namespace troupe::gateway
