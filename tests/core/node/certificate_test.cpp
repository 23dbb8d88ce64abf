// Tests for mutual TLS between real nodes: authentication, authorization, and rotation of certificates and
// CAs.
#include <atomic>
#include <cstdio>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>
#include <sys/stat.h>

#include <troupe/admin.troupe.hpp>

#include "core/net/security/certificates_fixture.hpp"
#include "core/net/security/keys_fixture.hpp"
#include "core/node/raw_peer_fixture.hpp"
#include "core/node/test_pki.hpp"
#include "membership/codec/gossip_codec.hpp"
#include "membership/encryption/packet_aead.hpp"
#include "wire/stream.hpp"

using namespace troupe;
using namespace std::chrono_literals;
using lab::eventually;
using test::make_root;
using test::test_pki;

namespace {

principal node_named(const std::string& name) { return {"lab", "node", name}; }

/// Connects to `seed` with `options`. Returns the error message, or an empty string on success.
std::string connect_error(node_options options, const std::string& seed) {
  try {
    (void)connect(seed, std::move(options));
    return "";
  } catch (const start_error& failure) {
    return failure.what();
  }
}

bool has_substring(const std::string& text, const char* part) { return text.find(part) != std::string::npos; }

}  // namespace

TEST_CASE("certificates and the root CA are rotated under load without a failed call") {
  const test_pki pki;
  const auto old_root = make_root();
  const auto new_root = make_root();
  const auto bench_state = std::make_shared<lab::bench_state>();
  std::vector<std::unique_ptr<node>> nodes;
  std::string seed;
  for (const std::string name : {"n0", "n1", "n2"}) {
    nodes.push_back(std::make_unique<node>(pki.options(name, pki.issue(old_root, node_named(name)), seed)));
    lab::host_bench(*nodes.back(), bench_state);
    nodes.back()->mark_ready();
    seed = lab::address_of(*nodes[0]);
  }
  const auto client_options = [&](const std::string& signer, const std::string& extra_roots) {
    return pki.options("", pki.issue(signer, {"lab", "client", "web"}, extra_roots));
  };
  const auto caller = connect(seed, client_options(old_root, new_root));
  REQUIRE(eventually([&] { return lab::known_replica_count(caller, "lab.Bench") == 3; }));
  lab::background_caller calls(caller);
  const auto reissue_all = [&](const std::string& signer, const std::string& extra_roots) {
    for (const auto& server : nodes) pki.issue(signer, node_named(server->name()), extra_roots);
  };
  const auto disconnect_all = [&] {
    for (const auto& server : nodes) lab::cut_connections_to(server->address());
  };
  const auto all_accept = [&](const std::string& signer, const std::string& extra_roots) {
    return eventually([&] {
      for (const auto& server : nodes)
        if (!connect_error(client_options(signer, extra_roots), lab::address_of(*server)).empty())
          return false;
      return true;
    });
  };
  reissue_all(old_root, new_root);  // Trust both CAs.
  CHECK(all_accept(new_root, old_root));
  disconnect_all();
  reissue_all(new_root, old_root);  // Present certificates from the new CA.
  CHECK(all_accept(new_root, ""));
  disconnect_all();
  reissue_all(new_root, "");  // Stop trusting the old CA.
  CHECK(eventually([&] { return !connect_error(client_options(old_root, new_root), seed).empty(); }));
  const auto [completed, failed] = calls.stop();
  CHECK(completed >= 100);
  CHECK(failed == 0);
}

TEST_CASE("a running node keeps its certificate if the replacement is untrusted or not a regular file") {
  const test_pki pki;
  const auto root = make_root();
  const auto file = pki.issue(root, node_named("n0"));
  node server(pki.options("n0", file));
  lab::host_bench(server, std::make_shared<lab::bench_state>());
  server.mark_ready();
  const auto accepts_client = [&] {
    return connect_error(pki.options("", pki.issue(root, {"lab", "client", "web"})), lab::address_of(server))
        .empty();
  };
  pki.issue(make_root(), node_named("n0"));
  std::this_thread::sleep_for(1500ms);  // The node checks its certificate file once a second.
  CHECK(accepts_client());
  REQUIRE(std::remove(file.c_str()) == 0);
  REQUIRE(::mkfifo(file.c_str(), 0600) == 0);
  std::this_thread::sleep_for(1500ms);
  CHECK(accepts_client());
}

TEST_CASE("a node reloads an updated Kubernetes Secret unless its key and certificate do not match") {
  const test_pki pki;
  const auto old_ca = test::test_certificate::root();
  const auto new_ca = test::test_certificate::root();
  const auto options_for = [&](const std::string& name, const test::secret_volume& secret) {
    auto options = pki.options(name, secret.files().certificate);
    options.trust.certificate_key = secret.files().key;
    options.trust.certificate_authority = secret.files().authority;
    return options;
  };
  const auto original = old_ca.issue({"URI:spiffe://lab/node/n0"});
  const auto wrong_key = old_ca.issue({}).key_pem;
  test::secret_volume secret;
  secret.update(wrong_key, original.pem, old_ca.pem);
  CHECK_THROWS_WITH_AS(node(options_for("n0", secret)),
                       doctest::Contains("no certificate matches the private key"), start_error);
  secret.update(original.key_pem, original.pem, old_ca.pem);
  node server(options_for("n0", secret));
  server.mark_ready();
  const auto accepts_client = [&](const test::test_certificate& ca) {
    const auto client = ca.issue({"URI:spiffe://lab/client/web"});
    test::secret_volume client_secret;
    client_secret.update(client.key_pem, client.pem, old_ca.pem + ca.pem);
    return connect_error(options_for("", client_secret), lab::address_of(server)).empty();
  };
  secret.update(wrong_key, original.pem, new_ca.pem);
  std::this_thread::sleep_for(1200ms);  // The node checks the files once a second.
  CHECK(accepts_client(old_ca));
  const auto renewed = old_ca.issue({"URI:spiffe://lab/node/n0"});
  const auto new_issuer = new_ca.issue({.common_name = "issuer", .is_ca = true});
  CHECK_FALSE(accepts_client(new_issuer));
  secret.update(renewed.key_pem, renewed.pem, old_ca.pem + new_issuer.pem);
  CHECK(eventually([&] { return accepts_client(new_issuer); }));
}

TEST_CASE("a peer with a missing or wrong certificate is rejected with the reason") {
  const test_pki pki;
  const auto root = make_root();
  const auto file = pki.issue(root, node_named("n0"));
  node server(pki.options("n0", file));
  server.mark_ready();
  const auto seed = lab::address_of(server);
  CHECK(has_substring(connect_error(pki.options("", ""), seed), "set this node's 'certificate' option"));
  CHECK(has_substring(connect_error(pki.options("", file), seed),
                      "presented the certificate of spiffe://lab/node/n0"));
  const auto foreign = pki.issue(make_root(), {"lab", "operator", "eve"}, root);
  CHECK(has_substring(connect_error(pki.options("", foreign), seed),
                      "the peer rejected this node's certificate"));
  CHECK(connect_error(pki.options("", pki.issue(root, {"lab", "operator", "ann"})), seed).empty());
  CHECK_THROWS_WITH_AS(node(pki.options("n1", file)), doctest::Contains("belongs to spiffe://lab/node/n0"),
                       start_error);
  auto keyless = pki.options("n0", file);
  keyless.cluster_key.clear();
  CHECK_THROWS_WITH_AS(node{keyless}, doctest::Contains("also needs the cluster key"), start_error);
}

TEST_CASE("allow rules decide who may call a method and admin commands require an operator") {
  const test_pki pki;
  const auto root = make_root();
  const auto bench_state = std::make_shared<lab::bench_state>();
  auto options = pki.options("n0", pki.issue(root, node_named("n0")));
  options.trust.allow = {"lab.Bench.echo: client:web role:clerk"};
  options.trust.roles = {"clerk: operator:ann"};
  node server(options);
  lab::host_bench(server, bench_state);
  server.mark_ready();
  const auto connect_as = [&](const char* kind, const char* name) {
    return connect(lab::address_of(server), pki.options("", pki.issue(root, {"lab", kind, name})));
  };
  const auto call_echo = [&](const node& caller) {
    const auto reply = caller.client<lab::Bench>().echo("x").result().wait();
    return reply ? code::ok : reply.error().code;
  };
  const auto call_admin = [&](const node& caller) {
    const auto reply = caller.client<admin::Admin>()
                           .join([](auto params) { params.initSeeds(0); })
                           .to_node(server.self().node)
                           .result()
                           .wait();
    return reply ? code::ok : reply.error().code;
  };
  const auto web = connect_as("client", "web");
  const auto other = connect_as("client", "other");
  const auto ann = connect_as("operator", "ann");
  CHECK(call_echo(web) == code::ok);
  CHECK(call_echo(ann) == code::ok);
  CHECK(call_echo(other) == code::permission_denied);
  CHECK(bench_state->executed == 2);
  const auto denied = other.client<lab::Bench>().echo("x").result().wait();
  REQUIRE_FALSE(denied);
  CHECK(denied.error().message ==
        "client:other may not call lab.Bench.echo: not listed in the allow rule "
        "'lab.Bench.echo: client:web role:clerk'");
  CHECK(other.client<lab::Bench>().about("").result().wait());  // No rule restricts this method.
  CHECK(call_admin(web) == code::permission_denied);
  CHECK(call_admin(ann) == code::ok);
  const auto may_call = [&](const char* caller, const char* method) {
    const auto reply = web.client<admin::Admin>()
                           .mayCall(caller, "lab.Bench", method)
                           .to_node(server.self().node)
                           .result()
                           .wait();
    return reply && reply->getAllowed();
  };
  CHECK(may_call("client:web", "echo"));
  CHECK_FALSE(may_call("node:n0", "echo"));
}

TEST_CASE("a handler sees the origin of the call chain as reported by the intermediate node") {
  const test_pki pki;
  const auto root = make_root();
  node front(pki.options("n0", pki.issue(root, node_named("n0"))));
  lab::host_bench(front, std::make_shared<lab::bench_state>());
  node back(pki.options("n1", pki.issue(root, node_named("n1")), lab::address_of(front)));
  back.host<lab::aide>({}, "n1");
  REQUIRE(eventually([&] { return lab::known_replica_count(front, "lab.Aide") == 1; }));
  const auto web =
      connect(lab::address_of(front), pki.options("", pki.issue(root, {"lab", "client", "web"})));
  const auto reply = web.client<lab::Bench>().relay("").result().wait();
  REQUIRE_MESSAGE(reply, reply.error().explain());
  CHECK(reply->facts.caller == "n0");
  CHECK(reply->facts.first_caller == "spiffe://lab/client/web");
}

TEST_CASE("a client needs no cluster key and is identified by its certificate until that expires" *
          doctest::test_suite("slow")) {
  const test_pki pki;
  const auto root = make_root();
  node server(pki.options("", pki.issue(root, node_named("n0"))));
  CHECK(server.name() == "n0");  // The name comes from the certificate.
  lab::host_bench(server, std::make_shared<lab::bench_state>());
  server.mark_ready();
  auto options = pki.options("n0", pki.issue(root, {"lab", "client", "web"}, "", 3s));
  options.cluster_key.clear();
  const auto web = connect(lab::address_of(server), options);
  const auto reply = web.client<lab::Bench>().about("").result().wait();
  REQUIRE_MESSAGE(reply, reply.error().explain());
  CHECK(reply->caller == "client:web");
  CHECK(eventually([&] { return !web.client<lab::Bench>().echo("x").result().wait(); }));
}

TEST_CASE("a client cannot keep a node from joining by reporting that its name has left") {
  const test_pki pki;
  const auto root = make_root();
  const node server(pki.options("n0", pki.issue(root, node_named("n0"))));
  const principal web{"lab", "client", "web"};
  test::raw_peer client(server.address(), security::read_credentials({pki.issue(root, web)}).value());
  client.handshake(
      {.cluster = "lab", .from = {wire::observer_id_of("lab", "web", &web), {1}}, .name = "web"});
  membership::sync_message ban{.kind = membership::sync_kind::open, .log2_buckets = 4};
  ban.digests.push_back({{node_id_of("lab", "n1"), {std::uint64_t{1} << 62}}, 0, 0, membership::state::left});
  client.send(wire::encode(wire::sync_bytes{membership::encode(ban, membership::cluster_hash("lab"))}));
  CHECK(client.is_closed());
  const node later_node(pki.options("n1", pki.issue(root, node_named("n1")), lab::address_of(server)));
  CHECK(eventually([&] { return server.members().size() == 2; }));
}

TEST_CASE("a certificate does not let a peer impersonate another node or forge membership messages") {
  const test_pki pki;
  const auto root = make_root();
  node server(pki.options("n0", pki.issue(root, node_named("n0"))));
  const auto connect_as = [&](const principal& subject) {
    return test::raw_peer(server.address(), security::read_credentials({pki.issue(root, subject)}).value());
  };
  const auto victim = node_id_of("lab", "n0");
  {
    auto impostor = connect_as(node_named("n1"));
    impostor.send_control(wire::hello{.cluster = "lab", .from = {victim, {1}}, .name = "n1"});
    const auto response = impostor.receive_message();
    REQUIRE(response);
    CHECK(has_substring(wire::read_welcome(*response).error().message,
                        "sent a node id that does not match its certificate"));
  }
  const principal web{"lab", "client", "web"};
  const auto hello_with_id = [&](node_id id) {
    return wire::hello{.cluster = "lab", .from = {id, {1}}, .name = "some"};
  };
  {
    // A client must use the ID derived from its certificate, or it could reuse another client's call IDs.
    const principal other{"lab", "client", "other"};
    for (const auto id :
         {victim, wire::observer_id_of("lab", "some", &other), wire::observer_id_of("lab", "some")}) {
      auto impostor = connect_as(web);
      impostor.send_control(hello_with_id(id));
      const auto response = impostor.receive_message();
      REQUIRE(response);
      CHECK(has_substring(wire::read_welcome(*response).error().message,
                          "sent a node id that does not match its certificate"));
    }
  }
  const auto is_closed_after = [&](const membership::sync_message& message) {
    auto client = connect_as(web);
    client.handshake(hello_with_id(wire::observer_id_of("lab", "some", &web)));
    client.send(wire::encode(wire::sync_bytes{membership::encode(message, membership::cluster_hash("lab"))}));
    return client.is_closed();
  };
  membership::sync_message impersonation;
  impersonation.kind = membership::sync_kind::open;
  impersonation.from = {victim, {1}};
  CHECK(is_closed_after(impersonation));
  membership::sync_message forged_tombstone;
  forged_tombstone.kind = membership::sync_kind::open;
  forged_tombstone.tombstones.push_back({{victim, {1}}, 1, 0, membership::state::dead});
  CHECK(is_closed_after(forged_tombstone));
  // A node certificate without the cluster key does not allow membership messages either.
  auto keyless_node = connect_as(node_named("n1"));
  keyless_node.handshake({.cluster = "lab", .from = {node_id_of("lab", "n1"), {1}}, .name = "n1"});
  impersonation.from = {node_id_of("lab", "n1"), {1}};
  keyless_node.send(
      wire::encode(wire::sync_bytes{membership::encode(impersonation, membership::cluster_hash("lab"))}));
  CHECK(keyless_node.is_closed());
  CHECK(server.members().size() == 1);
}

TEST_CASE("gossip under the cluster key stops a node only if its successor has the node's certificate") {
  const test_pki pki;
  const auto root = make_root();
  const auto options = pki.options("n0", pki.issue(root, node_named("n0")));
  std::atomic<bool> is_stopping{false};
  node victim(options);
  victim.on_shutdown_request([&](const std::string&) { is_stopping = true; });
  const auto keys = security::parse_keyring(options.cluster_key).value();
  const auto socket = net::listen_on(*parse_endpoint("127.0.0.1:0"));
  const auto announce_successor = [&](const identity& successor, const endpoint& address) {
    const auto packet =
        security::packet_aead("lab", security::generate_salt(), 1)
            .seal(*keys.primary(), security::content_type::packet,
                  security::recipient::for_node(victim.self()), 0,
                  membership::encode(membership::packet{.from = successor, .from_address = address},
                                     membership::cluster_hash("lab")));
    const auto destination = net::to_socket_address(victim.address());
    (void)::sendto(socket->udp.get(), packet.data(), packet.size(), 0, destination.get(), destination.size);
  };
  const node other_member(pki.options("n1", pki.issue(root, node_named("n1"))));
  const identity forged{victim.self().node, {victim.self().epoch.value + 1}};
  announce_successor(forged, other_member.address());
  CHECK(eventually([&] { return victim.self().epoch > forged.epoch; }));
  CHECK_FALSE(is_stopping);
  const node successor(options);
  announce_successor(successor.self(), successor.address());
  CHECK(eventually([&] { return is_stopping.load(); }));
}

TEST_CASE("a node that lacks the primary cluster key is neither listed nor ready, even as its own seed") {
  const test_pki pki;
  const auto root = make_root();
  const scratch_directory scratch;
  const auto options_with_keys = [&](const std::string& name, const std::vector<std::uint8_t>& keys) {
    auto made = pki.options(name, pki.issue(root, node_named(name)));
    made.cluster_key.clear();
    made.keyring = (scratch.path() / name).string();
    REQUIRE(security::write_private_file("the keyring", made.keyring, to_text(test::keyring_of(keys))));
    return made;
  };
  std::vector<std::uint8_t> seed_keys;
  SUBCASE("the old key is still held") { seed_keys = {2, 1}; }
  SUBCASE("the old key is gone") { seed_keys = {2}; }
  const node seed(options_with_keys("n0", seed_keys));
  auto options = options_with_keys("n1", {1});
  CHECK_THROWS_WITH_AS(node::join(lab::address_of(seed), options),
                       doctest::Contains("the current keyring file"), start_error);

  options.listen = to_string(net::listen_on(*parse_endpoint("127.0.0.1:0")).value().bound);
  options.join = {lab::address_of(seed), options.listen};
  const node self_seeded(options);
  std::this_thread::sleep_for(1s);  // The node counts as joined only after it has checked its name.
  CHECK(eventually([&] { return !self_seeded.joined(); }));
  CHECK(seed.members().size() == 1);
}
