// Signs JWTs with a new P-256 key. For tokens from an independent library, see pyjwt_client.py.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <cjose/cjose.h>

#include <troupe/options/gateway.hpp>

namespace troupe::test {

class test_issuer {
 public:
  /// Returns the public key as a JWK with the id "k1". `members` is extra JSON, such as `"use": "enc",`.
  std::string jwk(const std::string& members = "") const {
    const std::unique_ptr<char, cjose_dealloc_fn_t> text(::cjose_jwk_to_json(key_.get(), false, nullptr),
                                                         ::cjose_get_dealloc());
    return R"({"kid": "k1",)" + members + (text.get() + 1);
  }
  std::string jwks() const { return R"({"keys": [)" + jwk() + "]}"; }

  /// Signs `payload`. If `extra_header` is set, the header has a member with that name.
  std::string sign(std::string_view payload, const char* extra_header = nullptr) const {
    const std::unique_ptr<cjose_header_t, void (*)(cjose_header_t*)> header(::cjose_header_new(nullptr),
                                                                            ::cjose_header_release);
    ::cjose_header_set(header.get(), "alg", "ES256", nullptr);
    ::cjose_header_set(header.get(), "kid", "k1", nullptr);
    if (extra_header != nullptr) ::cjose_header_set(header.get(), extra_header, "x", nullptr);
    const std::unique_ptr<cjose_jws_t, void (*)(cjose_jws_t*)> signed_token(
        ::cjose_jws_sign(key_.get(), header.get(), reinterpret_cast<const std::uint8_t*>(payload.data()),
                         payload.size(), nullptr),
        ::cjose_jws_release);
    const char* text = "";
    if (signed_token) ::cjose_jws_export(signed_token.get(), &text, nullptr);
    return text;
  }

  /// Returns options that accept the issuer "idp" and the audience "api".
  static jwt_options options() { return {.jwks = "keys.json", .issuer = "idp", .audiences = {"api"}}; }

 private:
  std::shared_ptr<cjose_jwk_t> key_{::cjose_jwk_create_EC_random(CJOSE_JWK_EC_P_256, nullptr),
                                    ::cjose_jwk_release};
};

}  // namespace troupe::test
