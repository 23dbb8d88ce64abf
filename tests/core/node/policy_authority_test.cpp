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

TEST_CASE("a replica gets its age once a policy file that was too large to announce no longer names it") {
  const auto policies_from = [](int first) {
    std::string text;
    for (int service = first; service < 5; ++service)
      for (int method = 0; method < 100; ++method)
        text += fmt::format("[service.\"lab.Aide.{}\".method.{:m>110}]\ntimeout = \"1s\"\n", service, method);
    return text;
  };
  const scratch_directory directory;
  auto options = lab::options_of("server");
  options.traffic_policy = directory.write("policy.toml", policies_from(0)).string();
  node server(options);
  for (int service = 4; service >= 0; --service)
    server.host<lab::aide>({.name = fmt::format("lab.Aide.{}", service)}, server.name());
  const auto serving_since = [&] {
    const auto versions = inside(server).replicas.versions_of("lab.Aide.0");
    return versions.empty() ? std::nullopt : std::optional(versions.front().serving_since);
  };
  REQUIRE(eventually([&] { return serving_since() == 0U; }));

  directory.write("policy.toml", policies_from(1));
  CHECK(eventually([&] { return serving_since() > 0U; }));
}

}  // namespace policy_authority_test
