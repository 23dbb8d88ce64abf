#include "membership/codec/gossip_codec.hpp"

#include <algorithm>
#include <cstring>
#include <memory>
#include <string>

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <kj/array.h>
#include <kj/debug.h>

#include <troupe/gossip.capnp.h>
#include <troupe/ids.hpp>

#include "base/name_validation.hpp"
#include "wire/kj_errors.hpp"
#include "wire/text.hpp"

namespace troupe::membership {

namespace {

namespace idl = wire::idl;
using wire::protocol_error;
using wire::text_of;
using wire::view_of;

constexpr std::size_t max_decoded_packet_bytes = 64 << 10;
// The deepest path is packet, update list, update, registration, service list, service, name.
constexpr int max_nesting_depth = 8;
constexpr std::size_t min_update_bytes = 80;

std::uint64_t address_half(const endpoint& socket_address, std::size_t start) {
  std::uint64_t value = 0;
  for (std::size_t i = 0; i < 8; ++i) value = value << 8 | socket_address.address[start + i];
  return value;
}

endpoint make_endpoint(std::uint64_t high, std::uint64_t low, std::uint16_t port) {
  endpoint socket_address{.port = port};
  for (std::size_t i = 8; i-- > 0; high >>= 8) socket_address.address[i] = static_cast<std::uint8_t>(high);
  for (std::size_t i = 16; i-- > 8; low >>= 8) socket_address.address[i] = static_cast<std::uint8_t>(low);
  return socket_address;
}

/// Wraps `text` for Cap'n Proto with an explicit length. The implicit conversion from `std::string` stops at
/// the first NUL byte, so a name that contains one would be forwarded truncated, or empty, which peers
/// reject.
capnp::Text::Reader to_text_reader(const std::string& text) { return {text.data(), text.size()}; }

void write(idl::Registration::Builder builder, const registration& source) {
  builder.setVersion(source.version);
  builder.setZone(to_text_reader(source.zone));
  auto services = builder.initServices(static_cast<unsigned>(source.services.size()));
  for (unsigned i = 0; i < services.size(); ++i) {
    const auto& service = source.services[i];
    services[i].setName(to_text_reader(service.name));
    services[i].setInterfaceId(service.interface_id);
    services[i].setWeight(service.weight);
    services[i].setSchemaDigest(service.schema_digest);
    services[i].setServingSince(service.serving_since);
    if (!service.access_rules.empty()) services[i].setAccessRules(to_text_reader(service.access_rules));
    if (!service.config.empty()) services[i].setConfig(to_text_reader(service.config));
    services[i].setStuck(service.stuck);
    services[i].setReadiness(static_cast<idl::Service::Readiness>(service.readiness));
    services[i].setMethods(kj::arrayPtr(service.methods.bounds.data(), service.methods.bounds.size()));
  }
  if (!source.version_label.empty()) builder.setVersionLabel(to_text_reader(source.version_label));
}

void write(idl::Update::Builder builder, const update& source) {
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

void write(idl::Digest::Builder builder, const sync_digest& digest) {
  builder.setNode(digest.subject.node.value);
  builder.setEpoch(digest.subject.epoch.value);
  builder.setIncarnation(digest.incarnation);
  builder.setRegistrationVersion(digest.registration_version);
  builder.setState(static_cast<idl::State>(digest.state));
}

void write(idl::Value::Builder builder, const value_message& source) {
  builder.setSums(kj::arrayPtr(source.sums.data(), source.sums.size()));
  builder.setBuckets(source.buckets);
  builder.setHashes(kj::arrayPtr(source.hashes.data(), source.hashes.size()));
  auto entries = builder.initEntries(static_cast<unsigned>(source.entries.size()));
  for (unsigned i = 0; i < entries.size(); ++i) entries.set(i, to_text_reader(source.entries[i]).asBytes());
}

void write(idl::Want::Builder builder, const sync_message::want& source) {
  builder.setNode(source.node.value);
  builder.setRegistrationVersion(source.version);
}

void write(auto builder, const endpoint& address) {
  builder.setHigh(address_half(address, 0));
  builder.setLow(address_half(address, 8));
  builder.setPort(address.port);
}

void write_peer(auto builder, const identity& id, const endpoint& address) {
  builder.setNode(id.node.value);
  builder.setEpoch(id.epoch.value);
  write(builder, address);
}

/// Leaves an empty list unset, so that it takes no space in the message.
void write_list(idl::Sync::Builder builder, auto init, const auto& entries) {
  if (entries.empty()) return;
  auto list = (builder.*init)(static_cast<unsigned>(entries.size()));
  for (unsigned i = 0; i < list.size(); ++i) write(list[i], entries[i]);
}

std::vector<std::byte> serialize(capnp::MessageBuilder& message) {
  const auto words = capnp::messageToFlatArray(message);
  const auto bytes = std::as_bytes(std::span(words.begin(), words.size()));
  return {bytes.begin(), bytes.end()};
}

/// Returns a size in words for the first Cap'n Proto segment, large enough to hold a whole message of `bytes`
/// bytes. A second segment would need cross-segment (far) pointers, which `size_bound` does not account for.
unsigned first_segment_words(std::size_t bytes) { return static_cast<unsigned>(bytes / 8 + 1); }

// The functions that read throw `kj::Exception` for an invalid message, as Cap'n Proto's readers do.

service_entry read(idl::Service::Reader reader) {
  service_entry service{.name = text_of(reader.getName()),
                        .interface_id = reader.getInterfaceId(),
                        .weight = reader.getWeight(),
                        .stuck = reader.getStuck(),
                        // A state that a newer release has added counts as not ready.
                        .readiness = reader.getReadiness() > idl::Service::Readiness::REFUSED
                                         ? ready_state::not_ready
                                         : static_cast<ready_state>(reader.getReadiness()),
                        .schema_digest = reader.getSchemaDigest(),
                        .access_rules = text_of(reader.getAccessRules()),
                        .config = text_of(reader.getConfig()),
                        .serving_since = reader.getServingSince()};
  for (const auto bound : reader.getMethods()) service.methods.bounds.push_back(bound);
  return service;
}

registration read(idl::Registration::Reader reader) {
  registration parsed{.version = reader.getVersion(),
                      .zone = text_of(reader.getZone()),
                      .version_label = text_of(reader.getVersionLabel())};
  KJ_REQUIRE(is_valid_zone(parsed.zone),
             "invalid zone name; the allowed characters are A-Z a-z 0-9 . _ - and /");
  const auto services = reader.getServices();
  KJ_REQUIRE(services.size() <= max_services, "registration lists too many services", services.size());
  for (const auto service : services) parsed.services.push_back(read(service));
  KJ_REQUIRE(is_within_limits(parsed),
             "registration has an invalid name, an out-of-range weight, or unsorted method ranges");
  return parsed;
}

identity read_identity(auto reader) { return {{reader.getNode()}, {reader.getEpoch()}}; }
endpoint read_address(auto reader) {
  return make_endpoint(reader.getHigh(), reader.getLow(), reader.getPort());
}

update read(idl::Update::Reader reader) {
  const auto name = view_of(reader.getName());
  KJ_REQUIRE(reader.getState() <= idl::State::LEFT && reader.getMode() <= idl::Mode::DRAINING,
             "membership update has an unknown state or mode");
  KJ_REQUIRE(reader.getNode() != 0u && reader.getEpoch() != 0u && is_valid_name(name, max_node_name_bytes),
             "membership update lacks a valid node id, epoch or name");
  const auto address = make_endpoint(reader.getAddressHigh(), reader.getAddressLow(), reader.getPort());
  return {.subject = read_identity(reader),
          .incarnation = reader.getIncarnation(),
          .state = static_cast<state>(reader.getState()),
          .mode = static_cast<mode>(reader.getMode()),
          .reporter_health = reader.getReporterHealth(),
          .reporter = {reader.getReporter()},
          .attributes = make_attributes(std::string(name), address),
          .registration_version = reader.getRegistrationVersion(),
          .registration = reader.hasRegistration()
                              ? std::make_shared<const registration>(read(reader.getRegistration()))
                              : nullptr};
}

sync_digest read(idl::Digest::Reader reader) {
  KJ_REQUIRE((reader.getState() <= idl::State::LEFT), "digest has an unknown member state");
  return {read_identity(reader), reader.getIncarnation(), reader.getRegistrationVersion(),
          static_cast<state>(reader.getState())};
}

sync_message::want read(idl::Want::Reader reader) {
  return {{reader.getNode()}, reader.getRegistrationVersion()};
}
endpoint read(idl::Address::Reader reader) { return read_address(reader); }

std::string read(capnp::Data::Reader entry) {
  KJ_REQUIRE(entry.size() <= replicated_value::max_entry_bytes,
             "an entry of the replicated value is too large", entry.size());
  return {entry.begin(), entry.end()};
}

/// `max_size` is the number of elements that the message can hold. Cap'n Proto lets a list claim more.
auto read_list(auto list, std::size_t max_size) {
  KJ_REQUIRE(list.size() <= max_size, "a list has more entries than fit in the message", list.size());
  std::vector<decltype(read(list[0]))> entries;
  entries.reserve(list.size());
  for (const auto entry : list) entries.push_back(read(entry));
  return entries;
}

packet read(idl::Packet::Reader reader, std::size_t bytes) {
  KJ_REQUIRE((reader.getKind() <= idl::PacketKind::GOSSIP), "unknown gossip packet kind");
  return {.kind = static_cast<packet_kind>(reader.getKind()),
          .from = read_identity(reader.getFrom()),
          .from_address = read_address(reader.getFrom()),
          .sequence = reader.getSequence(),
          .target = read_identity(reader.getTarget()),
          .target_address = read_address(reader.getTarget()),
          .digest = reader.getDigest(),
          .updates = read_list(reader.getUpdates(), bytes / min_update_bytes)};
}

value_message read(idl::Value::Reader reader, std::size_t bytes) {
  value_message value{.buckets = reader.getBuckets(),
                      .entries = read_list(reader.getEntries(), bytes / sizeof(capnp::word))};
  for (const auto sum : reader.getSums()) value.sums.push_back(sum);
  for (const auto hash : reader.getHashes()) value.hashes.push_back(hash);
  return value;
}

sync_message read(idl::Sync::Reader reader, std::size_t bytes) {
  KJ_REQUIRE((reader.getKind() <= idl::SyncKind::VALUE), "unknown membership sync message kind");
  sync_message message{.kind = static_cast<sync_kind>(reader.getKind()),
                       .from = read_identity(reader),
                       .target = {{reader.getTargetNode()}, {reader.getTargetEpoch()}},
                       .log2_buckets = reader.getBits(),
                       .member_count = reader.getMembers(),
                       .digest = reader.getDigest(),
                       .value_digest = reader.getValueDigest(),
                       .sums_level = reader.getSumsLevel(),
                       .covered_level = reader.getCoveredLevel(),
                       .digests = read_list(reader.getDigests(), bytes / sync_digest_bytes),
                       .wants = read_list(reader.getWants(), bytes / sync_want_bytes),
                       .updates = read_list(reader.getUpdates(), bytes / min_update_bytes),
                       .tombstones = read_list(reader.getTombstones(), bytes / sync_digest_bytes),
                       .alternatives = read_list(reader.getAlternatives(), bytes / sync_address_bytes),
                       .value = read(reader.getValue(), bytes),
                       .more = reader.getMore()};
  const auto sums = reader.getSums();
  const auto ranges = reader.getSumRanges();
  KJ_REQUIRE(sums.size() == ranges.size(), "each range needs one checksum", sums.size(), ranges.size());
  for (unsigned i = 0; i < sums.size(); ++i) message.sums.push_back({ranges[i], sums[i]});
  for (const auto range : reader.getCovered()) message.covered.push_back(range);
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
  return wire::try_read<Value>(description, [&]() -> result<Value> {
    capnp::FlatArrayMessageReader message(words, limits);
    const auto root = message.getRoot<Struct>();
    if (root.getProtocol() != idl::GOSSIP_PROTOCOL)
      return error{code::unimplemented, "unsupported gossip protocol version " +
                                            std::to_string(root.getProtocol()) + "; this node uses version " +
                                            std::to_string(idl::GOSSIP_PROTOCOL)};
    if (root.getCluster() != cluster)
      return error{code::permission_denied, "gossip from another cluster (cluster hash " +
                                                to_hex(root.getCluster()) + ", expected " + to_hex(cluster) +
                                                ")"};
    return read(root, bytes.size());
  });
}

}  // namespace

std::uint64_t cluster_hash(std::string_view cluster) { return hash_of(cluster); }

std::vector<std::byte> encode(const packet& source, std::uint64_t cluster) {
  capnp::MallocMessageBuilder message(first_segment_words(size_bound(source)));
  auto builder = message.initRoot<idl::Packet>();
  builder.setProtocol(idl::GOSSIP_PROTOCOL);
  builder.setKind(static_cast<idl::PacketKind>(source.kind));
  builder.setCluster(cluster);
  write_peer(builder.getFrom(), source.from, source.from_address);
  builder.setSequence(source.sequence);
  write_peer(builder.getTarget(), source.target, source.target_address);
  builder.setDigest(source.digest);
  auto updates = builder.initUpdates(static_cast<unsigned>(source.updates.size()));
  for (unsigned i = 0; i < updates.size(); ++i) write(updates[i], source.updates[i]);
  return serialize(message);
}

std::vector<std::byte> encode(const sync_message& source, std::uint64_t cluster) {
  capnp::MallocMessageBuilder message(first_segment_words(size_bound(source)));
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
  if (const auto count = static_cast<unsigned>(source.sums.size()); count > 0) {
    auto sums = builder.initSums(count);
    auto ranges = builder.initSumRanges(count);
    for (unsigned i = 0; i < count; ++i) {
      sums.set(i, source.sums[i].sum);
      ranges.set(i, source.sums[i].range);
    }
  }
  if (!source.covered.empty()) builder.setCovered(kj::arrayPtr(source.covered.data(), source.covered.size()));
  write_list(builder, &idl::Sync::Builder::initDigests, source.digests);
  write_list(builder, &idl::Sync::Builder::initWants, source.wants);
  write_list(builder, &idl::Sync::Builder::initUpdates, source.updates);
  write_list(builder, &idl::Sync::Builder::initTombstones, source.tombstones);
  write_list(builder, &idl::Sync::Builder::initAlternatives, source.alternatives);
  return serialize(message);
}

result<packet> decode_packet(std::span<const std::byte> bytes, std::uint64_t cluster) {
  return decode<packet, idl::Packet>(bytes, max_decoded_packet_bytes, cluster, "a gossip packet");
}

result<sync_message> decode_sync(std::span<const std::byte> bytes, std::uint64_t cluster) {
  return decode<sync_message, idl::Sync>(bytes, max_sync_message_bytes, cluster, "a sync message");
}

}  // namespace troupe::membership
