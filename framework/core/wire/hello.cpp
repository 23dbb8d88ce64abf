#include "wire/hello.hpp"

#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/call.capnp.h>

#include "base/same_cluster.hpp"
#include "wire/kj_errors.hpp"
#include "wire/text.hpp"

namespace troupe::wire {

namespace {

static_assert(protocol_version == idl::PROTOCOL_VERSION);
static_assert(static_cast<std::uint16_t>(feature::test) == static_cast<std::uint16_t>(idl::Feature::TEST));

void write(idl::Identity::Builder builder, const identity& id) {
  builder.setNode(id.node.value);
  builder.setEpoch(id.epoch.value);
}

identity read(idl::Identity::Reader reader) { return {node_id{reader.getNode()}, epoch{reader.getEpoch()}}; }

template <class Struct>
void write_features(Struct builder, feature_set features) {
  std::vector<idl::Feature> wire_features;
  for (std::uint16_t number = 0; number < feature_count; ++number)
    if (features.has(static_cast<feature>(number)))
      wire_features.push_back(static_cast<idl::Feature>(number));
  auto list = builder.initFeatures(static_cast<capnp::uint>(wire_features.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) list.set(i, wire_features[i]);
}

template <class Struct>
feature_set read_features(Struct reader) {
  feature_set features;
  for (const auto wire_feature : reader.getFeatures()) {
    const auto number = static_cast<std::uint16_t>(wire_feature);
    if (number < feature_count) features = features.with(static_cast<feature>(number));
  }
  return features;
}

result<std::string> read_cluster(capnp::Text::Reader reader) {
  if (reader.size() == 0) return std::string();
  return read_name(reader, max_cluster_name_bytes, "the cluster name");
}

result<hello> read(idl::Hello::Reader reader) {
  hello parsed;
  parsed.version = reader.getVersion();
  if (parsed.version != protocol_version) return parsed;
  auto cluster = read_cluster(reader.getCluster());
  if (!cluster) return cluster.error();
  auto name = read_name(reader.getName(), max_node_name_bytes, "the node name");
  if (!name) return name.error();
  parsed.cluster = std::move(*cluster);
  parsed.name = std::move(*name);
  parsed.from = read(reader.getFrom());
  if (!parsed.from.node) return protocol_error("the handshake request has no node id");
  constexpr std::uint64_t min_message_size = 1024;  // the lowest value of the option, which fits any error
  if (reader.getMaxMessageSize() > 0)
    parsed.max_message_size = std::max(reader.getMaxMessageSize(), min_message_size);
  parsed.features = read_features(reader);
  return parsed;
}

result<welcome> read(idl::Welcome::Reader reader) {
  welcome parsed;
  parsed.version = reader.getVersion();
  if (parsed.version != protocol_version) return parsed;
  auto cluster = read_cluster(reader.getCluster());
  if (!cluster) return cluster.error();
  auto name = read_name(reader.getName(), max_node_name_bytes, "the node name");
  if (!name) return name.error();
  parsed.cluster = std::move(*cluster);
  parsed.name = std::move(*name);
  parsed.from = read(reader.getFrom());
  if (!parsed.from.node) return protocol_error("the handshake response has no node id");
  parsed.features = read_features(reader);
  parsed.max_message_size = reader.getMaxMessageSize();
  return parsed;
}

error read(idl::Rejection::Reader reader) {
  const auto status_code = code_from_wire(reader.getCode());
  return {status_code == code::ok ? code::unknown : status_code,
          std::string(read_reason(reader.getMessage()))};
}

/// Returns an error if the two protocol versions differ.
std::optional<error> check_versions(const std::string& accepting, std::uint16_t accepting_version,
                                    const std::string& connecting, std::uint16_t connecting_version) {
  if (accepting_version == connecting_version) return std::nullopt;
  const auto& older = accepting_version < connecting_version ? accepting : connecting;
  const auto& newer = accepting_version < connecting_version ? connecting : accepting;
  return error{code::failed_precondition, accepting + " uses protocol version " +
                                              std::to_string(accepting_version) + ", but " + connecting +
                                              " uses version " + std::to_string(connecting_version) +
                                              "; upgrade " + older + " to the release of " + newer};
}

/// Returns an error if the cluster, name or id that a peer claims does not match its certificate.
std::optional<error> check_certified_identity(const principal& certified, const std::string& cluster,
                                              const std::string& name, node_id id) {
  if (!cluster.empty())
    if (const auto cluster_check = check_same_cluster(certified, cluster); !cluster_check)
      return cluster_check.error();
  const bool is_node = certified.kind == principal_kind::node;
  if (is_node && certified.name != name)
    return error{code::permission_denied, "node '" + name + "' presented the certificate of " +
                                              to_string(certified) +
                                              "; give each node its own certificate, and use a client "
                                              "certificate for programs that only make calls"};
  if (id !=
      (is_node ? node_id_of(certified.cluster, name) : observer_id_of(certified.cluster, name, &certified)))
    return error{code::permission_denied,
                 to_string(certified) + " sent a node id that does not match its certificate"};
  return std::nullopt;
}

}  // namespace

handshake_frame::handshake_frame(const hello& payload) : kind_(frame_kind::hello) {
  auto fields = payload_.initRoot<idl::Hello>();
  fields.setMaxMessageSize(payload.max_message_size);
  fields.setVersion(payload.version);
  fill(fields.initCluster(size_of(payload.cluster)), payload.cluster);
  fill(fields.initName(size_of(payload.name)), payload.name);
  write(fields.getFrom(), payload.from);
  write_features(fields, payload.features);
}

result<hello> read_hello(const message& source) {
  if (source.kind() != frame_kind::hello)
    return protocol_error("the peer did not begin with a hello (the first handshake message)");
  result<hello> outcome{hello{}};
  const auto status =
      catch_kj_errors("malformed hello", [&] { outcome = read(source.payload().getAs<idl::Hello>()); });
  if (!status) return status.error();
  return outcome;
}

handshake_frame::handshake_frame(const welcome& payload) : kind_(frame_kind::welcome) {
  auto fields = payload_.initRoot<idl::Welcome>();
  fields.setMaxMessageSize(payload.max_message_size);
  fields.setVersion(payload.version);
  fill(fields.initCluster(size_of(payload.cluster)), payload.cluster);
  fill(fields.initName(size_of(payload.name)), payload.name);
  write(fields.getFrom(), payload.from);
  write_features(fields, payload.features);
}

handshake_frame::handshake_frame(const rejection& payload) : kind_(frame_kind::rejection) {
  auto fields = payload_.initRoot<idl::Rejection>();
  fields.setCode(static_cast<std::uint16_t>(payload.reason.code));
  fill(fields.initMessage(size_of(payload.reason.message)), payload.reason.message);
}

result<welcome> read_welcome(const message& source) {
  result<welcome> outcome{protocol_error("the peer's first frame is not a handshake response")};
  const auto status = catch_kj_errors("malformed handshake response", [&] {
    if (source.kind() == frame_kind::rejection) outcome = read(source.payload().getAs<idl::Rejection>());
    if (source.kind() == frame_kind::welcome) outcome = read(source.payload().getAs<idl::Welcome>());
  });
  if (!status) return status.error();
  return outcome;
}

node_id observer_id_of(std::string_view cluster, std::string_view name, const principal* certified) {
  const auto prefix = certified == nullptr ? "observer" : certified->kind + ":" + certified->name;
  return node_id_of(cluster, prefix + " " + std::string(name));
}

result<feature_set> negotiate(const hello& caller, const hello& local, const principal* certified) {
  if (const auto mismatch =
          check_versions("node " + local.name, local.version, "the calling node", caller.version))
    return *mismatch;
  if (!caller.cluster.empty() && caller.cluster != local.cluster)
    return error{code::permission_denied, "node " + local.name + " belongs to cluster '" + local.cluster +
                                              "', but the caller belongs to '" + caller.cluster +
                                              "'; check the address and the cluster name"};
  if (certified != nullptr)
    if (const auto mismatch =
            check_certified_identity(*certified, local.cluster, caller.name, caller.from.node))
      return *mismatch;
  return caller.features & local.features;
}

result<feature_set> negotiate(const welcome& response, const hello& local, const principal* certified) {
  if (const auto mismatch =
          check_versions("the remote node", response.version, "node " + local.name, local.version))
    return *mismatch;
  if (certified != nullptr) {
    if (certified->kind != principal_kind::node)
      return error{code::permission_denied, "the remote node presented the certificate of " +
                                                to_string(*certified) + ", which is not a node certificate"};
    if (const auto mismatch =
            check_certified_identity(*certified, local.cluster.empty() ? response.cluster : local.cluster,
                                     response.name, response.from.node))
      return *mismatch;
  }
  return response.features & local.features;
}

welcome make_welcome(const hello& local) {
  return {local.version, local.from, local.name, local.features, local.cluster};
}

}  // namespace troupe::wire
