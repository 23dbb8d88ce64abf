// Nodes with certificates, over real sockets: who gets in as whom, and how certificates and roots are
// replaced.
#include <cstdio>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>
#include <sys/stat.h>

#include <troupe/admin.troupe.hpp>
#include <troupe/detail/wire/stream.hpp>

#include "membership/codec/gossip_codec.hpp"
#include "node/registry.hpp"
#include "node/stranger_fixture.hpp"
#include "security/certificates_fixture.hpp"

using namespace troupe;
using namespace std::chrono_literals;
using lab::eventually;
using test::make_root;
using test::registry;

namespace {

principal node_named(const std::string& name) { return {"lab", "node", name}; }

/// Why `options` do not get in; empty: they do.
std::string refusal_of(node_options options, const std::string& seed) {
  try {
    (void)connect(seed, std::move(options));
    return "";
  } catch (const start_error& problem) {
    return problem.what();
  }
}

bool tells(const std::string& text, const char* part) { return text.find(part) != std::string::npos; }

}  // namespace

TEST_CASE("certificates and their root are replaced while calls run, and none fails") {
  const registry files;
  const auto old = make_root();
  const auto fresh = make_root();
  const auto told = std::make_shared<lab::notes>();
  std::vector<std::unique_ptr<node>> nodes;
  std::string seed;
  for (const std::string name : {"n0", "n1", "n2"}) {
    nodes.push_back(std::make_unique<node>(files.options(name, files.issue(old, node_named(name)), seed)));
    lab::host_bench(*nodes.back(), told);
    nodes.back()->mark_ready();
    seed = lab::address_of(*nodes[0]);
  }
  const auto client_of = [&](const std::string& signer, const std::string& others) {
    return files.options("", files.issue(signer, {"lab", "client", "web"}, others));
  };
  const auto caller = connect(seed, client_of(old, fresh));
  REQUIRE(eventually([&] { return lab::servers_known(caller, "lab.Bench") == 3; }));
  lab::chatter calls(caller);
  const auto replace_all = [&](const std::string& signer, const std::string& others) {
    for (const auto& each : nodes) files.issue(signer, node_named(each->name()), others);
  };
  const auto cut_all = [&] {
    for (const auto& each : nodes) lab::cut_links_to(each->address());
  };
  const auto all_let_in = [&](const std::string& signer, const std::string& others) {
    return eventually([&] {
      for (const auto& each : nodes)
        if (!refusal_of(client_of(signer, others), lab::address_of(*each)).empty()) return false;
      return true;
    });
  };
  replace_all(old, fresh);  // they believe both
  CHECK(all_let_in(fresh, old));
  cut_all();
  replace_all(fresh, old);  // and show the new one's
  CHECK(all_let_in(fresh, ""));
  cut_all();
  replace_all(fresh, "");  // and believe no other one
  CHECK(eventually([&] { return !refusal_of(client_of(old, fresh), seed).empty(); }));
  const auto [done, failed] = calls.stop();
  CHECK(done >= 100);
  CHECK(failed == 0);
}

TEST_CASE("a running node keeps its certificate where the new one would cut it off, or is none") {
  const registry files;
  const auto root = make_root();
  const auto file = files.issue(root, node_named("n0"));
  node first(files.options("n0", file));
  lab::host_bench(first, std::make_shared<lab::notes>());
  first.mark_ready();
  const auto lets_in = [&] {
    return refusal_of(files.options("", files.issue(root, {"lab", "client", "web"})), lab::address_of(first))
        .empty();
  };
  files.issue(make_root(), node_named("n0"));
  std::this_thread::sleep_for(1500ms);  // it looks once a second
  CHECK(lets_in());
  REQUIRE(std::remove(file.c_str()) == 0);
  REQUIRE(::mkfifo(file.c_str(), 0600) == 0);
  std::this_thread::sleep_for(1500ms);
  CHECK(lets_in());
}

TEST_CASE("a node follows the updates of a Secret, except one whose key and certificate do not match") {
  const registry files;
  const auto old_ca = test::test_certificate::root();
  const auto new_ca = test::test_certificate::root();
  const auto options_for = [&](const std::string& name, const test::secret_volume& secret) {
    auto options = files.options(name, secret.files().certificate);
    options.trust.certificate_key = secret.files().key;
    options.trust.certificate_authority = secret.files().authority;
    return options;
  };
  const auto own = old_ca.issue({"URI:spiffe://lab/node/n0"});
  const auto wrong_key = old_ca.issue({}).key_pem;
  test::secret_volume secret;
  secret.update(wrong_key, own.pem, old_ca.pem);
  CHECK_THROWS_WITH_AS(node(options_for("n0", secret)),
                       doctest::Contains("no certificate of its private key"), start_error);
  secret.update(own.key_pem, own.pem, old_ca.pem);
  node server(options_for("n0", secret));
  server.mark_ready();
  const auto admits = [&](const test::test_certificate& ca) {
    const auto client = ca.issue({"URI:spiffe://lab/client/web"});
    test::secret_volume client_secret;
    client_secret.update(client.key_pem, client.pem, old_ca.pem + ca.pem);
    return refusal_of(options_for("", client_secret), lab::address_of(server)).empty();
  };
  secret.update(wrong_key, own.pem, new_ca.pem);
  std::this_thread::sleep_for(1200ms);  // the files are checked once a second
  CHECK(admits(old_ca));
  const auto renewed = old_ca.issue({"URI:spiffe://lab/node/n0"});
  const auto new_issuer = new_ca.issue({.common_name = "issuer", .is_ca = true});
  CHECK_FALSE(admits(new_issuer));
  secret.update(renewed.key_pem, renewed.pem, old_ca.pem + new_issuer.pem);
  CHECK(eventually([&] { return admits(new_issuer); }));
}

TEST_CASE("who shows no certificate, or somebody else's, gets in nowhere and hears why") {
  const registry files;
  const auto root = make_root();
  const auto file = files.issue(root, node_named("n0"));
  node first(files.options("n0", file));
  first.mark_ready();
  const auto seed = lab::address_of(first);
  CHECK(tells(refusal_of(files.options("", ""), seed), "give this node a certificate, too"));
  CHECK(tells(refusal_of(files.options("", file), seed), "shows the certificate of spiffe://lab/node/n0"));
  const auto foreign = files.issue(make_root(), {"lab", "operator", "eve"}, root);
  CHECK(tells(refusal_of(files.options("", foreign), seed), "does not believe this node's certificate"));
  CHECK(refusal_of(files.options("", files.issue(root, {"lab", "operator", "ann"})), seed).empty());
  CHECK_THROWS_WITH_AS(node(files.options("n1", file)), doctest::Contains("is that of spiffe://lab/node/n0"),
                       start_error);
  auto keyless = files.options("n0", file);
  keyless.cluster_key.clear();
  CHECK_THROWS_WITH_AS(node{keyless}, doctest::Contains("needs the cluster's key as well"), start_error);
}

TEST_CASE("who may call what follows from rules, and orders are for operators") {
  const registry files;
  const auto root = make_root();
  const auto told = std::make_shared<lab::notes>();
  auto options = files.options("n0", files.issue(root, node_named("n0")));
  options.trust.allow = {"lab.Bench.echo: client:web role:clerk"};
  options.trust.roles = {"clerk: operator:ann"};
  node served(options);
  lab::host_bench(served, told);
  served.mark_ready();
  const auto as = [&](const char* kind, const char* name) {
    return connect(lab::address_of(served), files.options("", files.issue(root, {"lab", kind, name})));
  };
  const auto echoes = [&](const node& from) {
    const auto reply = from.client<lab::Bench>().echo("x").wait();
    return reply ? code::ok : reply.error().code;
  };
  const auto drains = [&](const node& from) {
    const auto reply = from.client<admin::Admin>()
                           .join([](auto params) { params.initSeeds(0); })
                           .to_node(served.self().node)
                           .wait();
    return reply ? code::ok : reply.error().code;
  };
  const auto web = as("client", "web");
  const auto other = as("client", "other");
  const auto ann = as("operator", "ann");
  CHECK(echoes(web) == code::ok);
  CHECK(echoes(ann) == code::ok);
  CHECK(echoes(other) == code::permission_denied);
  CHECK(told->executed == 2);
  const auto refused = other.client<lab::Bench>().echo("x").wait();
  REQUIRE_FALSE(refused);
  CHECK(refused.error().message ==
        "client:other may not call lab.Bench.echo: not listed in the allow rule "
        "'lab.Bench.echo: client:web role:clerk'");
  CHECK(other.client<lab::Bench>().about("").wait());  // nobody has a rule for it
  CHECK(drains(web) == code::permission_denied);
  CHECK(drains(ann) == code::ok);
  const auto may = [&](const char* who, const char* method) {
    const auto reply =
        web.client<admin::Admin>().mayCall(who, "lab.Bench", method).to_node(served.self().node).wait();
    return reply && reply->getAllowed();
  };
  CHECK(may("client:web", "echo"));
  CHECK_FALSE(may("node:n0", "echo"));
}

TEST_CASE("a handler hears who began the chain of calls, as the node between claims") {
  const registry files;
  const auto root = make_root();
  node front(files.options("n0", files.issue(root, node_named("n0"))));
  lab::host_bench(front, std::make_shared<lab::notes>());
  node back(files.options("n1", files.issue(root, node_named("n1")), lab::address_of(front)));
  back.host<lab::aide>({}, "n1");
  REQUIRE(eventually([&] { return lab::servers_known(front, "lab.Aide") == 1; }));
  const auto web =
      connect(lab::address_of(front), files.options("", files.issue(root, {"lab", "client", "web"})));
  const auto reply = web.client<lab::Bench>().relay("").wait();
  REQUIRE_MESSAGE(reply, reply.error().explain());
  CHECK(reply->getFacts().getCaller() == "n0");
  CHECK(reply->getFacts().getFirstCaller() == "spiffe://lab/client/web");
}

TEST_CASE("a client needs no key, is called what it has shown, and gets in until its certificate ends") {
  const registry files;
  const auto root = make_root();
  node served(files.options("", files.issue(root, node_named("n0"))));
  CHECK(served.name() == "n0");  // as its certificate says
  lab::host_bench(served, std::make_shared<lab::notes>());
  served.mark_ready();
  auto options = files.options("n0", files.issue(root, {"lab", "client", "web"}, "", 3s));
  options.cluster_key.clear();
  const auto web = connect(lab::address_of(served), options);
  const auto reply = web.client<lab::Bench>().about("").wait();
  REQUIRE_MESSAGE(reply, reply.error().explain());
  CHECK(reply->getFacts().getCaller() == "client:web");
  CHECK(eventually([&] { return !web.client<lab::Bench>().echo("x").wait(); }));
}

TEST_CASE("a certificate speaks for nobody else: neither as another node, nor for a client in membership") {
  const registry files;
  const auto root = make_root();
  node served(files.options("n0", files.issue(root, node_named("n0"))));
  const auto by = [&](const principal& who) {
    return test::raw_peer(served.address(), security::read_credentials_file(files.issue(root, who)).value());
  };
  const auto victim = node_id_of("lab", "n0");
  {
    auto thief = by(node_named("n1"));
    thief.say(wire::hello{.cluster = "lab", .from = {victim, {1}}, .name = "n1"});
    const auto answer = thief.hear();
    REQUIRE(answer);
    CHECK(tells(wire::read_welcome(*answer).error().message, "claims to be another node"));
  }
  const principal web{"lab", "client", "web"};
  const auto calling_itself = [&](node_id id) {
    return wire::hello{.cluster = "lab", .from = {id, {1}}, .name = "some"};
  };
  {
    // Or it could give its calls the names of another one's.
    const principal other{"lab", "client", "other"};
    for (const auto id :
         {victim, wire::observer_id_of("lab", "some", &other), wire::observer_id_of("lab", "some")}) {
      auto thief = by(web);
      thief.say(calling_itself(id));
      const auto answer = thief.hear();
      REQUIRE(answer);
      CHECK(tells(wire::read_welcome(*answer).error().message, "claims to be another"));
    }
  }
  const auto is_cut_for = [&](const membership::sync_message& what) {
    auto client = by(web);
    client.introduce(calling_itself(wire::observer_id_of("lab", "some", &web)));
    client.send(wire::sync_frame(membership::encode(what, membership::cluster_hash("lab"))));
    return client.is_closed();
  };
  membership::sync_message speaks;
  speaks.kind = membership::sync_kind::open;
  speaks.from = {victim, {1}};
  CHECK(is_cut_for(speaks));
  membership::sync_message tells_facts;
  tells_facts.kind = membership::sync_kind::open;
  tells_facts.tombstones.push_back({{victim, {1}}, 1, 0, membership::state::dead});
  CHECK(is_cut_for(tells_facts));
  // A node's certificate alone, without the key, opens no membership either.
  auto robbed = by(node_named("n1"));
  robbed.introduce({.cluster = "lab", .from = {node_id_of("lab", "n1"), {1}}, .name = "n1"});
  speaks.from = {node_id_of("lab", "n1"), {1}};
  robbed.send(wire::sync_frame(membership::encode(speaks, membership::cluster_hash("lab"))));
  CHECK(robbed.is_closed());
  CHECK(served.members().size() == 1);
}
