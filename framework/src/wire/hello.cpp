#include "wire/hello.hpp"

#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/detail/wire/kj_errors.hpp>

#include "base/same_cluster.hpp"
#include "wire/text.hpp"

namespace troupe::wire {

namespace {

static_assert(protocol_version == idl::PROTOCOL_VERSION);
static_assert(static_cast<std::uint16_t>(feature::load_queries) ==
              static_cast<std::uint16_t>(idl::Feature::LOAD_QUERIES));
static_assert(static_cast<std::uint16_t>(feature::redirects) ==
              static_cast<std::uint16_t>(idl::Feature::REDIRECTS));
static_assert(static_cast<std::uint16_t>(feature::sync_pings) ==
              static_cast<std::uint16_t>(idl::Feature::SYNC_PINGS));
static_assert(static_cast<std::uint16_t>(feature::chunks) ==
              static_cast<std::uint16_t>(idl::Feature::CHUNKS));
static_assert(static_cast<std::uint16_t>(feature::streams) ==
              static_cast<std::uint16_t>(idl::Feature::STREAMS));

void write(idl::Identity::Builder to, const identity& who) {
  to.setNode(who.node.value);
  to.setEpoch(who.epoch.value);
}

identity read(idl::Identity::Reader from) { return {node_id{from.getNode()}, epoch{from.getEpoch()}}; }

template <class Struct>
void write_features(Struct to, feature_set what) {
  std::vector<idl::Feature> all;
  for (std::uint16_t number = 0; number < feature_count; ++number)
    if (what.has(static_cast<feature>(number))) all.push_back(static_cast<idl::Feature>(number));
  auto list = to.initFeatures(static_cast<capnp::uint>(all.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) list.set(i, all[i]);
}

template <class Struct>
feature_set read_features(Struct from) {
  if (!from.hasFeatures()) return feature_set::baseline();
  feature_set known;
  for (const auto each : from.getFeatures()) {
    const auto number = static_cast<std::uint16_t>(each);
    if (number < feature_count) known = known.with(static_cast<feature>(number));
  }
  return known;
}

result<std::string> read_cluster(capnp::Text::Reader from) {
  if (from.size() == 0) return std::string();
  return read_name(from, cluster_name_bytes_max, "a cluster's name");
}

result<hello> read(idl::Hello::Reader from) {
  hello what;
  what.version = from.getVersion();
  if (what.version != protocol_version) return what;
  auto cluster = read_cluster(from.getCluster());
  if (!cluster) return cluster.error();
  auto name = read_name(from.getName(), node_name_bytes_max, "a node's name");
  if (!name) return name.error();
  what.cluster = std::move(*cluster);
  what.name = std::move(*name);
  what.from = read(from.getFrom());
  if (!what.from.node) return bad("a hello from nobody");
  what.features = read_features(from);
  return what;
}

result<welcome> read(idl::Welcome::Reader from) {
  welcome what;
  what.version = from.getVersion();
  if (what.version != protocol_version) return what;
  auto cluster = read_cluster(from.getCluster());
  if (!cluster) return cluster.error();
  auto name = read_name(from.getName(), node_name_bytes_max, "a node's name");
  if (!name) return name.error();
  what.cluster = std::move(*cluster);
  what.name = std::move(*name);
  what.from = read(from.getFrom());
  if (!what.from.node) return bad("a welcome from nobody");
  what.features = read_features(from);
  return what;
}

error read(idl::Rejection::Reader from) {
  const auto how = code_from_wire(from.getCode());
  return {how == code::ok ? code::unknown : how, std::string(reason_in(from.getMessage()))};
}

/// Nothing where both are the same.
std::optional<error> compare_versions(const std::string& accepting, std::uint16_t theirs,
                                      const std::string& connecting, std::uint16_t ours) {
  if (theirs == ours) return std::nullopt;
  const auto& older = theirs < ours ? accepting : connecting;
  const auto& newer = theirs < ours ? connecting : accepting;
  return error{code::failed_precondition, accepting + " speaks protocol version " + std::to_string(theirs) +
                                              ", " + connecting + " version " + std::to_string(ours) +
                                              ": bring " + older + " to the release of " + newer};
}

/// What a certificate says, against what its owner does.
std::optional<error> compare_names(const principal& shown, const std::string& cluster,
                                   const std::string& name, node_id id) {
  if (!cluster.empty())
    if (const auto same = check_same_cluster(shown, cluster); !same) return same.error();
  const bool is_node = shown.kind == principal_kind::node;
  if (is_node && shown.name != name)
    return error{code::permission_denied,
                 "node '" + name + "' shows the certificate of " + to_string(shown) +
                     ": give each node its own (programs that only call: a client's)"};
  if (id != (is_node ? node_id_of(shown.cluster, name) : observer_id_of(shown.cluster, name, &shown)))
    return error{code::permission_denied,
                 to_string(shown) + " claims to be another node than its certificate says"};
  return std::nullopt;
}

}  // namespace

void write(capnp::MessageBuilder& to, const hello& what) {
  auto said = to.initRoot<idl::Frame>().initHello();
  said.setVersion(what.version);
  fill(said.initCluster(size_of(what.cluster)), what.cluster);
  fill(said.initName(size_of(what.name)), what.name);
  write(said.getFrom(), what.from);
  write_features(said, what.features);
}

result<hello> read_hello(const message& from) {
  if (from.kind() != frame_kind::hello) return bad("the peer did not begin with a hello");
  result<hello> outcome{hello{}};
  const auto whole =
      catching_kj("a hello that cannot be read", [&] { outcome = read(from.root().getHello()); });
  if (!whole) return whole.error();
  return outcome;
}

void write(capnp::MessageBuilder& to, const welcome& what) {
  auto said = to.initRoot<idl::Frame>().initWelcome();
  said.setVersion(what.version);
  fill(said.initCluster(size_of(what.cluster)), what.cluster);
  fill(said.initName(size_of(what.name)), what.name);
  write(said.getFrom(), what.from);
  write_features(said, what.features);
}

void write(capnp::MessageBuilder& to, const refusal& what) {
  auto said = to.initRoot<idl::Frame>().initRejection();
  said.setCode(static_cast<std::uint16_t>(what.why.code));
  fill(said.initMessage(size_of(what.why.message)), what.why.message);
}

result<welcome> read_welcome(const message& from) {
  result<welcome> outcome{bad("the peer did not answer hello with welcome")};
  const auto whole = catching_kj("an answer to hello that cannot be read", [&] {
    if (from.kind() == frame_kind::refusal) outcome = read(from.root().getRejection());
    if (from.kind() == frame_kind::welcome) outcome = read(from.root().getWelcome());
  });
  if (!whole) return whole.error();
  return outcome;
}

node_id observer_id_of(std::string_view cluster, std::string_view name, const principal* shown) {
  const auto whose = shown == nullptr ? "observer" : shown->kind + ":" + shown->name;
  return node_id_of(cluster, whose + " " + std::string(name));
}

result<feature_set> agree(const hello& caller, const hello& own, const principal* shown) {
  if (const auto differ =
          compare_versions("node " + own.name, own.version, "the calling node", caller.version))
    return *differ;
  if (!caller.cluster.empty() && caller.cluster != own.cluster)
    return error{code::permission_denied, "node " + own.name + " belongs to cluster '" + own.cluster +
                                              "', the caller to '" + caller.cluster +
                                              "': check the address, or the cluster's name"};
  if (shown != nullptr)
    if (const auto differ = compare_names(*shown, own.cluster, caller.name, caller.from.node)) return *differ;
  return caller.features & own.features;
}

result<feature_set> agree(const welcome& answer, const hello& own, const principal* shown) {
  if (const auto differ =
          compare_versions("the node that answers", answer.version, "node " + own.name, own.version))
    return *differ;
  if (shown != nullptr) {
    if (shown->kind != principal_kind::node)
      return error{code::permission_denied,
                   "who answers shows the certificate of " + to_string(*shown) + ", which is no node's"};
    if (const auto differ = compare_names(*shown, own.cluster.empty() ? answer.cluster : own.cluster,
                                          answer.name, answer.from.node))
      return *differ;
  }
  return answer.features & own.features;
}

welcome welcome_of(const hello& own) { return {own.version, own.from, own.name, own.features, own.cluster}; }

}  // namespace troupe::wire
