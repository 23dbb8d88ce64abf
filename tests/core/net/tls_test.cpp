// Tests of TLS between nodes: authentication by cluster key or by certificate, and the errors that each side
// reports if authentication fails.
#include "net/tls.hpp"

#include <ctime>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <openssl/opensslv.h>
#include <unistd.h>

#include "certificate_authority/certificate_authority.hpp"
#include "core/net/loop_fixture.hpp"
#include "core/net/security/certificates_fixture.hpp"
#include "core/net/security/keys_fixture.hpp"
#include "net/tls_transport_socket.hpp"

namespace troupe::net {

namespace {

using test::id_of;
using test::keyring_of;

/// Returns a transport factory that creates the TLS client on its first call, and the TLS server on its
/// second.
connector::transport_factory make_tls_factory(tls& client_tls, tls& server_tls) {
  return [&client_tls, &server_tls, is_first = true](int fd, side, const endpoint& peer) mutable {
    return std::exchange(is_first, false) ? client_tls.connect(fd, side::dialing, peer)
                                          : server_tls.connect(fd, side::accepting, peer);
  };
}

struct tls_fixture {
  tls_fixture(const security::keyring& client_keys, const security::keyring& server_keys)
      : client_tls(client_keys),
        server_tls(server_keys),
        pair(io, {}, make_tls_factory(client_tls, server_tls)) {}
  /// Connects a client and a server that have the given certificates, if any. Both have the same cluster key
  /// and use the TLS mode `mode`.
  tls_fixture(std::optional<security::credentials> client_credentials,
              std::optional<security::credentials> server_credentials, tls_mode mode = tls_mode::strict)
      : client_tls(keyring_of({1}), std::move(client_credentials), mode),
        server_tls(keyring_of({1}), std::move(server_credentials), mode),
        pair(io, {}, make_tls_factory(client_tls, server_tls)) {}

  bool wait_until_open() {
    return io.eventually([&] {
      // The server does not open the connection until the first byte arrives. A plaintext client sends no TLS
      // handshake, so make it send a frame.
      if (pair.a_events.opened == 1 && pair.b_events.opened == 0 && pair.a_events.received.empty())
        (void)send_bytes(*pair.a, 1, 1);
      return pair.a_events.opened == 1 && pair.b_events.opened == 1;
    });
  }
  bool wait_until_closed() {
    return io.eventually([&] { return pair.a_events.closed && pair.b_events.closed; });
  }

  loop_fixture io;
  tls client_tls, server_tls;
  connection_pair pair;
};

bool has_substring(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

constexpr duration hour = std::chrono::hours(1);

/// Issues a node certificate as if the current time were `clock_offset` seconds later. Like every
/// certificate, it is backdated by five minutes.
security::credentials issue_credentials(const std::string& root, const char* name, duration validity = hour,
                                        std::int64_t clock_offset = 0) {
  return security::parse_credentials(security::issue_certificate(root, {"shop", "node", name}, validity,
                                                                 std::time(nullptr) + clock_offset)
                                         .value())
      .value();
}

}  // namespace

TEST_CASE("frames of all sizes arrive intact in both directions between nodes that share a key") {
  tls_fixture fixture(keyring_of({1}), keyring_of({1}));
  REQUIRE(fixture.wait_until_open());
  CHECK(fixture.io.on_loop([&] { return fixture.pair.a->authentication(); }) == peer_auth::key);
  CHECK(fixture.io.on_loop([&] { return fixture.pair.b->authentication(); }) == peer_auth::key);
  fixture.io.on_loop([&] { fixture.pair.b_events.received.clear(); });
  const std::vector<std::size_t> sizes = {1, 100, 40'000, 7, 300'000, 3, 2'000'000, 16'300, 9, 70'000};
  fixture.io.on_loop([&] {
    for (auto* sender : {fixture.pair.a.get(), fixture.pair.b.get()})
      for (std::size_t i = 0; i < sizes.size(); ++i)
        CHECK(send_bytes(*sender, sizes[i], static_cast<std::uint8_t>(i + 1)) ==
              connection::send_result::queued);
  });
  for (const auto* events : {&fixture.pair.b_events, &fixture.pair.a_events}) {
    REQUIRE(fixture.io.eventually([&] { return events->received.size() >= sizes.size(); }));
    for (std::size_t i = 0; i < sizes.size(); ++i)
      CHECK(item_size(events->received[i], static_cast<std::uint8_t>(i + 1)) == static_cast<long>(sizes[i]));
  }
}

TEST_CASE("frames that are written in place arrive intact and in order over TLS if the reader is slow") {
  tls_fixture fixture(keyring_of({1}), keyring_of({1}));
  REQUIRE(fixture.wait_until_open());
  check_large_frames_with_slow_reader(fixture.pair);
}

TEST_CASE("a large message arrives intact if a small one is interleaved while the peer is not reading") {
  for (const bool has_keys : {true, false}) {
    CAPTURE(has_keys);
    const auto keys = has_keys ? keyring_of({1}) : security::keyring{};
    tls_fixture fixture(keys, keys);
    REQUIRE(fixture.wait_until_open());
    const auto large_message = std::make_shared<test_item>(6'000'000, 7);
    auto& received = fixture.pair.b_events.received;
    for (int round = 0; round < 3; ++round) {
      // Send one large message first. After many consecutive chunks, the connection starts to write several
      // chunks per system call, which is the case under test.
      fixture.io.on_loop([&] { (void)fixture.pair.a->send_chunked(*large_message, large_message, 1); });
      REQUIRE(fixture.io.eventually([&] { return !received.empty() && item_size(received.back(), 7) > 1; }));
      const auto sent = fixture.io.on_loop([&] {
        received.clear();
        fixture.pair.b->pause_reading();
        (void)fixture.pair.a->send_chunked(*large_message, large_message, 2);
        for (int i = 0; i < 100; ++i) fixture.pair.a->flush();
        (void)send_bytes(*fixture.pair.a, 10, 1);
        fixture.pair.b->resume_reading();
        return fixture.pair.a->sent_bytes();
      });
      REQUIRE(fixture.io.eventually([&] { return received.size() == 2; }));
      CHECK(fixture.io.on_loop([&] { return fixture.pair.a->sent_bytes(); }) > sent + 1'000'000);
      CHECK(item_size(received[0], 1) == 10);
      CHECK(item_size(received[1], 7) == 6'000'000);
      fixture.io.on_loop([&] { received.clear(); });
    }
  }
}

TEST_CASE("a peer with a different key is rejected and both sides report the reason") {
  tls_fixture fixture(keyring_of({1}), keyring_of({2}));
  REQUIRE(fixture.wait_until_closed());
  CHECK(fixture.pair.a_events.opened + fixture.pair.b_events.opened == 0);
  CHECK(has_substring(fixture.pair.a_events.close_reason,
                      "the peer rejected this node's cluster key " + id_of(1)));
  CHECK(fixture.io.on_loop([&] { return fixture.pair.a->rejection(); }) == auth_rejection::all_credentials);
  CHECK(has_substring(fixture.pair.b_events.close_reason, "the peer does not have a key of this cluster"));
}

TEST_CASE("a peer without a key connects unauthenticated so that it can be sent an error") {
  tls_fixture fixture({}, keyring_of({1}));
  REQUIRE(fixture.wait_until_open());
  CHECK(fixture.io.on_loop([&] { return fixture.pair.b->authentication(); }) == peer_auth::none);
  CHECK(fixture.io.eventually([&] { return fixture.pair.b_events.received.size() == 1; }));
  CHECK(item_size(fixture.pair.b_events.received[0], 1) == 1);
}

TEST_CASE("a node with a key does not connect to a node without one") {
  tls_fixture fixture(keyring_of({1}), {});
  REQUIRE(fixture.wait_until_closed());
  CHECK(
      has_substring(fixture.pair.a_events.close_reason,
                    "the peer has no cluster key; set the peer's 'keyring' option to a copy of this node's"));
  CHECK(has_substring(fixture.pair.b_events.close_reason,
                      "this node has no cluster key; set this node's 'keyring' option"));
}

TEST_CASE("a retired key is accepted only if it was not compromised") {
  auto rotated = keyring_of({1, 2});
  REQUIRE(rotated.use(test::key_of(2).id()));
  SUBCASE("a routinely retired key is reported as retired") {
    REQUIRE(rotated.retire(test::key_of(1).id(), security::retirement::routine, test::today));
    tls_fixture fixture(keyring_of({1}), rotated);
    REQUIRE(fixture.wait_until_open());
    CHECK(fixture.io.on_loop([&] { return fixture.pair.b->authentication(); }) == peer_auth::retired_key);
  }
  SUBCASE("a compromised key fails the handshake") {
    REQUIRE(rotated.retire(test::key_of(1).id(), security::retirement::compromised, test::today));
    tls_fixture fixture(keyring_of({1}), rotated);
    REQUIRE(fixture.wait_until_closed());
  }
}

TEST_CASE("the dialing side tries its next key after the peer rejects the primary key") {
  auto both_keys = keyring_of({1, 2});
  REQUIRE(both_keys.use(test::key_of(2).id()));
  tls client_tls(both_keys), server_tls(keyring_of({1}));
  loop_fixture fixture;
  const auto handshake = [&] {
    connection_pair pair(fixture, {}, make_tls_factory(client_tls, server_tls));
    REQUIRE(fixture.eventually([&] {
      return (pair.a_events.opened == 1 && pair.b_events.opened == 1) ||
             (pair.a_events.closed && pair.b_events.closed);
    }));
    return fixture.on_loop([&] { return pair.a->rejection(); });
  };
  CHECK(handshake() == auth_rejection::this_credential);
  CHECK(handshake() == auth_rejection::none);
  fixture.on_loop([&] { server_tls.set_keyring(both_keys, 0); });
  CHECK(handshake() == auth_rejection::none);
}

TEST_CASE("each side learns the identity in the certificate of its peer") {
  const auto root = security::create_ca("shop", hour, std::time(nullptr));
  tls_fixture fixture(issue_credentials(root, "cart-1"), issue_credentials(root, "cart-2"));
  REQUIRE(fixture.wait_until_open());
  CHECK(fixture.io.on_loop([&] { return fixture.pair.a->authentication(); }) == peer_auth::certificate);
  CHECK(fixture.io.on_loop([&] { return to_string(*fixture.pair.a->peer_identity()); }) ==
        "spiffe://shop/node/cart-2");
  CHECK(fixture.io.on_loop([&] { return to_string(*fixture.pair.b->peer_identity()); }) ==
        "spiffe://shop/node/cart-1");
}

TEST_CASE("authentication expires with the first certificate of either chain to expire") {
  const auto root = test::test_certificate::root();
  const auto issuer = root.issue({.common_name = "issuer", .validity_seconds = 600, .is_ca = true});
  const auto short_lived = issuer.issue({"URI:spiffe://shop/node/cart-1"});
  const auto direct = root.issue({.alt_names = "URI:spiffe://shop/node/cart-2", .validity_seconds = 1800});
  tls_fixture fixture(
      security::parse_credentials(short_lived.key_pem + short_lived.pem + issuer.pem + root.pem).value(),
      security::parse_credentials(direct.key_pem + direct.pem + root.pem).value());
  REQUIRE(fixture.wait_until_open());
  CHECK(fixture.io.on_loop([&] { return fixture.pair.b->auth_expiry(); }) ==
        security::expiry_of(*issuer.x509));
  CHECK(fixture.io.on_loop([&] { return fixture.pair.a->auth_expiry(); }) ==
        security::expiry_of(*issuer.x509));
}

TEST_CASE("an invalid certificate is rejected and both sides report the reason") {
  const auto root = security::create_ca("shop", hour, std::time(nullptr));
  const auto trusted = issue_credentials(root, "cart-2");
  const auto check_rejected = [&](std::optional<security::credentials> client_credentials,
                                  std::optional<security::credentials> server_credentials,
                                  const char* client_error, const char* server_error) {
    tls_fixture fixture(std::move(client_credentials), std::move(server_credentials));
    REQUIRE(fixture.wait_until_closed());
    CAPTURE(fixture.pair.a_events.close_reason);
    CAPTURE(fixture.pair.b_events.close_reason);
    CHECK(has_substring(fixture.pair.a_events.close_reason, client_error));
    CHECK(has_substring(fixture.pair.b_events.close_reason, server_error));
    CHECK(fixture.io.on_loop([&] { return fixture.pair.a->rejection(); }) == auth_rejection::all_credentials);
    CHECK(fixture.pair.b_events.opened == 0);
  };
  auto untrusted = issue_credentials(security::create_ca("shop", hour, std::time(nullptr)), "cart-1");
  check_rejected(untrusted, trusted,
                 "the peer's certificate failed verification: the certificate was issued by a CA that this "
                 "node does not trust",
                 "rejected this node's certificate");
  untrusted.roots = trusted.roots;  // Now the client trusts the server, but not vice versa.
  check_rejected(untrusted, trusted, "rejected this node's certificate",
                 "failed verification: the certificate was issued by a CA that this node does not trust");
  check_rejected(issue_credentials(root, "cart-1", -1s), trusted,
                 OPENSSL_VERSION_PREREQ(3, 2)
                     ? "rejected this node's certificate: ssl/tls alert certificate expired"
                     : "rejected this node's certificate: sslv3 alert certificate expired",
                 "failed verification: certificate has expired");
  check_rejected(issue_credentials(root, "cart-1", hour, 1000), trusted, "rejected this node's certificate",
                 "failed verification: certificate is not yet valid");
  check_rejected(std::nullopt, trusted, "set this node's 'certificate' option", "has no certificate");
  check_rejected(trusted, std::nullopt, "the peer has no certificate",
                 "the peer does not have a key of this cluster");
}

TEST_CASE("the cluster key is still accepted during a migration to certificates") {
  const auto node_credentials =
      issue_credentials(security::create_ca("shop", hour, std::time(nullptr)), "cart-1");
  tls_fixture fixture(std::nullopt, node_credentials, tls_mode::keys);
  REQUIRE(fixture.wait_until_open());
  CHECK(fixture.io.on_loop([&] { return fixture.pair.b->authentication(); }) == peer_auth::key);
  CHECK(fixture.io.on_loop([&] { return fixture.pair.b->peer_identity(); }) == nullptr);
  // The reverse direction also works: the client has a certificate, and the server has none.
  tls_fixture reversed(node_credentials, std::nullopt, tls_mode::keys);
  REQUIRE_MESSAGE(reversed.wait_until_open(),
                  reversed.pair.a_events.close_reason << "; " << reversed.pair.b_events.close_reason);
  CHECK(reversed.io.on_loop([&] { return reversed.pair.a->authentication(); }) == peer_auth::key);
}

TEST_CASE("retiring a key starts one grace period for its connections, and erasing the key ends it") {
  auto keys = keyring_of({1, 2});
  tls_fixture fixture(keys, keys);
  REQUIRE(fixture.wait_until_open());
  const auto reload_at = [&](std::int64_t now) {
    return fixture.io.on_loop([&] {
      fixture.server_tls.set_keyring(keys, now);
      return std::pair(fixture.pair.b->credentials(), fixture.pair.b->auth_expiry());
    });
  };
  using state = std::pair<credential_state, std::int64_t>;
  CHECK(reload_at(80) == state{credential_state::current, INT64_MAX});
  REQUIRE(keys.use(test::key_of(2).id()));
  CHECK(reload_at(90) == state{credential_state::replaced, INT64_MAX});
  REQUIRE(keys.retire(test::key_of(1).id(), security::retirement::routine, test::today));
  CHECK(reload_at(100) == state{credential_state::revoked, 130});
  CHECK(reload_at(110) == state{credential_state::revoked, 130});
  REQUIRE(keys.retire(test::key_of(1).id(), security::retirement::compromised, test::today));
  CHECK(reload_at(120) == state{credential_state::revoked, 0});
}

TEST_CASE("switching to a new CA does not close existing connections") {
  const auto old_ca = security::create_ca("shop", hour, std::time(nullptr));
  const auto new_ca = security::create_ca("shop", hour, std::time(nullptr));
  tls_fixture fixture(issue_credentials(old_ca, "cart-1"), issue_credentials(old_ca, "cart-2"));
  REQUIRE(fixture.wait_until_open());
  auto server_credentials = issue_credentials(new_ca, "cart-2");
  server_credentials.roots.push_back(issue_credentials(old_ca, "cart-2").roots[0]);
  fixture.io.on_loop([&] { fixture.server_tls.set_credentials(server_credentials, 0); });
  fixture.io.on_loop([&] { fixture.pair.b_events.received.clear(); });
  fixture.io.on_loop([&] { return send_bytes(*fixture.pair.a, 10, 1); });
  CHECK(fixture.io.eventually([&] { return fixture.pair.b_events.received.size() == 1; }));
  auto client_credentials = issue_credentials(old_ca, "cart-1");
  client_credentials.roots.push_back(server_credentials.roots[0]);
  tls new_client_tls(keyring_of({1}), client_credentials);
  connection_pair new_pair(fixture.io, {}, make_tls_factory(new_client_tls, fixture.server_tls));
  CHECK(
      fixture.io.eventually([&] { return new_pair.a_events.opened == 1 && new_pair.b_events.opened == 1; }));
}

TEST_CASE("a TLS handshake that exceeds the size limit closes the connection") {
  loop_fixture fixture;
  tls server_tls(keyring_of({1}));
  auto [local_fd, remote_fd] = connected_pair();
  connection_recorder events;
  auto conn = connector(fixture.loop(), {}, [&](int fd, side role, const endpoint& peer) {
                return server_tls.connect(fd, role, peer);
              }).adopt(std::move(local_fd), {}, events);
  fixture.on_loop([&] { conn->start(); });
  // Send the header of a 16,000-byte ClientHello, followed by enough of its body to exceed the limit.
  std::string bytes("\x16\x03\x01\x3e\x84\x01\x00\x3e\x80\x03\x03", 11);
  bytes.resize(tls_transport_socket::max_handshake_bytes + 100, 'x');
  REQUIRE(::write(remote_fd.get(), bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size()));
  REQUIRE(fixture.eventually([&] { return events.closed; }));
  CHECK(events.opened == 0);
  CHECK(events.close_reason == "the peer's TLS handshake exceeds the size limit");
  fixture.on_loop([&] { fixture.loop().dispose(std::move(conn)); });
  fixture.on_loop([] {});
}

}  // namespace troupe::net
