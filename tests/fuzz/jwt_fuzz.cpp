// Fuzzes JWT validation. Each input is used as a key set, as a token, as the payload of a correctly
// signed token, and as an entry of `other_issuers`.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "components/gateway/jwt/test_issuer.hpp"
#include "expect.hpp"
#include "gateway/config/options.hpp"
#include "gateway/jwt/jwt_verifier.hpp"

using namespace troupe;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const test::test_issuer issuer;
  static const auto keys = gateway::key_set::parse(issuer.jwks()).value();
  auto config = test::test_issuer::options();
  config.metadata = {"tenant=org.id"};
  const duration now = std::chrono::seconds(1000);
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const auto signed_input = issuer.sign(input);

  fuzz::expect(!gateway::verify_jwt(input, keys, config, now),
               "a token that the issuer did not sign is rejected");
  if (const auto other_keys = gateway::key_set::parse(input))
    fuzz::expect(!gateway::verify_jwt(signed_input, *other_keys, config, now), "other keys verify no token");
  if (const auto verified = gateway::verify_jwt(signed_input, keys, config, now))
    fuzz::expect(verified->user && verified->user->validate() && verified->expires_in >= duration::zero(),
                 "an accepted token has a valid user and has not expired");
  (void)gateway::claimed_issuer(input);
  config.other_issuers = {std::string(input)};
  if (const auto issuers = gateway::parse_jwt_issuers(config))
    fuzz::expect(!issuers->back().name.empty(), "the users of another issuer are marked with its name");
  return 0;
}
