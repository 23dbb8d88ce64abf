#include "gateway/jwt/key_set.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include <cjose/cjose.h>
#include <openssl/err.h>

#include "base/json_writer.hpp"
#include "gateway/jwt/json_member.hpp"

namespace troupe::gateway {

namespace {

/// cjose leaves its failures in the thread's OpenSSL error queue, where they would break the next operation
/// on one of the gateway's TLS connections.
struct openssl_error_scope {
  ~openssl_error_scope() { ::ERR_clear_error(); }
};

bool is_signed_by(std::string_view token, const cjose_jwk_t& public_key) {
  const openssl_error_scope errors;
  const std::unique_ptr<cjose_jws_t, void (*)(cjose_jws_t*)> imported(
      ::cjose_jws_import(token.data(), token.size(), nullptr), ::cjose_jws_release);
  return imported && ::cjose_jws_verify(imported.get(), &public_key, nullptr);
}

/// Returns the algorithms that suit the key's type, its curve and its member "alg" (RFC 8725, section 3.1).
std::vector<std::string> algorithms_of(const nlohmann::json& jwk) {
  const auto type = string_member(jwk, "kty"), curve = string_member(jwk, "crv");
  std::vector<std::string> algorithms;
  if (type == "RSA") algorithms = {"RS256", "RS384", "RS512", "PS256", "PS384", "PS512"};
  if (type == "EC" && curve == "P-256") algorithms.emplace_back("ES256");
  if (type == "EC" && curve == "P-384") algorithms.emplace_back("ES384");
  if (type == "EC" && curve == "P-521") algorithms.emplace_back("ES512");
  if (jwk.contains("alg"))
    std::erase_if(algorithms, [&](const std::string& name) { return name != string_member(jwk, "alg"); });
  return algorithms;
}

/// Imports only the public members of an RSA or EC key. Returns null if the key is malformed or too short.
std::shared_ptr<cjose_jwk_t> import_public_key(const nlohmann::json& jwk) {
  const bool is_rsa = string_member(jwk, "kty") == "RSA";
  json_object members;
  for (const auto* const name : is_rsa ? std::vector{"kty", "n", "e"} : std::vector{"kty", "crv", "x", "y"}) {
    if (string_member(jwk, name).empty()) return nullptr;
    members.add(name, string_member(jwk, name));
  }
  const openssl_error_scope errors;
  const auto text = members.text();
  auto* const imported = ::cjose_jwk_import(text.data(), text.size(), nullptr);
  if (imported == nullptr) return nullptr;
  std::shared_ptr<cjose_jwk_t> public_key(imported, ::cjose_jwk_release);
  if (is_rsa && ::cjose_jwk_get_keysize(imported, nullptr) < key_set::min_rsa_bits) return nullptr;
  return public_key;
}

std::optional<key_set::key> parse_key(const nlohmann::json& jwk) {
  if (jwk.contains("use") && string_member(jwk, "use") != "sig") return std::nullopt;
  if (jwk.contains("key_ops") && !member_contains(jwk, "key_ops", "verify")) return std::nullopt;
  auto algorithms = algorithms_of(jwk);
  if (algorithms.empty()) return std::nullopt;
  const auto public_key = import_public_key(jwk);
  if (!public_key) return std::nullopt;
  return key_set::key{std::string(string_member(jwk, "kid")), std::move(algorithms),
                      [public_key](std::string_view token) { return is_signed_by(token, *public_key); }};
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
                 "it has no usable signing key; use RSA with at least 2048 bits, P-256, P-384 or P-521"};
  return parsed;
}

signature_status key_set::verify(std::string_view token, std::string_view algorithm,
                                 std::string_view key_id) const {
  auto status = signature_status::unknown_key;
  for (const auto& candidate : keys_) {
    if (!key_id.empty() && candidate.id != key_id) continue;
    if (std::ranges::count(candidate.algorithms, algorithm) > 0 && candidate.has_signed(token))
      return signature_status::valid;
    if (!key_id.empty()) status = signature_status::invalid;
  }
  return status;
}

}  // namespace troupe::gateway
