// Links between nodes that have a key in common, and what those hear that have none.
#include "net/tls.hpp"

#include <ctime>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <openssl/opensslv.h>
#include <unistd.h>

#include "net/loop_fixture.hpp"
#include "net/tls_transport_socket.hpp"
#include "security/certificate_authority.hpp"
#include "security/certificates_fixture.hpp"
#include "security/keys_fixture.hpp"

namespace troupe::net {

namespace {

using test::id_of;
using test::ring_of;

/// The first link that is made with it dials, the second one accepts.
connector::connection_factory between(tls& dials, tls& accepts) {
  return [&dials, &accepts, first = true](int fd, side, const endpoint& peer) mutable {
    return std::exchange(first, false) ? dials.connect(fd, side::dialling, peer)
                                       : accepts.connect(fd, side::accepting, peer);
  };
}

struct meeting {
  meeting(const security::keyring& dialling, const security::keyring& accepting)
      : dials(dialling), accepts(accepting), pair(where, {}, between(dials, accepts)) {}
  /// `also`: of both.
  meeting(std::optional<security::credentials> dialling, std::optional<security::credentials> accepting,
          tls_mode also = tls_mode::strict)
      : dials(ring_of({1}), std::move(dialling), also),
        accepts(ring_of({1}), std::move(accepting), also),
        pair(where, {}, between(dials, accepts)) {}

  bool opens() {
    return where.eventually([&] {
      // Who accepts waits for a first byte, which a plain connection does not send by itself.
      if (pair.at_a.opened == 1 && pair.at_b.opened == 0 && pair.at_a.received.empty())
        (void)send_bytes(*pair.a, 1, 1);
      return pair.at_a.opened == 1 && pair.at_b.opened == 1;
    });
  }
  bool fails() {
    return where.eventually([&] { return pair.at_a.closed && pair.at_b.closed; });
  }

  loop_fixture where;
  tls dials, accepts;
  pair_of_links pair;
};

bool has(const std::string& text, const std::string& part) { return text.find(part) != std::string::npos; }

constexpr duration hour = std::chrono::hours(1);

/// `begins_in`: seconds from now, and the usual five minutes before that.
security::credentials issued(const std::string& root, const char* name, duration valid = hour,
                             std::int64_t begins_in = 0) {
  return security::parse_credentials(
             security::issue(root, {"shop", "node", name}, valid, std::time(nullptr) + begins_in).value())
      .value();
}

}  // namespace

TEST_CASE("frames of all sizes arrive whole between two that have a key in common, both ways") {
  meeting of(ring_of({1}), ring_of({1}));
  REQUIRE(of.opens());
  CHECK(of.where.on_loop([&] { return of.pair.a->proven(); }) == proof::key);
  CHECK(of.where.on_loop([&] { return of.pair.b->proven(); }) == proof::key);
  of.where.on_loop([&] { of.pair.at_b.received.clear(); });
  const std::vector<std::size_t> sizes = {1, 100, 40'000, 7, 300'000, 3, 2'000'000, 16'300, 9, 70'000};
  of.where.on_loop([&] {
    for (auto* from : {of.pair.a.get(), of.pair.b.get()})
      for (std::size_t i = 0; i < sizes.size(); ++i)
        CHECK(send_bytes(*from, sizes[i], static_cast<std::uint8_t>(i + 1)) == connection::sent::yes);
  });
  for (const auto* at : {&of.pair.at_b, &of.pair.at_a}) {
    REQUIRE(of.where.eventually([&] { return at->received.size() >= sizes.size(); }));
    for (std::size_t i = 0; i < sizes.size(); ++i)
      CHECK(item_size(at->received[i], static_cast<std::uint8_t>(i + 1)) == static_cast<long>(sizes[i]));
  }
}

TEST_CASE("long messages arrive whole where short ones come between them while the peer does not read") {
  for (const bool has_keys : {true, false}) {
    CAPTURE(has_keys);
    const auto keys = has_keys ? ring_of({1}) : security::keyring{};
    meeting of(keys, keys);
    REQUIRE(of.opens());
    const auto long_one = std::make_shared<capnp::MallocMessageBuilder>(64);
    make_item(*long_one, 6'000'000, 7);
    auto& arrived = of.pair.at_b.received;
    for (int round = 0; round < 3; ++round) {
      // The first one makes the link a quiet one.
      of.where.on_loop([&] { (void)of.pair.a->send_long(*long_one, long_one, 1); });
      REQUIRE(of.where.eventually([&] { return !arrived.empty() && item_size(arrived.back(), 7) > 1; }));
      const auto sent = of.where.on_loop([&] {
        arrived.clear();
        of.pair.b->pause_reading();
        (void)of.pair.a->send_long(*long_one, long_one, 2);
        for (int i = 0; i < 100; ++i) of.pair.a->flush();
        (void)send_bytes(*of.pair.a, 10, 1);
        of.pair.b->resume_reading();
        return of.pair.a->sent_bytes();
      });
      REQUIRE(of.where.eventually([&] { return arrived.size() == 2; }));
      CHECK(of.where.on_loop([&] { return of.pair.a->sent_bytes(); }) > sent + 1'000'000);
      CHECK(item_size(arrived[0], 1) == 10);
      CHECK(item_size(arrived[1], 7) == 6'000'000);
      of.where.on_loop([&] { arrived.clear(); });
    }
  }
}

TEST_CASE("who has another key does not get in, and both sides hear which") {
  meeting of(ring_of({1}), ring_of({2}));
  REQUIRE(of.fails());
  CHECK(of.pair.at_a.opened + of.pair.at_b.opened == 0);
  CHECK(has(of.pair.at_a.why, "it does not take this node's key " + id_of(1)));
  CHECK(of.where.on_loop([&] { return of.pair.a->refused(); }) == refusal::of_all);
  CHECK(has(of.pair.at_b.why, "it has no key of this cluster"));
}

TEST_CASE("who has no key gets in with nothing proven, so that it can be told what is missing") {
  meeting of({}, ring_of({1}));
  REQUIRE(of.opens());
  CHECK(of.where.on_loop([&] { return of.pair.b->proven(); }) == proof::none);
  CHECK(of.where.eventually([&] { return of.pair.at_b.received.size() == 1; }));
  CHECK(item_size(of.pair.at_b.received[0], 1) == 1);
}

TEST_CASE("who has a key does not speak to a node without one") {
  meeting of(ring_of({1}), {});
  REQUIRE(of.fails());
  CHECK(has(of.pair.at_a.why, "it has no key: give it this node's"));
  CHECK(has(of.pair.at_b.why, "this node has no key: give it the cluster's"));
}

TEST_CASE("a key that was retired is known as such, and one that was stolen opens nothing") {
  auto now = ring_of({1, 2});
  REQUIRE(now.use(test::key_of(2).id()));
  SUBCASE("retired") {
    REQUIRE(now.retire(test::key_of(1).id(), security::retirement::routine, test::today));
    meeting of(ring_of({1}), now);
    REQUIRE(of.opens());
    CHECK(of.where.on_loop([&] { return of.pair.b->proven(); }) == proof::retired_key);
  }
  SUBCASE("stolen") {
    REQUIRE(now.retire(test::key_of(1).id(), security::retirement::compromised, test::today));
    meeting of(ring_of({1}), now);
    REQUIRE(of.fails());
  }
}

TEST_CASE("who does not take the first key is dialled with the next one, and after a change with the first") {
  auto both = ring_of({1, 2});
  REQUIRE(both.use(test::key_of(2).id()));
  tls dials(both), accepts(ring_of({1}));
  loop_fixture where;
  const auto meet = [&] {
    pair_of_links pair(where, {}, between(dials, accepts));
    REQUIRE(where.eventually([&] {
      return (pair.at_a.opened == 1 && pair.at_b.opened == 1) || (pair.at_a.closed && pair.at_b.closed);
    }));
    return where.on_loop([&] { return pair.a->refused(); });
  };
  CHECK(meet() == refusal::of_this_key);
  CHECK(meet() == refusal::none);
  where.on_loop([&] { accepts.use(both); });
  CHECK(meet() == refusal::none);
}

TEST_CASE("who has a certificate is known by it on the other side") {
  const auto root = security::make_authority("shop", hour, std::time(nullptr));
  meeting of(issued(root, "cart-1"), issued(root, "cart-2"));
  REQUIRE(of.opens());
  CHECK(of.where.on_loop([&] { return of.pair.a->proven(); }) == proof::certificate);
  CHECK(of.where.on_loop([&] { return to_string(*of.pair.a->named()); }) == "spiffe://shop/node/cart-2");
  CHECK(of.where.on_loop([&] { return to_string(*of.pair.b->named()); }) == "spiffe://shop/node/cart-1");
}

TEST_CASE("a link's proof ends with the first certificate of either chain that expires") {
  const auto root = test::test_certificate::root();
  const auto issuer = root.issue({.common_name = "issuer", .seconds = 600, .is_ca = true});
  const auto short_lived = issuer.issue({"URI:spiffe://shop/node/cart-1"});
  const auto direct = root.issue({.alt_names = "URI:spiffe://shop/node/cart-2", .seconds = 1800});
  meeting of(
      security::parse_credentials(short_lived.key_pem + short_lived.pem + issuer.pem + root.pem).value(),
      security::parse_credentials(direct.key_pem + direct.pem + root.pem).value());
  REQUIRE(of.opens());
  CHECK(of.where.on_loop([&] { return of.pair.b->proof_ends(); }) == security::end_of(*issuer.x509));
  CHECK(of.where.on_loop([&] { return of.pair.a->proof_ends(); }) == security::end_of(*issuer.x509));
}

TEST_CASE("a certificate that does not count lets nobody in, and both sides hear why") {
  const auto root = security::make_authority("shop", hour, std::time(nullptr));
  const auto sound = issued(root, "cart-2");
  const auto check = [&](std::optional<security::credentials> dialling,
                         std::optional<security::credentials> accepting, const char* at_dialling,
                         const char* at_accepting) {
    meeting of(std::move(dialling), std::move(accepting));
    REQUIRE(of.fails());
    CAPTURE(of.pair.at_a.why);
    CAPTURE(of.pair.at_b.why);
    CHECK(has(of.pair.at_a.why, at_dialling));
    CHECK(has(of.pair.at_b.why, at_accepting));
    CHECK(of.where.on_loop([&] { return of.pair.a->refused(); }) == refusal::of_all);
    CHECK(of.pair.at_b.opened == 0);
  };
  auto stranger = issued(security::make_authority("shop", hour, std::time(nullptr)), "cart-1");
  check(stranger, sound, "its certificate does not count: it is of another authority", "does not believe");
  stranger.roots = sound.roots;  // he believes the others, and they do not believe him
  check(stranger, sound, "does not believe this node's certificate",
        "does not count: it is of another authority");
  check(issued(root, "cart-1", -1s), sound,
        OPENSSL_VERSION_PREREQ(3, 2)
            ? "does not believe this node's certificate: ssl/tls alert certificate expired"
            : "does not believe this node's certificate: sslv3 alert certificate expired",
        "does not count: certificate has expired");
  check(issued(root, "cart-1", hour, 1000), sound, "does not believe this node's certificate",
        "does not count: certificate is not yet valid");
  check(std::nullopt, sound, "give this node a certificate, too", "has no certificate");
  check(sound, std::nullopt, "it has no certificate", "it has no key of this cluster");
}

TEST_CASE("while certificates are given out, the cluster's key does as well") {
  const auto own = issued(security::make_authority("shop", hour, std::time(nullptr)), "cart-1");
  meeting of(std::nullopt, own, tls_mode::keys);
  REQUIRE(of.opens());
  CHECK(of.where.on_loop([&] { return of.pair.b->proven(); }) == proof::key);
  CHECK(of.where.on_loop([&] { return of.pair.b->named(); }) == nullptr);
  meeting back(own, std::nullopt, tls_mode::keys);  // who has one already dials who has none yet
  REQUIRE_MESSAGE(back.opens(), back.pair.at_a.why << "; " << back.pair.at_b.why);
  CHECK(back.where.on_loop([&] { return back.pair.a->proven(); }) == proof::key);
}

TEST_CASE("a new root is taken while links of the old one stay") {
  const auto before = security::make_authority("shop", hour, std::time(nullptr));
  const auto after = security::make_authority("shop", hour, std::time(nullptr));
  meeting of(issued(before, "cart-1"), issued(before, "cart-2"));
  REQUIRE(of.opens());
  auto both = issued(after, "cart-2");
  both.roots.push_back(issued(before, "cart-2").roots[0]);
  of.where.on_loop([&] { of.accepts.use(both); });
  of.where.on_loop([&] { of.pair.at_b.received.clear(); });
  of.where.on_loop([&] { return send_bytes(*of.pair.a, 10, 1); });
  CHECK(of.where.eventually([&] { return of.pair.at_b.received.size() == 1; }));
  auto believing = issued(before, "cart-1");
  believing.roots.push_back(both.roots[0]);
  tls late(ring_of({1}), believing);
  pair_of_links next(of.where, {}, between(late, of.accepts));
  CHECK(of.where.eventually([&] { return next.at_a.opened == 1 && next.at_b.opened == 1; }));
}

TEST_CASE("a stranger's handshake is cut off where ours would have ended") {
  loop_fixture where;
  tls door(ring_of({1}));
  auto [one, other] = connected_pair();
  link_witness told;
  auto which = connector(where.loop(), {}, [&](int fd, side way, const endpoint& peer) {
                 return door.connect(fd, way, peer);
               }).adopt(std::move(one), {}, told);
  where.on_loop([&] { which->start(); });
  // The head of a ClientHello of 16,000 bytes, and some of them.
  std::string bytes("\x16\x03\x01\x3e\x84\x01\x00\x3e\x80\x03\x03", 11);
  bytes.resize(tls_transport_socket::handshake_bytes_max + 100, 'x');
  REQUIRE(::write(other.get(), bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size()));
  REQUIRE(where.eventually([&] { return told.closed; }));
  CHECK(told.opened == 0);
  CHECK(told.why == "its TLS handshake is too long");
  where.on_loop([&] { where.loop().dispose(std::move(which)); });
  where.on_loop([] {});
}

}  // namespace troupe::net
