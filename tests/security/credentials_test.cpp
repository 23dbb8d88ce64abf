// What a certificate authority gives out, and how it is read.
#include "security/credentials.hpp"

#include <ctime>
#include <filesystem>
#include <string>

#include <doctest/doctest.h>

#include "security/certificate_authority.hpp"
#include "security/certificates_fixture.hpp"
#include "security/private_file.hpp"

namespace troupe::security {

namespace {

const principal cart{"shop", "node", "cart-1"};
constexpr duration year = std::chrono::hours(24 * 365);
constexpr std::int64_t today = 1'800'000'000;  // seconds since 1970

}  // namespace

TEST_CASE("what an authority gives out says who it is for, until when, and who vouches for it") {
  const auto root = make_authority("shop", year, today);
  const auto issued = issue(root, cart, std::chrono::hours(24), today);
  REQUIRE(issued);
  const auto read = parse_credentials(*issued);
  REQUIRE(read);
  CHECK(read->who == cart);
  CHECK(read->roots.size() == 1);
  CHECK(read->between.empty());
  CHECK(read->begins == today - 300);
  CHECK(check(*read, today));
  CHECK(read->ends == today + 24 * 3600);
}

TEST_CASE("nothing outlasts its root") {
  const auto read = parse_credentials(
      issue(make_authority("shop", std::chrono::hours(1), today), cart, year, today).value());
  REQUIRE(read);
  CHECK(read->ends == today + 3600);
  const auto ended = issue(make_authority("shop", std::chrono::hours(-1), today), cart, year, today);
  CHECK(ended.error().code == code::failed_precondition);
}

TEST_CASE("a certificate counts while a root that is believed vouches for it") {
  const auto old = make_authority("shop", year, today);
  const auto fresh = make_authority("shop", year, today);
  auto text = issue(fresh, cart, year, today).value();
  text.resize(text.rfind("-----BEGIN CERTIFICATE"));
  const auto mixed = parse_credentials(text + roots_in(old));
  REQUIRE(mixed);
  CHECK(check(*mixed, today).error().message.starts_with("it is of another authority"));
  CHECK(check(parse_credentials(text + roots_in(old) + roots_in(fresh)).value(), today));
  CHECK(roots_in(fresh).find("PRIVATE") == std::string::npos);
  CHECK(check(parse_credentials(issue(old, cart, -1s, today).value()).value(), today).error().message ==
        "certificate has expired");
}

TEST_CASE("what is missing in a text is said") {
  const auto root = make_authority("shop", year, today);
  const auto issued = issue(root, cart, year, today).value();
  const auto key_ends = issued.find("-----BEGIN CERTIFICATE");
  const auto own_ends = issued.find("-----BEGIN CERTIFICATE", key_ends + 1);
  const auto says = [](const std::string& text, const char* part) {
    const auto read = parse_credentials(text);
    REQUIRE_FALSE(read);
    CAPTURE(read.error().message);
    CHECK(read.error().message.find(part) != std::string::npos);
  };
  says("", "no private key");
  says(issued.substr(key_ends), "no private key");
  says(issued.substr(0, key_ends), "no certificate of its private key");
  says(issued.substr(0, own_ends), "no self-signed certificate");
  says(root, "the cluster's root");
  CHECK(issue(issued, cart, year, today).error().code == code::invalid_argument);
}

TEST_CASE("a secret is for its owner only, and for the group if root owns it") {
  constexpr std::uint32_t root = 0, pod = 65534;
  CHECK(is_private({pod, pod, 0600}, pod));
  CHECK(is_private({root, pod, 0440}, pod));  // a Kubernetes Secret with fsGroup
  CHECK(is_private({root, pod, 0640}, root));
  CHECK(is_private({root, root, 0440}, pod));
  CHECK_FALSE(is_private({root, root, 0640}, root));
  CHECK_FALSE(is_private({pod, pod, 0640}, pod));
  for (const std::uint32_t mode : {0660u, 0650u, 0644u, 0602u})
    CHECK_FALSE(is_private({root, pod, mode}, pod));
}

TEST_CASE("credentials load from the three files of a Secret, whose updates are noticed") {
  const auto root = test::test_certificate::root();
  const auto issuer = root.issue({.common_name = "issuer", .seconds = 600, .is_ca = true});
  const auto leaf = issuer.issue({"URI:" + to_string(cart)});
  test::secret_volume secret;
  secret.update(leaf.key_pem, leaf.pem + issuer.pem, root.pem);
  const auto loaded = read_credentials(secret.files()).value();
  CHECK(loaded.who == cart);
  CHECK(check(loaded, std::time(nullptr)));
  CHECK(loaded.ends == end_of(*issuer.x509));
  CHECK(version_of(secret.files()) == loaded.version);

  const auto is_trusted = [&] {
    return bool(check(read_credentials(secret.files()).value(), std::time(nullptr)));
  };
  secret.update(leaf.key_pem, leaf.pem, issuer.pem);  // the CA file may hold an intermediate
  CHECK(version_of(secret.files()) != loaded.version);
  CHECK(is_trusted());
  secret.update(leaf.key_pem, leaf.pem + issuer.pem + root.pem, test::test_certificate::root().pem);
  CHECK_FALSE(is_trusted());  // only the CA file is trusted
  const auto weak = root.issue({.alt_names = "URI:" + to_string(cart), .rsa_bits = 1024});
  secret.update(weak.key_pem, weak.pem, root.pem);
  CHECK_FALSE(is_trusted());
}

TEST_CASE("a mismatched key, an exposed key and a CA file that anyone can change are refused") {
  namespace fs = std::filesystem;
  const auto root = test::test_certificate::root();
  const auto leaf = root.issue({"URI:" + to_string(cart)});
  test::secret_volume secret;
  const auto files = secret.files();
  const auto fails_with = [&](const std::string& part) {
    return read_credentials(files).error().message.find(part) != std::string::npos;
  };
  secret.update(root.issue({}).key_pem, leaf.pem, root.pem);
  CHECK(fails_with("tls.key: there is no certificate of its private key"));
  secret.update(leaf.key_pem, leaf.pem + leaf.key_pem, root.pem);
  CHECK(fails_with("tls.crt has mode 0444"));
  secret.update(leaf.key_pem, leaf.pem, root.pem);
  fs::permissions(files.authority, fs::perms::others_write, fs::perm_options::add);
  CHECK(fails_with("ca.crt has mode 0446"));
  fs::permissions(files.key, fs::perms::others_read, fs::perm_options::add);
  CHECK(fails_with("tls.key has mode 0404"));
  CHECK(read_credentials_file(leaf.key_pem).error().message.find("PRIVATE") == std::string::npos);
}

}  // namespace troupe::security
