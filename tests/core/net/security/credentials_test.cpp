// Tests for issuing, parsing and loading certificates.
#include "net/security/credentials.hpp"

#include <ctime>
#include <filesystem>
#include <string>

#include <doctest/doctest.h>

#include "certificate_authority/certificate_authority.hpp"
#include "core/net/security/certificates_fixture.hpp"
#include "net/security/private_file.hpp"

namespace troupe::security {

namespace {

const principal cart{"shop", "node", "cart-1"};
constexpr duration year = std::chrono::hours(24 * 365);
constexpr std::int64_t today = 1'800'000'000;  // Unix time in seconds.

}  // namespace

TEST_CASE("a newly issued certificate can be parsed to get its principal, validity period and root CA") {
  const auto root = create_ca("shop", year, today);
  const auto issued = issue_certificate(root, cart, std::chrono::hours(24), today);
  REQUIRE(issued);
  const auto parsed = parse_credentials(*issued);
  REQUIRE(parsed);
  CHECK(parsed->subject == cart);
  CHECK(parsed->roots.size() == 1);
  CHECK(parsed->intermediates.empty());
  CHECK(parsed->not_before == today - 300);
  CHECK(verify_chain(*parsed, today));
  CHECK(parsed->not_after == today + 24 * 3600);
}

TEST_CASE("a certificate does not outlive its root CA") {
  const auto parsed = parse_credentials(
      issue_certificate(create_ca("shop", std::chrono::hours(1), today), cart, year, today).value());
  REQUIRE(parsed);
  CHECK(parsed->not_after == today + 3600);
  const auto from_expired_root =
      issue_certificate(create_ca("shop", std::chrono::hours(-1), today), cart, year, today);
  CHECK(from_expired_root.error().code == code::failed_precondition);
}

TEST_CASE("a certificate is valid only if it has not expired and a trusted root signed it") {
  const auto old_root = create_ca("shop", year, today);
  const auto new_root = create_ca("shop", year, today);
  auto text = issue_certificate(new_root, cart, year, today).value();
  text.resize(text.rfind("-----BEGIN CERTIFICATE"));
  const auto mixed = parse_credentials(text + extract_roots(old_root));
  REQUIRE(mixed);
  CHECK(verify_chain(*mixed, today)
            .error()
            .message.starts_with("the certificate was issued by a CA that this node does not trust"));
  CHECK(verify_chain(parse_credentials(text + extract_roots(old_root) + extract_roots(new_root)).value(),
                     today));
  CHECK(extract_roots(new_root).find("PRIVATE") == std::string::npos);
  CHECK(verify_chain(parse_credentials(issue_certificate(old_root, cart, -1s, today).value()).value(), today)
            .error()
            .message == "certificate has expired");
}

TEST_CASE("the error for incomplete PEM credentials names the missing part") {
  const auto root = create_ca("shop", year, today);
  const auto issued = issue_certificate(root, cart, year, today).value();
  const auto key_end = issued.find("-----BEGIN CERTIFICATE");
  const auto leaf_end = issued.find("-----BEGIN CERTIFICATE", key_end + 1);
  const auto check_error = [](const std::string& text, const char* expected) {
    const auto parsed = parse_credentials(text);
    REQUIRE_FALSE(parsed);
    CAPTURE(parsed.error().message);
    CHECK(parsed.error().message.find(expected) != std::string::npos);
  };
  check_error("", "no PEM private key");
  check_error(issued.substr(key_end), "no PEM private key");
  check_error(issued.substr(0, key_end), "no certificate matches the private key");
  check_error(issued.substr(0, leaf_end), "no self-signed CA certificate");
  check_error(root, "the cluster's CA certificate");
  CHECK(issue_certificate(issued, cart, year, today).error().code == code::invalid_argument);
}

TEST_CASE("a secret file is private if only its owner can read it, or also its group if root owns it") {
  constexpr std::uint32_t root = 0, pod = 65534;
  CHECK(is_private({pod, pod, 0600}, pod));
  CHECK(is_private({root, pod, 0440}, pod));  // A Kubernetes Secret with fsGroup.
  CHECK(is_private({root, pod, 0640}, root));
  CHECK(is_private({root, root, 0440}, pod));
  CHECK_FALSE(is_private({root, root, 0640}, root));
  CHECK_FALSE(is_private({pod, pod, 0640}, pod));
  for (const std::uint32_t mode : {0660u, 0650u, 0644u, 0602u})
    CHECK_FALSE(is_private({root, pod, mode}, pod));
}

TEST_CASE("credentials are loaded from the three files of a Secret and updates are detected") {
  const auto root = test::test_certificate::root();
  const auto issuer = root.issue({.common_name = "issuer", .validity_seconds = 600, .is_ca = true});
  const auto leaf = issuer.issue({"URI:" + to_string(cart)});
  test::secret_volume secret;
  secret.update(leaf.key_pem, leaf.pem + issuer.pem, root.pem);
  const auto loaded = read_credentials(secret.files()).value();
  CHECK(loaded.subject == cart);
  CHECK(verify_chain(loaded, std::time(nullptr)));
  CHECK(loaded.not_after == expiry_of(*issuer.x509));
  CHECK(version_of(secret.files()) == loaded.version);

  const auto is_trusted = [&] {
    return bool(verify_chain(read_credentials(secret.files()).value(), std::time(nullptr)));
  };
  secret.update(leaf.key_pem, leaf.pem, issuer.pem);  // The CA file may hold an intermediate CA.
  CHECK(version_of(secret.files()) != loaded.version);
  CHECK(is_trusted());
  secret.update(leaf.key_pem, leaf.pem + issuer.pem + root.pem, test::test_certificate::root().pem);
  CHECK_FALSE(is_trusted());  // A root CA in the certificate file is not trusted unless the CA file lists it.
  const auto weak = root.issue({.alt_names = "URI:" + to_string(cart), .rsa_bits = 1024});
  secret.update(weak.key_pem, weak.pem, root.pem);
  CHECK_FALSE(is_trusted());
}

TEST_CASE("a mismatched or exposed key and a world-writable CA file are rejected") {
  namespace fs = std::filesystem;
  const auto root = test::test_certificate::root();
  const auto leaf = root.issue({"URI:" + to_string(cart)});
  test::secret_volume secret;
  const auto files = secret.files();
  const auto fails_with = [&](const std::string& expected) {
    return read_credentials(files).error().message.find(expected) != std::string::npos;
  };
  secret.update(root.issue({}).key_pem, leaf.pem, root.pem);
  CHECK(fails_with("tls.key: no certificate matches the private key"));
  secret.update(leaf.key_pem, leaf.pem + leaf.key_pem, root.pem);
  CHECK(fails_with("tls.crt has mode 0444"));
  secret.update(leaf.key_pem, leaf.pem, root.pem);
  fs::permissions(files.authority, fs::perms::others_write, fs::perm_options::add);
  CHECK(fails_with("ca.crt has mode 0446"));
  fs::permissions(files.key, fs::perms::others_read, fs::perm_options::add);
  CHECK(fails_with("tls.key has mode 0404"));
  CHECK(read_credentials({leaf.key_pem}).error().message.find("PRIVATE") == std::string::npos);
}

}  // namespace troupe::security
