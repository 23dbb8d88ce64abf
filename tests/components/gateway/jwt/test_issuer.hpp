// Signs JWTs with a new Ed25519 key. For tokens from an independent library, see pyjwt_client.py.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>

#include <openssl/evp.h>

#include "gateway/config/options.hpp"
#include "gateway/http/base64.hpp"

namespace troupe::test {

class test_issuer {
 public:
  /// Returns the public key as a JWK with the id "k1". `members` is extra JSON, such as `"use": "enc",`.
  std::string jwk(const std::string& members = "") const {
    std::string point(32, '\0');
    auto size = point.size();
    ::EVP_PKEY_get_raw_public_key(key_.get(), octets(point), &size);
    return R"({"kid": "k1",)" + members + R"("kty": "OKP", "crv": "Ed25519", "x": ")" + encode(point) + "\"}";
  }
  std::string jwks() const { return R"({"keys": [)" + jwk() + "]}"; }

  /// Signs `payload`. The header has a further member with the name `extra_header`.
  std::string sign(std::string_view payload, const std::string& extra_header = "typ") const {
    auto content =
        encode(R"({"alg": "EdDSA", "kid": "k1", ")" + extra_header + R"(": "JWT"})") + "." + encode(payload);
    const std::shared_ptr<EVP_MD_CTX> context(::EVP_MD_CTX_new(), ::EVP_MD_CTX_free);
    std::string signature(64, '\0');
    auto size = signature.size();
    ::EVP_DigestSignInit(context.get(), nullptr, nullptr, nullptr, key_.get());
    ::EVP_DigestSign(context.get(), octets(signature), &size, octets(content), content.size());
    return content + "." + encode(signature);
  }

  /// Returns options that accept the issuer "idp" and the audience "api".
  static gateway::jwt_issuer options() {
    return {{.jwks = "keys.json", .issuer = "idp", .audiences = {"api"}}};
  }

 private:
  static unsigned char* octets(std::string& bytes) { return reinterpret_cast<unsigned char*>(bytes.data()); }
  static std::string encode(std::string_view bytes) {
    auto text = gateway::encode_unpadded_base64(bytes);
    std::ranges::replace(text, '+', '-');
    std::ranges::replace(text, '/', '_');
    return text;
  }

  std::shared_ptr<EVP_PKEY> key_{::EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"), ::EVP_PKEY_free};
};

}  // namespace troupe::test
