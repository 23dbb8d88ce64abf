// Who gets into a private cluster, tried with OpenSSL's own client and with a stranger's bytes.
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdio>
#include <functional>
#include <memory>
#include <string>

#include <doctest/doctest.h>

#include "node/registry.hpp"
#include "node/stranger_fixture.hpp"
#include "security/cipher.hpp"
#include "security/key.hpp"

using namespace troupe;
using test::fortress;

namespace {

/// What `openssl s_client` says, with these arguments.
std::string openssl_says(const endpoint& to, const std::string& arguments) {
  const auto command =
      "timeout 10 openssl s_client -connect " + to_string(to) + " " + arguments + " </dev/null 2>&1";
  std::FILE* const from = ::popen(command.c_str(), "r");
  REQUIRE(from != nullptr);
  std::string text;
  std::array<char, 256> part{};
  while (std::fgets(part.data(), static_cast<int>(part.size()), from) != nullptr) text += part.data();
  ::pclose(from);
  return text;
}

/// The secret and the name of a key, as framework/docs/security.md has them.
std::string offer(const security::key& key) {
  constexpr std::array<std::byte, 32> no_salt{};
  const auto secret = security::cipher().derive(key, no_salt, "troupe link, 1");
  std::string hex;
  for (const auto byte : secret.secret()) hex += to_hex(byte).substr(14);
  return "-psk_identity " + to_string(key.id()) + " -psk " + hex;
}

bool contains(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

struct private_fortress {
  security::key key = security::key::generate();
  fortress it{[this](node_options& options) { options.cluster_key = key.to_text(); }, key.to_text()};
};

/// Three nodes that are started anew one after the other, each time with what `change` makes of the options.
class moving_cluster {
 public:
  explicit moving_cluster(const std::string& key = "") {
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      options_[i] = lab::options_of("n" + std::to_string(i));
      options_[i].cluster_key = key;
      if (i > 0) options_[i].join = {options_[0].listen};
      start(i);
      options_[i].listen = lab::address_of(*nodes_[i]);
    }
    options_[0].join = {options_[1].listen};
  }

  void change(const std::function<void(node_options&)>& how, const node& seen_by) {
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      nodes_[i]->stop();
      nodes_[i] = nullptr;
      how(options_[i]);
      start(i);
      REQUIRE(lab::eventually([&] { return all_see_all(seen_by); }));
    }
  }

  std::string address() const { return options_[0].listen; }

 private:
  void start(std::size_t which) {
    nodes_[which] = std::make_unique<node>(options_[which]);
    lab::host_bench(*nodes_[which], told_);
    nodes_[which]->mark_ready();
  }
  bool all_see_all(const node& caller) const {
    if (lab::servers_known(caller, "lab.Bench") != nodes_.size()) return false;
    return std::all_of(nodes_.begin(), nodes_.end(), [&](const auto& each) {
      return lab::servers_known(*each, "lab.Bench") == nodes_.size();
    });
  }

  std::shared_ptr<lab::notes> told_ = std::make_shared<lab::notes>();
  std::array<node_options, 3> options_;
  std::array<std::unique_ptr<node>, 3> nodes_;
};

}  // namespace

TEST_CASE("OpenSSL's client gets in with the cluster's key by TLS 1.3, and with nothing else") {
  private_fortress under;
  const auto at = under.it.server->address();
  const std::string suite = " -tls1_3 -ciphersuites TLS_AES_128_GCM_SHA256 ";
  CHECK(contains(openssl_says(at, suite + offer(under.key)),
                 "Reused, TLSv1.3, Cipher is TLS_AES_128_GCM_SHA256"));
  for (const auto& other : {std::string(), offer(security::key::generate()),
                            "-psk_identity " + to_string(under.key.id()) + " -psk 0123456789abcdef"}) {
    CAPTURE(other);
    CHECK(contains(openssl_says(at, suite + other), "Cipher is (NONE)"));
  }
  CHECK(contains(openssl_says(at, "-tls1_2"), "Cipher is (NONE)"));
  CHECK(under.it.counter("handshakes_failed") == 4);
  CHECK(under.it.works());
}

TEST_CASE("a stranger is told what is missing, and not whose cluster it is") {
  private_fortress under;
  test::raw_peer peer(under.it.server->address());
  peer.hello();
  const auto answer = peer.hear();
  REQUIRE(answer);
  const auto refused = wire::read_welcome(*answer);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == code::unauthenticated);
  CHECK(contains(refused.error().message, "this cluster is private"));
  CHECK_FALSE(contains(refused.error().message, "lab"));
  CHECK(peer.is_closed());
  const auto before = under.it.told->executed.load();
  test::raw_peer rude(under.it.server->address());
  capnp::MallocMessageBuilder message;
  test::request_in(message, 1, 0).getParams().initAs<lab::Bench::EchoParams>();
  rude.send(message);
  CHECK(rude.is_closed());
  CHECK(under.it.told->executed == before);
}

TEST_CASE("a node without a key listens on its own machine alone, unless it is told otherwise") {
  auto options = lab::options_of("open");
  options.listen = "0.0.0.0:0";
  options.advertise = "127.0.0.1:0";
  CHECK_THROWS_WITH_AS(node{options}, doctest::Contains("needs the cluster's key"), start_error);
  options.trust.insecure = true;
  CHECK_NOTHROW(node{options});
  options.trust.insecure = false;
  options.cluster_key = security::key::generate().to_text();
  CHECK_NOTHROW(node{options});
}

TEST_CASE("a plain hello of any length is not mistaken for TLS") {
  const node server(lab::options_of("plain"));
  for (std::size_t length = 1; length <= 64; length += 7) {
    CAPTURE(length);
    auto hello = test::stranger();
    hello.name.assign(length, 'n');
    test::raw_peer(server.address()).introduce(hello);
  }
}

TEST_CASE("a running cluster gets its first key one node after the other, and no call fails") {
  moving_cluster nodes;
  const auto key = security::key::generate().to_text();
  auto options = lab::options_of("");
  options.cluster_key = key;
  options.trust.tls = net::tls_mode::permissive;
  const auto caller = connect(nodes.address(), options);
  lab::chatter calls(caller);
  nodes.change(
      [&](node_options& each) {
        each.cluster_key = key;
        each.trust.tls = net::tls_mode::permissive;
      },
      caller);
  CHECK_NOTHROW(connect(nodes.address(), lab::options_of("")));
  nodes.change([](node_options& each) { each.trust.tls = net::tls_mode::strict; }, caller);
  CHECK_THROWS_AS(connect(nodes.address(), lab::options_of("")), start_error);
  const auto [done, failed] = calls.stop();
  CHECK(done >= 100);
  CHECK(failed == 0);
}

TEST_CASE("a running cluster gets certificates one node after the other, then its clients do") {
  const test::registry files;
  const auto key = security::key::generate().to_text();
  const auto root = test::make_root();
  moving_cluster nodes(key);
  auto by_key = lab::options_of("");
  by_key.cluster_key = key;
  auto by_certificate = lab::options_of("");
  by_certificate.trust.certificate = files.issue(root, {"lab", "client", "web"});
  const auto before = connect(nodes.address(), by_key);
  nodes.change(
      [&](node_options& each) {
        each.trust.certificate = files.issue(root, {"lab", "node", each.name});
        each.trust.tls = net::tls_mode::keys;
      },
      before);
  CHECK(before.client<lab::Bench>().echo("x").wait());
  const auto after = connect(nodes.address(), by_certificate);
  nodes.change([](node_options& each) { each.trust.tls = net::tls_mode::strict; }, after);
  CHECK(after.client<lab::Bench>().echo("x").wait());
  CHECK_THROWS_AS(connect(nodes.address(), by_key), start_error);
}
