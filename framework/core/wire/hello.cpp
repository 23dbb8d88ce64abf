#include "wire/hello.hpp"

#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

#include <troupe/call.capnp.h>

#include "base/name_validation.hpp"
#include "base/same_cluster.hpp"
#include "wire/kj_errors.hpp"
#include "wire/text.hpp"

namespace troupe::wire {

namespace {

static_assert(protocol_version == idl::PROTOCOL_VERSION);
static_assert(static_cast<std::uint16_t>(feature::test) == static_cast<std::uint16_t>(idl::Feature::TEST));

error invalid_name_error(const std::string& label, std::size_t max_bytes) {
  return protocol_error(label + " must consist of 1 to " + std::to_string(max_bytes) + " characters from " +
                        std::string(name_characters));
}

/// Writes a hello or a welcome, which have the same fields.
void write_greeting(auto fields, const auto& greeting) {
  fields.setMaxMessageSize(greeting.max_message_size);
  fields.setFrameKinds(greeting.frame_kinds);
  fields.setVersion(greeting.version);
  fill(fields.initCluster(size_of(greeting.cluster)), greeting.cluster);
  fill(fields.initName(size_of(greeting.name)), greeting.name);
  fields.getFrom().setNode(greeting.from.node.value);
  fields.getFrom().setEpoch(greeting.from.epoch.value);
  std::vector<idl::Feature> features;
  for (std::uint16_t number = 0; number < feature_count; ++number)
    if (greeting.features.has(static_cast<feature>(number)))
      features.push_back(static_cast<idl::Feature>(number));
  fields.setFeatures(kj::arrayPtr(features.data(), features.size()));
}

/// Reads a hello or a welcome. `label` names it in errors.
template <class Greeting>
result<Greeting> read_greeting(auto reader, const std::string& label) {
  Greeting parsed{.version = reader.getVersion()};
  if (parsed.version != protocol_version) return parsed;
  parsed.cluster = text_of(reader.getCluster());
  parsed.name = text_of(reader.getName());
  if (!parsed.cluster.empty() && !is_valid_name(parsed.cluster, max_cluster_name_bytes))
    return invalid_name_error("the cluster name", max_cluster_name_bytes);
  if (!is_valid_name(parsed.name, max_node_name_bytes))
    return invalid_name_error("the node name", max_node_name_bytes);
  parsed.from = {node_id{reader.getFrom().getNode()}, epoch{reader.getFrom().getEpoch()}};
  if (!parsed.from.node) return protocol_error(label + " has no node id");
  constexpr std::uint64_t min_message_size = 1024;  // the lowest value of the option, which fits any error
  if (reader.getMaxMessageSize() > 0)
    parsed.max_message_size = std::max(reader.getMaxMessageSize(), min_message_size);
  parsed.frame_kinds = std::max(reader.getFrameKinds(), mandatory_frame_kinds);
  parsed.features = {};
  for (const auto listed : reader.getFeatures())
    if (static_cast<std::uint16_t>(listed) < feature_count)
      parsed.features = parsed.features.with(static_cast<feature>(listed));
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
  write_greeting(payload_.initRoot<idl::Hello>(), payload);
}

result<hello> read_hello(const message& source) {
  if (source.kind() != frame_kind::hello)
    return protocol_error("the peer did not begin with a hello (the first handshake message)");
  return try_read<hello>("malformed hello", [&] {
    return read_greeting<hello>(source.payload().getAs<idl::Hello>(), "the handshake request");
  });
}

handshake_frame::handshake_frame(const welcome& payload) : kind_(frame_kind::welcome) {
  write_greeting(payload_.initRoot<idl::Welcome>(), payload);
}

handshake_frame::handshake_frame(const rejection& payload) : kind_(frame_kind::rejection) {
  auto fields = payload_.initRoot<idl::Rejection>();
  fields.setCode(static_cast<std::uint16_t>(payload.reason.code));
  fill(fields.initMessage(size_of(payload.reason.message)), payload.reason.message);
}

result<welcome> read_welcome(const message& source) {
  return try_read<welcome>("malformed handshake response", [&]() -> result<welcome> {
    if (source.kind() == frame_kind::rejection) return read(source.payload().getAs<idl::Rejection>());
    if (source.kind() != frame_kind::welcome)
      return protocol_error("the peer's first frame is not a handshake response");
    return read_greeting<welcome>(source.payload().getAs<idl::Welcome>(), "the handshake response");
  });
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
