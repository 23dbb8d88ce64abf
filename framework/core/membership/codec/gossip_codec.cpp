#include "membership/codec/gossip_codec.hpp"

#include <algorithm>
#include <cstring>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <kj/array.h>

#include <troupe/gossip.capnp.h>
#include <troupe/ids.hpp>

#include "wire/kj_errors.hpp"
#include "wire/text.hpp"

namespace troupe::membership {

namespace {

namespace idl = wire::idl;
using wire::catch_kj_errors;
using wire::fill;
using wire::protocol_error;
using wire::read_name;
using wire::size_of;
using wire::text_of;
using wire::view_of;

constexpr std::size_t max_decoded_packet_bytes = 64 << 10;
// The deepest path is packet, update list, update, registration, service list, service, name.
constexpr int max_nesting_depth = 8;
/// Minimum encoded sizes of list elements. A list is malformed if it claims more elements than the message
/// can hold.
constexpr std::size_t min_update_bytes = 80;
constexpr std::size_t digest_bytes = 40;
constexpr std::size_t want_bytes = 16;
constexpr std::size_t address_bytes = 24;

std::uint64_t address_half(const endpoint& socket_address, std::size_t start) {
  std::uint64_t value = 0;
  for (std::size_t i = 0; i < 8; ++i) value = value << 8 | socket_address.address[start + i];
  return value;
}

endpoint make_endpoint(std::uint64_t high, std::uint64_t low, std::uint16_t port) {
  endpoint socket_address;
  socket_address.port = port;
  for (std::size_t i = 8; i-- > 0; high >>= 8) socket_address.address[i] = static_cast<std::uint8_t>(high);
  for (std::size_t i = 16; i-- > 8; low >>= 8) socket_address.address[i] = static_cast<std::uint8_t>(low);
  return socket_address;
}

/// Wraps `text` for Cap'n Proto with an explicit length. The implicit conversion from `std::string` stops at
/// the first NUL byte, so a name that contains one would be forwarded truncated, or empty, which peers
/// reject.
capnp::Text::Reader to_text_reader(const std::string& text) { return {text.data(), text.size()}; }

void write(idl::Registration::Builder builder, const membership::registration& source) {
  builder.setVersion(source.version);
  builder.setZone(to_text_reader(source.zone));
  auto services = builder.initServices(static_cast<unsigned>(source.services.size()));
  for (unsigned i = 0; i < services.size(); ++i) {
    const auto& service = source.services[i];
    services[i].setName(to_text_reader(service.name));
    services[i].setInterfaceId(service.interface_id);
    services[i].setWeight(service.weight);
    services[i].setSchemaDigest(service.schema_digest);
    services[i].setStoreId(service.store_id);
    if (!service.access_rules.empty()) services[i].setAccessRules(to_text_reader(service.access_rules));
    if (!service.config.empty()) services[i].setConfig(to_text_reader(service.config));
    services[i].setStuck(service.stuck);
    services[i].setReadiness(static_cast<idl::Service::Readiness>(service.readiness));
    services[i].setMethods(kj::arrayPtr(service.methods.bounds.data(), service.methods.bounds.size()));
  }
  if (!source.version_label.empty()) builder.setVersionLabel(to_text_reader(source.version_label));
}

void write(idl::Update::Builder builder, const membership::update& source) {
  builder.setNode(source.subject.node.value);
  builder.setEpoch(source.subject.epoch.value);
  builder.setIncarnation(source.incarnation);
  builder.setState(static_cast<idl::State>(source.state));
  builder.setMode(static_cast<idl::Mode>(source.mode));
  builder.setReporterHealth(source.reporter_health);
  builder.setPort(source.attributes->address.port);
  builder.setAddressHigh(address_half(source.attributes->address, 0));
  builder.setAddressLow(address_half(source.attributes->address, 8));
  builder.setReporter(source.reporter.value);
  builder.setRegistrationVersion(source.registration_version);
  builder.setName(to_text_reader(source.attributes->name));
  if (source.registration) write(builder.initRegistration(), *source.registration);
}

std::size_t total_size_bound(const std::vector<membership::update>& updates) {
  std::size_t bytes = 0;
  for (const auto& entry : updates) bytes += membership::size_bound(entry);
  return bytes;
}

std::vector<std::byte> serialize(capnp::MessageBuilder& message) {
  const auto words = capnp::messageToFlatArray(message);
  const auto bytes = words.asBytes();
  std::vector<std::byte> copied(bytes.size());
  std::memcpy(copied.data(), bytes.begin(), bytes.size());
  return copied;
}

/// Returns a size in words for the first Cap'n Proto segment, large enough to hold a whole message of `bytes`
/// bytes. A second segment would need cross-segment (far) pointers, which `size_bound` does not account for.
unsigned first_segment_words(std::size_t bytes) { return static_cast<unsigned>(bytes / 8 + 1); }

result<membership::registration> read_registration(idl::Registration::Reader reader) {
  membership::registration parsed;
  parsed.version = reader.getVersion();
  if (!is_valid_zone(view_of(reader.getZone())))
    return protocol_error("invalid zone name; the allowed characters are A-Z a-z 0-9 . _ - and /");
  parsed.zone = text_of(reader.getZone());
  const auto services = reader.getServices();
  if (services.size() > membership::max_services)
    return protocol_error("registration lists too many services (" + std::to_string(services.size()) + ")");
  parsed.services.reserve(services.size());
  for (const auto service : services) {
    auto name = read_name(service.getName(), max_service_name_bytes, "the service name");
    if (!name) return name.error();
    parsed.services.push_back({std::move(*name), service.getInterfaceId(), service.getWeight()});
    parsed.services.back().schema_digest = service.getSchemaDigest();
    parsed.services.back().store_id = service.getStoreId();
    parsed.services.back().access_rules = text_of(service.getAccessRules());
    parsed.services.back().config = text_of(service.getConfig());
    parsed.services.back().stuck = service.getStuck();
    // A state that a newer release has added counts as not ready.
    parsed.services.back().readiness =
        static_cast<ready_state>(std::min(service.getReadiness(), idl::Service::Readiness::NOT_READY));
    for (const auto bound : service.getMethods()) parsed.services.back().methods.bounds.push_back(bound);
  }
  parsed.version_label = text_of(reader.getVersionLabel());
  if (!membership::is_within_limits(parsed))
    return protocol_error(
        "registration has an invalid name, an out-of-range weight, or unsorted method ranges");
  return parsed;
}

result<membership::update> read_update(idl::Update::Reader reader) {
  membership::update parsed;
  parsed.subject = {{reader.getNode()}, {reader.getEpoch()}};
  parsed.incarnation = reader.getIncarnation();
  if (reader.getState() > idl::State::LEFT || reader.getMode() > idl::Mode::DRAINING)
    return protocol_error("membership update has an unknown state or mode");
  parsed.state = static_cast<membership::state>(reader.getState());
  parsed.mode = static_cast<membership::mode>(reader.getMode());
  parsed.reporter_health = reader.getReporterHealth();
  parsed.reporter = {reader.getReporter()};
  parsed.registration_version = reader.getRegistrationVersion();
  auto name = read_name(reader.getName(), max_node_name_bytes, "the node name");
  if (!name) return name.error();
  if (!parsed.subject.node || !parsed.subject.epoch || name->empty())
    return protocol_error("membership update lacks the node's id, epoch or name");
  parsed.attributes = membership::make_attributes(
      std::move(*name), make_endpoint(reader.getAddressHigh(), reader.getAddressLow(), reader.getPort()));
  if (!reader.hasRegistration()) return parsed;
  auto parsed_registration = read_registration(reader.getRegistration());
  if (!parsed_registration) return parsed_registration.error();
  parsed.registration = std::make_shared<const membership::registration>(std::move(*parsed_registration));
  return parsed;
}

result<void> read_updates(capnp::List<idl::Update>::Reader reader, std::size_t bytes,
                          std::vector<membership::update>& updates) {
  if (reader.size() > bytes / min_update_bytes)
    return protocol_error("list of " + std::to_string(reader.size()) +
                          " updates cannot fit in a message of " + std::to_string(bytes) + " bytes");
  updates.reserve(reader.size());
  for (const auto update : reader) {
    auto parsed = read_update(update);
    if (!parsed) return parsed.error();
    updates.push_back(std::move(*parsed));
  }
  return {};
}

/// Rejects a message that uses another protocol version or belongs to another cluster.
result<void> check_header(std::uint16_t protocol, std::uint64_t message_cluster,
                          std::uint64_t local_cluster) {
  if (protocol != idl::GOSSIP_PROTOCOL)
    return error{code::unimplemented, "unsupported gossip protocol version " + std::to_string(protocol) +
                                          "; this node uses version " + std::to_string(idl::GOSSIP_PROTOCOL)};
  if (message_cluster != local_cluster)
    return error{code::permission_denied, "gossip from another cluster (cluster hash " +
                                              to_hex(message_cluster) + ", expected " +
                                              to_hex(local_cluster) + ")"};
  return {};
}

result<packet> read(idl::Packet::Reader reader, std::size_t bytes, std::uint64_t cluster) {
  if (auto status = check_header(reader.getProtocol(), reader.getCluster(), cluster); !status)
    return status.error();
  if (reader.getKind() > idl::PacketKind::GOSSIP) return protocol_error("unknown gossip packet kind");
  packet parsed;
  parsed.kind = static_cast<packet_kind>(reader.getKind());
  const auto sender = reader.getFrom();
  parsed.from = {{sender.getNode()}, {sender.getEpoch()}};
  parsed.from_address = make_endpoint(sender.getHigh(), sender.getLow(), sender.getPort());
  parsed.sequence = reader.getSequence();
  const auto target = reader.getTarget();
  parsed.target = {{target.getNode()}, {target.getEpoch()}};
  parsed.target_address = make_endpoint(target.getHigh(), target.getLow(), target.getPort());
  parsed.digest = reader.getDigest();
  if (auto status = read_updates(reader.getUpdates(), bytes, parsed.updates); !status) return status.error();
  return parsed;
}

void write(idl::Digest::Builder builder, const membership::sync_digest& digest) {
  builder.setNode(digest.subject.node.value);
  builder.setEpoch(digest.subject.epoch.value);
  builder.setIncarnation(digest.incarnation);
  builder.setRegistrationVersion(digest.registration_version);
  builder.setState(static_cast<idl::State>(digest.state));
}

result<membership::sync_digest> read_digest(idl::Digest::Reader reader) {
  if (reader.getState() > idl::State::LEFT) return protocol_error("digest has an unknown member state");
  return membership::sync_digest{{{reader.getNode()}, {reader.getEpoch()}},
                                 reader.getIncarnation(),
                                 reader.getRegistrationVersion(),
                                 static_cast<membership::state>(reader.getState())};
}

/// Rejects a list that claims more elements than the message can hold, which Cap'n Proto allows for lists of
/// structs.
template <class List>
result<void> check_list_size(const List& list, std::size_t entry_bytes, std::size_t bytes) {
  if (list.size() <= bytes / entry_bytes) return {};
  return protocol_error("list of " + std::to_string(list.size()) + " entries cannot fit in a message of " +
                        std::to_string(bytes) + " bytes");
}

result<void> read_digests(capnp::List<idl::Digest>::Reader reader, std::size_t bytes,
                          std::vector<membership::sync_digest>& digests) {
  if (auto status = check_list_size(reader, digest_bytes, bytes); !status) return status;
  digests.reserve(reader.size());
  for (const auto digest : reader) {
    auto parsed = read_digest(digest);
    if (!parsed) return parsed.error();
    digests.push_back(*parsed);
  }
  return {};
}

result<void> read_sums(idl::Sync::Reader reader, sync_message& message) {
  const auto sums = reader.getSums();
  const auto ranges = reader.getSumRanges();
  if (sums.size() != ranges.size())
    return protocol_error("membership sync message has " + std::to_string(sums.size()) + " checksums for " +
                          std::to_string(ranges.size()) + " ranges");
  message.sums_level = reader.getSumsLevel();
  message.sums.reserve(sums.size());
  for (unsigned i = 0; i < sums.size(); ++i) message.sums.push_back({ranges[i], sums[i]});
  return {};
}

void write(idl::Value::Builder builder, const value_message& source) {
  builder.setSums(kj::arrayPtr(source.sums.data(), source.sums.size()));
  builder.setBuckets(source.buckets);
  builder.setHashes(kj::arrayPtr(source.hashes.data(), source.hashes.size()));
  auto entries = builder.initEntries(static_cast<unsigned>(source.entries.size()));
  for (unsigned i = 0; i < entries.size(); ++i) entries.set(i, to_text_reader(source.entries[i]).asBytes());
}

result<void> read_value(idl::Value::Reader reader, std::size_t bytes, value_message& value) {
  for (const auto sum : reader.getSums()) value.sums.push_back(sum);
  value.buckets = reader.getBuckets();
  for (const auto hash : reader.getHashes()) value.hashes.push_back(hash);
  const auto entries = reader.getEntries();
  if (auto status = check_list_size(entries, sizeof(capnp::word), bytes); !status) return status;
  for (const auto entry : entries) {
    if (entry.size() > replicated_value::max_entry_bytes)
      return protocol_error("an entry of the replicated value has " + std::to_string(entry.size()) +
                            " bytes");
    value.entries.emplace_back(entry.begin(), entry.end());
  }
  return {};
}

result<sync_message> read(idl::Sync::Reader reader, std::size_t bytes, std::uint64_t cluster) {
  if (auto status = check_header(reader.getProtocol(), reader.getCluster(), cluster); !status)
    return status.error();
  if (reader.getKind() > idl::SyncKind::VALUE) return protocol_error("unknown membership sync message kind");
  sync_message message;
  message.kind = static_cast<membership::sync_kind>(reader.getKind());
  message.from = {{reader.getNode()}, {reader.getEpoch()}};
  message.target = {{reader.getTargetNode()}, {reader.getTargetEpoch()}};
  message.log2_buckets = reader.getBits();
  message.member_count = reader.getMembers();
  message.digest = reader.getDigest();
  message.value_digest = reader.getValueDigest();
  message.more = reader.getMore();
  if (auto status = read_sums(reader, message); !status) return status.error();
  message.covered_level = reader.getCoveredLevel();
  const auto covered = reader.getCovered();
  for (const auto range : covered) message.covered.push_back(range);
  if (auto status = read_digests(reader.getDigests(), bytes, message.digests); !status) return status.error();
  if (auto status = read_digests(reader.getTombstones(), bytes, message.tombstones); !status)
    return status.error();
  const auto wants = reader.getWants();
  if (auto status = check_list_size(wants, want_bytes, bytes); !status) return status.error();
  for (const auto want : wants) message.wants.push_back({{want.getNode()}, want.getRegistrationVersion()});
  const auto alternatives = reader.getAlternatives();
  if (auto status = check_list_size(alternatives, address_bytes, bytes); !status) return status.error();
  for (const auto alternative : alternatives)
    message.alternatives.push_back(
        make_endpoint(alternative.getHigh(), alternative.getLow(), alternative.getPort()));
  if (auto status = read_updates(reader.getUpdates(), bytes, message.updates); !status) return status.error();
  if (auto status = read_value(reader.getValue(), bytes, message.value); !status) return status.error();
  return message;
}

/// Copies `bytes` to an aligned buffer and parses them as `Struct`, with a traversal limit proportional to
/// their size. `description` names the message in errors.
template <class Value, class Struct>
result<Value> decode(std::span<const std::byte> bytes, std::size_t max_bytes, std::uint64_t cluster,
                     const char* description) {
  if (bytes.size() > max_bytes)
    return error{code::resource_exhausted, std::string(description) + " of " + std::to_string(bytes.size()) +
                                               " bytes exceeds the limit of " + std::to_string(max_bytes)};
  if (bytes.empty() || bytes.size() % sizeof(capnp::word) != 0)
    return protocol_error(std::string(description) + " of " + std::to_string(bytes.size()) +
                          " bytes is empty or not a multiple of 8 bytes long");
  auto words = kj::heapArray<capnp::word>(bytes.size() / sizeof(capnp::word));
  std::memcpy(words.begin(), bytes.data(), bytes.size());
  capnp::ReaderOptions limits;
  limits.traversalLimitInWords = 2 * words.size() + 64;  // Parsing reads each word about once.
  limits.nestingLimit = max_nesting_depth;
  std::optional<result<Value>> outcome;
  const auto status = catch_kj_errors(description, [&] {
    capnp::FlatArrayMessageReader message(words, limits);
    outcome = read(message.getRoot<Struct>(), bytes.size(), cluster);
  });
  if (!status) return status.error();
  return std::move(*outcome);
}

}  // namespace

std::uint64_t cluster_hash(std::string_view cluster) { return hash_of(cluster); }

std::vector<std::byte> encode(const packet& source, std::uint64_t cluster) {
  capnp::MallocMessageBuilder message(
      first_segment_words(packet_overhead_bytes + total_size_bound(source.updates)));
  auto builder = message.initRoot<idl::Packet>();
  builder.setProtocol(idl::GOSSIP_PROTOCOL);
  builder.setKind(static_cast<idl::PacketKind>(source.kind));
  builder.setCluster(cluster);
  auto sender = builder.getFrom();
  sender.setNode(source.from.node.value);
  sender.setEpoch(source.from.epoch.value);
  sender.setHigh(address_half(source.from_address, 0));
  sender.setLow(address_half(source.from_address, 8));
  sender.setPort(source.from_address.port);
  builder.setSequence(source.sequence);
  auto target = builder.getTarget();
  target.setNode(source.target.node.value);
  target.setEpoch(source.target.epoch.value);
  target.setHigh(address_half(source.target_address, 0));
  target.setLow(address_half(source.target_address, 8));
  target.setPort(source.target_address.port);
  builder.setDigest(source.digest);
  auto updates = builder.initUpdates(static_cast<unsigned>(source.updates.size()));
  for (unsigned i = 0; i < updates.size(); ++i) write(updates[i], source.updates[i]);
  return serialize(message);
}

std::vector<std::byte> encode(const sync_message& source, std::uint64_t cluster) {
  capnp::MallocMessageBuilder message(first_segment_words(membership::size_bound(source)));
  auto builder = message.initRoot<idl::Sync>();
  builder.setProtocol(idl::GOSSIP_PROTOCOL);
  builder.setKind(static_cast<idl::SyncKind>(source.kind));
  builder.setBits(source.log2_buckets);
  builder.setSumsLevel(source.sums_level);
  builder.setCoveredLevel(source.covered_level);
  builder.setMore(source.more);
  builder.setCluster(cluster);
  builder.setNode(source.from.node.value);
  builder.setEpoch(source.from.epoch.value);
  builder.setTargetNode(source.target.node.value);
  builder.setTargetEpoch(source.target.epoch.value);
  builder.setDigest(source.digest);
  builder.setMembers(source.member_count);
  builder.setValueDigest(source.value_digest);
  if (!source.value.empty()) write(builder.initValue(), source.value);
  // Empty lists are left unset, so that they take no space in the message.
  const auto write_list = [](const auto& entries, auto&& init, auto&& set) {
    if (entries.empty()) return;
    auto list = init(static_cast<unsigned>(entries.size()));
    for (unsigned i = 0; i < list.size(); ++i) set(list, i, entries[i]);
  };
  const auto write_entry = [](auto& list, unsigned i, const auto& entry) { write(list[i], entry); };
  write_list(
      source.sums, [&](unsigned n) { return builder.initSums(n); },
      [](auto& list, unsigned i, const auto& entry) { list.set(i, entry.sum); });
  write_list(
      source.sums, [&](unsigned n) { return builder.initSumRanges(n); },
      [](auto& list, unsigned i, const auto& entry) { list.set(i, entry.range); });
  write_list(
      source.covered, [&](unsigned n) { return builder.initCovered(n); },
      [](auto& list, unsigned i, std::uint16_t range) { list.set(i, range); });
  write_list(
      source.digests, [&](unsigned n) { return builder.initDigests(n); }, write_entry);
  write_list(
      source.wants, [&](unsigned n) { return builder.initWants(n); },
      [](auto& list, unsigned i, const auto& entry) {
        list[i].setNode(entry.node.value);
        list[i].setRegistrationVersion(entry.version);
      });
  write_list(
      source.updates, [&](unsigned n) { return builder.initUpdates(n); }, write_entry);
  write_list(
      source.tombstones, [&](unsigned n) { return builder.initTombstones(n); }, write_entry);
  write_list(
      source.alternatives, [&](unsigned n) { return builder.initAlternatives(n); },
      [](auto& list, unsigned i, const endpoint& entry) {
        list[i].setHigh(address_half(entry, 0));
        list[i].setLow(address_half(entry, 8));
        list[i].setPort(entry.port);
      });
  return serialize(message);
}

result<packet> decode_packet(std::span<const std::byte> bytes, std::uint64_t cluster) {
  return decode<packet, idl::Packet>(bytes, max_decoded_packet_bytes, cluster, "a gossip packet");
}

result<sync_message> decode_sync(std::span<const std::byte> bytes, std::uint64_t cluster) {
  return decode<sync_message, idl::Sync>(bytes, max_sync_message_bytes, cluster, "a sync message");
}

}  // namespace troupe::membership
