// Tests for JWT validation at a fixed time, and for the options that configure it.
#include "gateway/jwt/jwt_verifier.hpp"

#include <string>

#include <doctest/doctest.h>

#include "components/gateway/jwt/test_issuer.hpp"
#include "gateway/config/options.hpp"

namespace troupe::jwt_verifier_test {

struct verifier_fixture {
  /// Signs valid claims, of which `overrides` replaces some, and verifies the token at the time 1000 s.
  result<gateway::verified_jwt> verify(const std::string& overrides) const {
    const auto token =
        issuer.sign(R"({"iss": "idp", "aud": "api", "sub": "ann", "exp": 1100, )" + overrides + "}");
    return gateway::verify_jwt(token, keys, config, 1000s);
  }
  std::string rejection(const std::string& overrides) const {
    const auto outcome = verify(overrides);
    return !outcome && outcome.error().code == code::unauthenticated ? outcome.error().message : "";
  }

  test::test_issuer issuer;
  gateway::key_set keys = gateway::key_set::parse(issuer.jwks()).value();
  gateway::jwt_issuer config = test::test_issuer::options();
};

TEST_CASE_FIXTURE(verifier_fixture, "a JWT is valid from nbf until exp, widened by the clock skew") {
  CHECK(verify(R"("exp": 971)").value().expires_in == 1s);
  CHECK(rejection(R"("exp": 970)").find("expired") != std::string::npos);
  CHECK(verify(R"("nbf": 1030)"));
  CHECK(rejection(R"("nbf": 1031)").find("not valid yet") != std::string::npos);
  CHECK(verify(R"("exp": 1e300)").value().expires_in > 24h);
}

TEST_CASE_FIXTURE(verifier_fixture,
                  "a JWT with a missing, mistyped or foreign registered claim is rejected") {
  for (const std::string claim :
       {R"("exp": null)", R"("exp": "1100")", R"("exp": -1e300)", R"("nbf": "0")", R"("iss": "idp/")",
        R"("iss": ["idp"])", R"("aud": [])", R"("aud": {"a": "api"})", R"("aud": "api2")", R"("sub": 1)",
        R"("sub": "")", R"("sub": "a\nb")", R"("sub": "a\u0000")"})
    CHECK_MESSAGE(!rejection(claim).empty(), claim);
  CHECK(verify(R"("aud": ["web", "api"])"));
  CHECK(!gateway::verify_jwt(issuer.sign("[]"), keys, config, 1000s));
}

TEST_CASE_FIXTURE(verifier_fixture, "a JWT with an unlisted algorithm or a critical extension is rejected") {
  const std::string claims = R"({"iss": "idp", "aud": "api", "sub": "ann", "exp": 1100})";
  CHECK(gateway::verify_jwt(issuer.sign(claims, "other"), keys, config, 1000s));
  CHECK(!gateway::verify_jwt(issuer.sign(claims, "crit"), keys, config, 1000s));
  config.algorithms = {"RS256"};
  CHECK(!gateway::verify_jwt(issuer.sign(claims), keys, config, 1000s));
}

TEST_CASE_FIXTURE(verifier_fixture, "claims become strings, with dotted names and one entry for each value") {
  config.claims = {"org.*", "scope", "ok"};
  config.metadata = {"tenant=org.id", "mail=email", "absent=none"};
  const auto verified =
      verify(R"("org": {"id": 7, "teams": ["a", "b"]}, "scope": "read  write", "ok": true, "email": "a@x")")
          .value();
  CHECK(verified.user->claims() == end_user::claim_list{{"ok", "true"},
                                                        {"org.id", "7"},
                                                        {"org.teams", "a"},
                                                        {"org.teams", "b"},
                                                        {"scope", "read"},
                                                        {"scope", "write"}});
  CHECK(verified.user->issuer() == "idp");
  CHECK(verified.metadata == end_user::claim_list{{"mail", "a@x"}, {"tenant", "7"}});
}

TEST_CASE_FIXTURE(verifier_fixture, "too many claims are rejected with the option that selects fewer") {
  const auto large = R"("large": ")" + std::string(17'000, 'x') + '"';
  CHECK(rejection(large).find("gateway.jwt.claims") != std::string::npos);
  config.claims = {"roles"};
  CHECK(verify(large));
}

TEST_CASE_FIXTURE(verifier_fixture, "a key set skips the keys that are not meant for verifying signatures") {
  for (const auto& jwk : {issuer.jwk(R"("use": "enc",)"), issuer.jwk(R"("key_ops": ["encrypt"],)"),
                          issuer.jwk(R"("alg": "RS256",)"), std::string(R"({"kty": "oct", "k": "AAAA"})"),
                          std::string(R"({"kty": "RSA", "n": "AQAB", "e": "AQAB"})"), std::string("1")}) {
    CHECK_MESSAGE(!gateway::key_set::parse(R"({"keys": [)" + jwk + "]}"), jwk);
    CHECK(gateway::key_set::parse(R"({"keys": [)" + jwk + "," + issuer.jwk() + "]}"));
  }
  for (const auto* const text : {"", "[]", "<html>", R"({"keys": {}})"})
    CHECK(!gateway::key_set::parse(text));
}

TEST_CASE_FIXTURE(verifier_fixture, "JWT options that would be unsafe are rejected") {
  const auto accepts_location = [&](const char* location) {
    config.jwks = location;
    return static_cast<bool>(gateway::parse_jwt_issuers(config));
  };
  for (const auto* const location : {"", "http://idp.example/k", "http://localhost.example/k", "ftp://idp/k",
                                     "http://127.0.0.1@idp.example/k", "http://localhost:1@idp.example/k"})
    CHECK_MESSAGE(!accepts_location(location), location);
  for (const auto* const location : {"https://idp.example/k", "http://localhost/k", "http://localhost:81/k",
                                     "http://[::1]:81/k", "/k.json"})
    CHECK_MESSAGE(accepts_location(location), location);
  const auto is_valid_after = [&](void (*change)(jwt_options&)) {
    auto changed = config;
    change(changed);
    return static_cast<bool>(gateway::parse_jwt_issuers(changed));
  };
  CHECK(!is_valid_after([](auto& changed) { changed.issuer.clear(); }));
  CHECK(!is_valid_after([](auto& changed) { changed.audiences.clear(); }));
  CHECK(!is_valid_after([](auto& changed) { changed.algorithms = {"HS256"}; }));
  CHECK(!is_valid_after([](auto& changed) { changed.algorithms = {"none"}; }));
  CHECK(!is_valid_after([](auto& changed) { changed.metadata = {"tenant"}; }));
}

TEST_CASE_FIXTURE(verifier_fixture, "a mistake in an entry of other_issuers is named") {
  const std::string valid = "b: issuer=b jwks=k audiences=x";
  for (const auto& [entry, problem] :
       end_user::claim_list{{"issuer=b jwks=k audiences=x", "malformed"},
                            {"b: issuer=b jwks=k", "audiences of 'b'"},
                            {"b: issuer=b audiences=x", "jwks of 'b'"},
                            {"b: issuer=b jwks=http://b.example/k audiences=x", "unsupported URL"},
                            {"b: issuer=idp jwks=k audiences=x", "ambiguous"},
                            {"a: issuer=b jwks=k audiences=x", "ambiguous"},
                            {valid + " issuer=c", "repeated"},
                            {valid + " audience=y", "unknown"},
                            {valid + " cookie=c", "unknown"},
                            {valid + " metadata=tenant=org", "gateway.jwt.metadata"}}) {
    config.other_issuers = {"a: issuer=a jwks=k audiences=x", entry};
    const auto parsed = gateway::parse_jwt_issuers(config);
    const auto message = parsed ? entry + " is accepted" : parsed.error().message;
    CHECK_MESSAGE(message.find(problem) != std::string::npos, message);
  }
}

}  // namespace troupe::jwt_verifier_test
