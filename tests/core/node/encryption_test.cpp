// Tests for cluster keys between real nodes: authentication, online key rotation, and rejoining with an
// outdated keyring.
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include <doctest/doctest.h>
#include <unistd.h>

#include <troupe/admin.troupe.hpp>

#include "core/api/lab.hpp"
#include "core/node/key_commands.hpp"
#include "net/security/keyring_file.hpp"

using namespace troupe;
using namespace std::chrono_literals;
using lab::eventually;

namespace {

/// One temporary keyring file per node. The files are removed on destruction.
class keyring_files {
 public:
  explicit keyring_files(const security::keyring& keys) {
    std::string name = "/tmp/troupe-sealed-XXXXXX";
    REQUIRE(::mkdtemp(name.data()) != nullptr);
    directory_ = name;
    for (const auto* node_name : {"n0", "n1", "n2", "n3"})
      REQUIRE(write_keyring_file(path_for(node_name), keys));
  }
  ~keyring_files() {
    for (const auto* node_name : {"n0", "n1", "n2", "n3"}) std::remove(path_for(node_name).c_str());
    ::rmdir(directory_.c_str());
  }
  std::string path_for(const std::string& node_name) const { return directory_ + "/" + node_name; }

 private:
  std::string directory_;
};

security::keyring random_keyring() {
  security::keyring keys;
  REQUIRE(keys.install(security::key::generate()));
  return keys;
}

struct encrypted_cluster {
  encrypted_cluster() {
    for (const auto* name : {"n0", "n1", "n2"}) start(name);
    REQUIRE(eventually([&] { return all_see(3); }));
    // Wait until calls get through, because the router learns of a new member slightly later than the
    // membership protocol does.
    for (const auto& member : nodes) REQUIRE(eventually([&] { return is_reachable(*member); }));
  }

  node& start(const std::string& name) {
    auto options = lab::options_of(name);
    options.pool_threads = 1;
    options.keyring = files.path_for(name);
    for (const auto& member : nodes) options.join.push_back(lab::address_of(*member));
    nodes.push_back(std::make_unique<node>(options));
    nodes.back()->mark_ready();
    return *nodes.back();
  }
  bool all_see(std::size_t count) const {
    for (const auto& member : nodes)
      if (lab::known_replica_count(*member, "troupe.Admin") != count) return false;
    return true;
  }
  bool is_reachable(const node& target) const {
    auto call = nodes[0]->client<admin::Admin>().node().to_node(target.self().node).timeout(100ms);
    return static_cast<bool>(std::move(call).result().wait());
  }
  /// Returns the state of key `id` on `target`: "primary", "held", "retired" or "forgotten". Returns an empty
  /// string if the key is unknown or the call fails.
  std::string key_state_at(const node& target, const std::string& id) const {
    auto call = nodes[0]->client<admin::Admin>().keyring().to_node(target.self().node).timeout(100ms);
    const auto reply = std::move(call).result().wait();
    if (!reply) return "";
    for (const auto key : reply->getKeys())
      if (key.getId() == id.c_str()) return key.getPrimary() ? "primary" : key.getState().cStr();
    return "";
  }
  bool all_report(const std::string& id, const std::string& expected_state) const {
    for (const auto& member : nodes)
      if (key_state_at(*member, id) != expected_state) return false;
    return true;
  }
  /// Encrypts and sends a keyring command, as `troupe keyring` does, and returns the status code.
  code send_command(const node& target, const security::keyring& keys, const std::string& command) const {
    return test::send_key_command(*nodes[0], target, keys, command);
  }
  std::uint64_t counter(const node& target, const std::string& name) const {
    const auto connections =
        nodes[0]->client<admin::Admin>().connections().to_node(target.self().node).result().wait();
    REQUIRE_MESSAGE(connections, connections.error().explain());
    for (const auto entry : connections->getCounters())
      if (entry.getName() == name.c_str()) return entry.getValue();
    return 0;
  }

  security::keyring initial_keys = random_keyring();
  keyring_files files{initial_keys};
  std::vector<std::unique_ptr<node>> nodes;
};

}  // namespace

TEST_CASE("rotated keys are saved to disk and a node that missed the rotation can rejoin") {
  encrypted_cluster cluster;
  const auto old_id = to_string(cluster.initial_keys.primary()->id);
  const auto new_keys = random_keyring();
  const auto new_id = to_string(new_keys.primary()->id);
  cluster.nodes.pop_back();  // Stop n2. Its keyring file remains.
  REQUIRE(eventually([&] { return cluster.all_see(2); }));
  auto observer_options = lab::options_of("");
  observer_options.cluster_key = cluster.initial_keys.primary()->secret->to_text();
  const auto observer = connect(lab::address_of(*cluster.nodes[0]), observer_options);

  REQUIRE(cluster.send_command(*cluster.nodes[1], cluster.initial_keys,
                               "install " + new_keys.primary()->secret->to_text()) == code::ok);
  REQUIRE(eventually([&] { return cluster.all_report(new_id, "held"); }));
  REQUIRE(cluster.send_command(*cluster.nodes[0], cluster.initial_keys, "use " + new_id) == code::ok);
  REQUIRE(eventually([&] { return cluster.all_report(new_id, "primary"); }));
  REQUIRE(cluster.send_command(*cluster.nodes[1], new_keys, "retire " + old_id) == code::ok);
  REQUIRE(eventually([&] { return cluster.all_report(old_id, "retired"); }));
  CHECK(cluster.send_command(*cluster.nodes[0], cluster.initial_keys, "use " + old_id) ==
        code::unauthenticated);
  CHECK(cluster.counter(*cluster.nodes[0], "gossip_suspicions") +
            cluster.counter(*cluster.nodes[1], "gossip_suspicions") ==
        0);
  const auto has_saved_new_key = [&](const std::string& name) {
    const auto keys = security::read_keyring_file(cluster.files.path_for(name));
    return keys && to_string(keys->primary()->id) == new_id;
  };
  CHECK(eventually([&] { return has_saved_new_key("n0") && has_saved_new_key("n1"); }));
  CHECK_FALSE(has_saved_new_key("n2"));

  cluster.start("n2");
  CHECK(eventually([&] { return cluster.all_see(3) && cluster.all_report(new_id, "primary"); }));
  CHECK(eventually([&] { return has_saved_new_key("n2"); }));
  // A running client fetches the new key too, which it needs for a new connection.
  CHECK(eventually([&] {
    return static_cast<bool>(
        observer.client<admin::Admin>().node().to_node(cluster.nodes[2]->self().node).result().wait());
  }));
}

TEST_CASE("only a node or observer with the cluster key can join") {
  encrypted_cluster cluster;
  const auto seed = lab::address_of(*cluster.nodes[0]);
  auto keyless_options = lab::options_of("open", {seed});
  const node keyless_node(keyless_options);
  auto wrong_key_options = lab::options_of("wrong", {seed});
  wrong_key_options.cluster_key = security::key::generate().to_text();
  const node wrong_key_node(wrong_key_options);
  const auto both_rejected = [&] {
    return cluster.counter(*cluster.nodes[0], "handshakes_rejected") > 0 &&
           cluster.counter(*cluster.nodes[0], "handshakes_failed") > 0;
  };
  CHECK(eventually(both_rejected));
  CHECK_FALSE(keyless_node.joined());
  CHECK_FALSE(wrong_key_node.joined());
  CHECK(cluster.all_see(3));
  CHECK_THROWS_WITH_AS(node::join(seed, wrong_key_options),
                       doctest::Contains("rejected this node: the peer rejected this node's cluster key"),
                       start_error);

  auto observer_options = lab::options_of("", {seed});
  observer_options.role = node_role::observer;
  observer_options.cluster_key = cluster.initial_keys.primary()->secret->to_text();
  const node observer(observer_options);
  CHECK(eventually([&] { return lab::known_replica_count(observer, "troupe.Admin") == 3; }));
  observer_options.cluster_key.clear();
  const node keyless_observer(observer_options);
  CHECK_FALSE(eventually([&] { return keyless_observer.joined(); }, std::chrono::milliseconds(300)));
}

TEST_CASE("a node fails to start if its keyring or cluster key is missing or invalid") {
  const keyring_files files(random_keyring());
  auto options = lab::options_of("n0");
  options.keyring = files.path_for("nobody");
  CHECK_THROWS_WITH_AS(node{options}, doctest::Contains("does not exist; create it with 'troupe keyring new"),
                       start_error);
  options.keyring = files.path_for("n0");
  { std::ofstream(options.keyring) << "what is this\n"; }
  CHECK_THROWS_WITH_AS(node{options}, doctest::Contains("line 1"), start_error);
  options.keyring.clear();
  options.cluster_key = "secret";
  CHECK_THROWS_WITH_AS(node{options}, doctest::Contains("option cluster-key"), start_error);
  // If the keyring file does not exist, it is created from `cluster_key`. From then on, the file takes
  // precedence.
  options.cluster_key = security::key::generate().to_text();
  options.keyring = files.path_for("n3");
  std::remove(options.keyring.c_str());
  const auto id = security::key::parse(options.cluster_key).value().id();
  { const node first(options); }
  CHECK(security::read_keyring_file(options.keyring).value().primary()->id == id);
  options.cluster_key = security::key::generate().to_text();
  { const node second(options); }
  CHECK(security::read_keyring_file(options.keyring).value().primary()->id == id);
}
