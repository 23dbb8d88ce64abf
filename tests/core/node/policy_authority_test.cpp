// Tests who can change a traffic policy in a cluster with certificates, and how restarts and reloads
// affect policies.
#include <fstream>

#include "core/node/test_pki.hpp"
#include "net/security/signature.hpp"
#include "node/admin/managed_node.hpp"
#include "node/admin/policy_manager.hpp"
#include "node/node_access.hpp"
#include "runtime/blocking.hpp"
#include "runtime/clock.hpp"

namespace policy_authority_test {

using namespace troupe;
using lab::eventually;

const std::string rate_limit = "[service.\"lab.Bench\"]\nrate_limit = 5\n";

managed_node& inside(const node& member) { return node_access(member).managed(); }

std::uint64_t version_on(const node& member) {
  const auto current = node_access(member).traffic_policies();
  return current.empty() ? 0 : current.front().version;
}

result<void> apply_at(const node& member, const policy_revision& revision) {
  return runtime::block_on_callback<result<void>>(
      [&](auto respond) { inside(member).policies().add({revision}, respond); });
}

struct certified_cluster {
  node_options options_of(const std::string& name, const node* seed = nullptr) const {
    auto options =
        pki.options(name, pki.issue(root, {"lab", "node", name}), seed ? lab::address_of(*seed) : "");
    options.state_directory = (state.path() / name).string();
    return options;
  }
  policy_revision signed_by(const principal& signer, std::uint64_t version, const std::string& ca) const {
    policy_revision revision{"lab.Bench", version, runtime::wall_micros(), short_name(signer), rate_limit};
    revision.signature = security::sign(signed_bytes_of(revision),
                                        security::read_credentials({pki.issue(ca, signer)}).value());
    return revision;
  }

  test::test_pki pki;
  scratch_directory state;
  std::string root = test::make_root();
  principal ann{"lab", "operator", "ann"};
};

TEST_CASE_FIXTURE(certified_cluster, "a malicious node can neither seize nor block a traffic policy") {
  const node honest(options_of("honest")), rogue(options_of("rogue", &honest));
  REQUIRE(eventually([&] { return rogue.members().size() == 2; }));
  auto altered = signed_by(ann, 1, root), without_signature = altered;
  altered.version = 1000;
  without_signature.signature.clear();
  const std::vector forgeries{altered, without_signature, signed_by({"lab", "node", "eve"}, 1, root),
                              signed_by({"lab", "client", "eve"}, 1, root),
                              signed_by(ann, 1, test::make_root())};
  const auto store = inside(rogue).policies().store();
  const auto forge = [&] {
    store->check_origin = [](const auto&) { return result<void>(); };
    for (const auto& forgery : forgeries) store->merge({encode_revision(forgery)});
    return result<void>();
  };
  REQUIRE(runtime::block_on_callback<result<void>>(
      [&](auto respond) { inside(rogue).gossip().change_value(forge, respond); }));
  for (const auto& forgery : forgeries)
    CHECK(apply_at(honest, forgery).error().code == code::failed_precondition);

  const node joiner(options_of("joiner", &rogue));
  for (const auto* victim : {&honest, &joiner}) {
    REQUIRE(eventually([&] { return inside(*victim).policies().rejected_count() >= forgeries.size(); }));
    CHECK(version_on(*victim) == 0);
  }
  CHECK(version_on(connect(lab::address_of(rogue),
                           pki.options("", pki.issue(root, {"lab", "client", "web"})))) == 0);
  REQUIRE(apply_at(honest, signed_by(ann, 1, root)));
  CHECK(eventually([&] { return version_on(joiner) == 1; }));
}

TEST_CASE_FIXTURE(certified_cluster, "a saved traffic policy survives a restart and a new CA") {
  REQUIRE(apply_at(node(options_of("a")), signed_by(ann, 1, root)));
  CHECK(version_on(node(options_of("a"))) == 1);
  root = test::make_root();
  {
    const node restarted(options_of("a")), added(options_of("b", &restarted));
    CHECK(version_on(restarted) == 1);
    CHECK(eventually([&] { return !inside(restarted).disagreements.list().empty(); }));
    REQUIRE(apply_at(restarted, signed_by(ann, 2, root)));
    CHECK(eventually([&] { return version_on(added) == 2; }));
  }
  std::ofstream(state.path() / "a/lab.policies", std::ios::app) << "damage";
  CHECK_THROWS_AS(node{options_of("a")}, start_error);
}

/// Has policies for up to five services. A node can announce four of them.
struct large_policies {
  static std::string name_of(int service) { return fmt::format("lab.Aide.{}", service); }
  std::string write_policies(int services) const {
    std::string text;
    for (int service = 0; service < services; ++service)
      for (int method = 0; method < 100; ++method)
        text += fmt::format("[service.\"{}\".method.{:m>110}]\ntimeout = \"1s\"\n", name_of(service), method);
    return directory.write("policy.toml", text).string();
  }
  node start_with_policies(int services) const {
    auto options = lab::options_of("server");
    options.traffic_policy = write_policies(services);
    return node(options);
  }
  static void host(node& server, int service) {
    server.host<lab::aide>({.name = name_of(service)}, server.name());
  }
  static bool announces_policy(const node& server, int service) {
    return !policy_file_for_callers(inside(server).replicas, name_of(service)).empty();
  }

  scratch_directory directory;
};

TEST_CASE_FIXTURE(large_policies, "a service does not start if its policy is too large to announce") {
  auto server = start_with_policies(5);
  for (int service = 0; service < 4; ++service) host(server, service);
  CHECK_THROWS_WITH_AS(host(server, 4), doctest::Contains("troupe policy apply"), start_error);
  for (int service = 0; service < 4; ++service)
    CHECK(eventually([&] { return announces_policy(server, service); }));
}

TEST_CASE_FIXTURE(large_policies, "a node keeps its policy file if the new one is too large to announce") {
  auto server = start_with_policies(3);
  for (int service = 0; service < 5; ++service) host(server, service);
  const auto keeps_old_file = [&] {
    return std::ranges::any_of(inside(server).disagreements.list(), [](const auto& entry) {
      return entry.second.find("keeps its old policy file") != std::string::npos;
    });
  };
  write_policies(5);
  REQUIRE(eventually(keeps_old_file));
  CHECK(announces_policy(server, 2));
  CHECK_FALSE(announces_policy(server, 3));

  write_policies(4);
  CHECK(eventually([&] { return announces_policy(server, 3) && !keeps_old_file(); }));
}

}  // namespace policy_authority_test
