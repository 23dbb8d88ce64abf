// Generates the seed corpus: valid messages that the fuzzers start from. Run it after changing the wire
// format or a fuzzer's input format:
//
//   build/fuzz/bin/fuzz_seeds tests/fuzz/corpus
#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <capnp/message.h>
#include <capnp/serialize.h>

#include <troupe/admin.capnp.h>
#include <troupe/call.capnp.h>

#include "core/wire/chunk_helpers.hpp"
#include "core/wire/forged_message.hpp"
#include "gossip_fixture.hpp"
#include "net/tls_transport_socket.hpp"
#include "traffic_policy/policy_store.hpp"
#include "wire/call.hpp"
#include "wire/chunks.hpp"
#include "wire/control_frames.hpp"
#include "wire/frame.hpp"
#include "wire/hello.hpp"
#include "wire/stream.hpp"

namespace {

using namespace troupe;
using wire::test::serialize;
using wire::test::serialize_control;
using bytes = std::vector<std::byte>;

struct seed_directory {
  std::filesystem::path path;

  void write(const std::string& name, const bytes& content) const {
    std::filesystem::create_directories(path);
    std::ofstream file(path / name, std::ios::binary);
    file.write(reinterpret_cast<const char*>(content.data()), static_cast<std::streamsize>(content.size()));
  }
};

// --- Frames --------------------------------------------------------------------------------------------

/// The first byte of every seed for the frame fuzzer. It makes each simulated socket read return 64 bytes.
constexpr std::byte read_size_byte{63};

bytes request_frame() {
  wire::request_envelope request;
  request.begin({"shop.Cart", 0x940fe95dde5828b9, 1});
  const std::vector<std::pair<std::string, std::string>> metadata = {{"user", "ann"}, {"region", "ann"}};
  request.set_metadata(metadata);
  request.params().initAs<wire::idl::Hello>().setCluster("parameters");
  request.stamp({.attempt = {7}, .call = {3}, .redirect_threshold = 5, .remaining = 250ms}, {.high = 1});
  return serialize(request.message());
}

/// Returns a request that has a call chain and every field of the extension.
bytes extended_request_frame() {
  wire::request_envelope request;
  request.begin({"bank.Account", 0x940fe95dde5828b9, 2});
  request.set_chain("shop.Front", "shop.Cart", 7);
  request.set_origin_identity("spiffe://fuzz/client/web");
  request.set_on_behalf_of("user:ann");
  request.set_user(end_user("ann", "https://issuer").add_claim("role", "clerk"));
  request.set_deduplication({.router = 1,
                             .sequence = 2,
                             .age = 5ms,
                             .delivery = 3,
                             .sender_node = "node-2",
                             .sender_principal = "node:node-2"});
  const wire::waiting_turn turns[] = {{5, "bank.Account 'ann'", true}, {6, "bank.Account 'bob'"}};
  request.set_waiting_turns(turns);
  request.set_client_timeout(5s);
  request.params().initAs<wire::idl::Hello>().setCluster("parameters");
  request.stamp({.attempt = {8}, .call = {4}, .remaining = 250ms, .admit_cycle = true}, {.high = 1});
  return serialize(request.message());
}

/// Returns two requests, each encoded as one chunk.
bytes chunked_requests() {
  wire::chunk_writer writer;
  const auto message = std::make_shared<wire::test::forged_request>(wire::method_address{"shop.Cart"});
  message->payload().setAs<capnp::Text>("parameters");
  bytes out;
  for (const std::uint64_t tag : {1u, 2u}) {
    writer.add(*message, message, tag);
    wire::test::append_next(writer, out);
  }
  return out;
}

bytes reply_frame() {
  wire::reply_envelope reply;
  reply.set_attempt_id({7});
  reply.set_load({.in_flight = 3});
  reply.results().initAs<wire::idl::Failure>().setMessage("results");
  return serialize(reply.message());
}

bytes failure_frame() {
  wire::reply_envelope reply;
  const auto details = error_details::make<wire::idl::Entry>([](auto entry) { entry.setKey("reason"); });
  reply.fail({.code = code::unavailable,
              .message = "not now",
              .details_type = details.type_id(),
              .details = details.bytes()});
  reply.set_metadata({{"version", "7"}}, {{"id-bin", "\n"}});
  return serialize(reply.message());
}

bytes headers_frame() {
  bytes out;
  wire::append_headers_frame(out, {7}, {{"version", "7"}});
  return out;
}

bytes item_frame(const char* text) {
  wire::item_envelope item({7});
  if (text == nullptr)
    item.set_last();
  else
    item.content().setAs<capnp::Text>(text);
  return item.take_or_copy_frame();
}

bytes first_sync_message();

void write_frames(const seed_directory& directory) {
  const auto write = [&](const std::string& name, const std::vector<bytes>& frames) {
    bytes input{read_size_byte};
    for (const auto& frame : frames) input.insert(input.end(), frame.begin(), frame.end());
    directory.write(name, input);
  };
  const wire::hello hello_fields{.cluster = "fuzz", .from = {{2}, {10}}, .name = "node-2"};
  const auto hello = serialize_control(hello_fields);
  const auto request = request_frame();
  write("hello", {hello});
  write("refusal", {serialize_control(wire::rejection{{code::permission_denied, "another cluster"}})});
  write("request", {request});
  write("extension", {extended_request_frame()});
  write("conversation",
        {hello, request, serialize_control(wire::ping{5}), request, serialize_control(wire::cancel{{7}})});
  write("replies", {serialize_control(wire::make_welcome(hello_fields)), reply_frame(), failure_frame(),
                    serialize_control(wire::pong{5}), serialize_control(wire::go_away{"it stops"})});
  write("load", {serialize_control(wire::load_query{"shop.Cart"}),
                 serialize_control(wire::load_response{1, {.in_flight = 3, .metrics = "\3lag\1\1\1\77"}})});
  write("chunks", {hello, chunked_requests(), request});
  write("stream", {hello, request, serialize_control(wire::credit{{7}, 1u << 18}), headers_frame(),
                   item_frame("an item"), item_frame("another"), item_frame(nullptr), reply_frame()});
  write("exchange", {serialize_control(wire::sync_bytes{first_sync_message()})});
}

// --- Gossip --------------------------------------------------------------------------------------------

membership::update update_for(std::uint8_t node, membership::state state = membership::state::alive) {
  membership::update update;
  update.subject = {{node}, {10}};
  update.state = state;
  update.mode = membership::mode::ready;
  update.attributes = membership::make_attributes("node-" + std::to_string(node), fuzz::address_of(node));
  if (state == membership::state::suspect || state == membership::state::dead) update.reporter = {2};
  return update;
}

membership::update update_with_services(std::uint8_t node) {
  auto update = update_for(node);
  update.registration_version = 1;
  update.registration = std::make_shared<const membership::registration>(
      membership::registration{1, "zone-b", {{"shop.Cart", 1, 100}, {"shop.Search", 9, 10}}});
  return update;
}

membership::packet packet_of(membership::packet_kind kind, std::vector<membership::update> updates) {
  membership::packet packet;
  packet.kind = kind;
  packet.from = {{2}, {10}};
  packet.from_address = fuzz::address_of(2);
  packet.sequence = 77;
  packet.updates = std::move(updates);
  return packet;
}

/// Encodes `messages` as one fuzzer input, in the record format of gossip_fixture.hpp. The first message
/// arrives immediately, and the others follow at intervals of 300 ms.
template <class Message>
bytes encode_records(const std::vector<Message>& messages) {
  bytes input;
  for (const auto& message : messages) {
    const auto encoded = membership::encode(message, fuzz::cluster_id());
    const fuzz::record_header header{static_cast<std::uint16_t>(encoded.size() / 8),
                                     static_cast<std::uint16_t>(input.empty() ? 0 : 300)};
    const auto* header_bytes = reinterpret_cast<const std::byte*>(&header);
    input.insert(input.end(), header_bytes, header_bytes + sizeof header);
    input.insert(input.end(), encoded.begin(), encoded.end());
  }
  return input;
}

void write_packets(const seed_directory& directory) {
  using membership::packet_kind;
  using membership::state;
  auto ping = packet_of(packet_kind::ping, {update_with_services(2)});
  ping.target = {{1}, {10}};
  auto ping_request = packet_of(packet_kind::ping_request, {update_for(3)});
  ping_request.target = {{3}, {10}};
  ping_request.target_address = fuzz::address_of(3);
  const auto gossip = [](std::vector<membership::update> updates) {
    return packet_of(packet_kind::gossip, std::move(updates));
  };
  auto self_suspected = update_for(1, state::suspect);
  directory.write("ping", encode_records<membership::packet>({ping}));
  directory.write("ping_request", encode_records<membership::packet>({ping, ping_request}));
  directory.write("answers", encode_records<membership::packet>(
                                 {ping, packet_of(packet_kind::ack, {}), packet_of(packet_kind::nack, {})}));
  directory.write(
      "life_and_death",
      encode_records<membership::packet>(
          {gossip({update_with_services(2), update_for(3)}), gossip({update_for(3, state::suspect)}),
           gossip({update_for(3, state::dead)}), gossip({update_for(2, state::left)})}));
  directory.write("refutation", encode_records<membership::packet>({ping, gossip({self_suspected})}));
}

/// Node 2, the peer in a push-pull sync with the node under test. `updates` describes the other cluster
/// members that node 2 knows.
struct sync_peer {
  explicit sync_peer(const std::vector<membership::update>& updates) {
    core.publish({{"shop.Search", 9, 10}}, "zone-b", now, actions);
    if (updates.empty()) return;
    membership::sync_message opening;
    auto session = core.begin_sync(fuzz::address_of(3), opening);
    (void)core.receive_sync(session, {.from = {{3}, {10}}, .updates = updates}, now, actions);
  }

  time_point now{};
  membership::swim core{
      {}, {{2}, {10}}, "node-2", fuzz::address_of(2), 7, now, std::make_shared<policy_store>()};
  membership::actions actions;
};

/// Runs a complete push-pull sync between the node under test and `peer`, which takes the given role. Returns
/// the messages that `peer` sent.
std::vector<membership::sync_message> record_sync(sync_peer& peer, membership::sync_session::side role) {
  fuzz::gossip_harness harness;
  std::vector<membership::sync_message> sent;
  std::optional<membership::sync_message> received;
  auto session = peer.core.serve_sync();
  if (role == membership::sync_session::side::initiator) {
    membership::sync_message opening;
    session = peer.core.begin_sync(fuzz::address_of(1), opening);
    sent.push_back(opening);
    received = harness.receive(opening);
  } else {
    received = harness.dial();
  }
  while (received && !session.is_done()) {
    const auto response = peer.core.receive_sync(session, *received, peer.now, peer.actions);
    if (!response || !*response) break;
    sent.push_back(**response);
    received = harness.receive(**response);
  }
  peer.core.end_sync(session);
  return sent;
}

bytes first_sync_message() {
  sync_peer peer({});
  return membership::encode(record_sync(peer, membership::sync_session::side::initiator).front(),
                            fuzz::cluster_id());
}

void write_syncs(const seed_directory& directory) {
  using membership::state;
  using side = membership::sync_session::side;
  std::vector<membership::update> crowd;
  for (std::uint8_t node = 3; node < 15; ++node) crowd.push_back(update_for(node));
  const std::vector<membership::update> few = {update_with_services(3), update_for(4, state::suspect),
                                               update_for(5, state::left)};
  for (const auto& [name, updates] :
       {std::pair{"alone", std::vector<membership::update>{}}, {"few", few}, {"crowd", crowd}}) {
    sync_peer initiator(updates);
    directory.write(std::string(name) + "_dials", encode_records(record_sync(initiator, side::initiator)));
    sync_peer responder(updates);
    auto records = encode_records(record_sync(responder, side::responder));
    // Set the first record's delay to an odd number. That tells sync_fuzz.cpp to make the node under test
    // initiate the state exchange.
    if (records.size() >= sizeof(fuzz::record_header))
      records[offsetof(fuzz::record_header, millis)] = std::byte{1};
    directory.write(std::string(name) + "_dialled", records);
  }
  sync_peer with_policies({});
  with_policies.core.merge_value({encode_revision({"shop.Cart", 1, 5, "alice", "hedge = true"}),
                                  encode_revision({"shop.Cart", 2, 6, "bob", ""})},
                                 with_policies.now, with_policies.actions);
  auto policy_syncs = record_sync(with_policies, side::initiator);
  // In a second sync, the node under test has revisions that its peer lacks.
  policy_syncs.push_back({.kind = membership::sync_kind::open, .from = {{2}, {10}}, .log2_buckets = 4});
  policy_syncs.push_back(
      {.kind = membership::sync_kind::value, .from = {{2}, {10}}, .value = {.buckets = ~std::uint64_t{0}}});
  directory.write("policies", encode_records(policy_syncs));
  membership::sync_message ping;
  ping.kind = membership::sync_kind::ping;
  ping.from = {{2}, {10}};
  ping.target = {{1}, {10}};
  directory.write("presence", encode_records(std::vector{ping}));
}

void write_client_messages(const seed_directory& directory) {
  using membership::sync_kind;
  const membership::sync_message subscribe{.kind = sync_kind::subscribe};
  const membership::sync_message ban{
      .kind = sync_kind::open, .log2_buckets = 4, .digests = {{{{9}, {99}}, 0, 0, membership::state::left}}};
  sync_peer member({update_with_services(9)});
  directory.write("subscription", encode_records(std::vector{subscribe, subscribe, subscribe}));
  directory.write("ban", encode_records(std::vector{subscribe, ban, ban}));
  directory.write("sync", encode_records(record_sync(member, membership::sync_session::side::initiator)));
}

// --- Handshakes ----------------------------------------------------------------------------------------

/// One end of an in-memory connection.
class memory_socket final : public net::transport_socket {
 public:
  explicit memory_socket(std::shared_ptr<bytes> input, std::shared_ptr<bytes> output)
      : input_(std::move(input)), output_(std::move(output)) {}

  net::io_result establish() override { return {}; }
  net::io_result read(std::span<std::byte> buffer) override {
    const auto count = std::min(buffer.size(), input_->size() - read_offset_);
    if (count == 0) return {net::io_result::status::want_read};
    std::copy_n(input_->begin() + static_cast<std::ptrdiff_t>(read_offset_), count, buffer.begin());
    read_offset_ += count;
    return {net::io_result::status::ok, count};
  }
  net::io_result write(std::span<const iovec> pieces) override {
    std::size_t total = 0;
    for (const auto& piece : pieces) {
      const auto* const first = static_cast<const std::byte*>(piece.iov_base);
      output_->insert(output_->end(), first, first + piece.iov_len);
      total += piece.iov_len;
    }
    return {net::io_result::status::ok, total};
  }
  std::string failure_reason() const override { return "none"; }

 private:
  std::shared_ptr<bytes> input_, output_;
  std::size_t read_offset_ = 0;
};

void write_handshakes(const seed_directory& directory) {
  using net::side;
  security::keyring keys;
  if (!keys.install(security::key::generate())) return;
  net::tls tls_context(keys);
  const auto client_bytes = std::make_shared<bytes>();
  const auto server_bytes = std::make_shared<bytes>();
  net::tls_transport_socket client(tls_context, std::make_unique<memory_socket>(server_bytes, client_bytes),
                                   side::dialing, {});
  net::tls_transport_socket server(tls_context, std::make_unique<memory_socket>(client_bytes, server_bytes),
                                   side::accepting, {});
  for (int i = 0; i < 4; ++i) {
    (void)client.establish();
    (void)server.establish();
  }
  // The fuzzer expects two leading bytes, which select the side under test and the read size.
  const auto write = [&](const std::string& name, std::byte role, const bytes& content) {
    bytes input{role, std::byte{255}};
    input.insert(input.end(), content.begin(), content.end());
    directory.write(name, input);
  };
  write("dialing", std::byte{0}, *client_bytes);
  write("accepting", std::byte{1}, *server_bytes);
  write("plain", std::byte{0},
        serialize_control(wire::hello{.cluster = "fuzz", .from = {{2}, {10}}, .name = "node-2"}));
}

// --- Node statuses -------------------------------------------------------------------------------------

void fill_metrics(admin::NodeStatus::Builder status, std::uint64_t count) {
  const std::array names{"server_requests",          "server_request_duration_seconds",
                         "server_caller_requests",   "server_caller_seconds",
                         "server_rejected_requests", "client_calls",
                         "client_timed_responses",   "client_replica_ejected"};
  auto metrics = status.initMetrics(static_cast<capnp::uint>(names.size()));
  for (capnp::uint i = 0; i < metrics.size(); ++i) {
    metrics[i].setName(names[i]);
    metrics[i].setLabels({"service", "method", "code", "caller", "reason", "replica"});
    auto series = metrics[i].initSeries(1)[0];
    series.setLabelValues({"shop.Cart", "get", "UNKNOWN", "shop.Checkout", "in_flight_limit", "cart-2"});
    series.setValue(static_cast<double>(count));
    series.setDetail("too many requests are in flight");
  }
  metrics[1].getSeries()[0].initBucketCounts(12).set(11, count);
}

void write_statuses(const seed_directory& directory) {
  bytes input;
  for (std::uint64_t poll = 1; poll <= 3; ++poll) {
    capnp::MallocMessageBuilder message;
    auto status = message.initRoot<admin::Admin::StatusResults>().initStatus();
    status.setEpoch(1);
    status.setUptimeMicros(poll * to_micros(2s));
    status.initCertificates(1)[0].setNeedsRenewal(true);
    auto action = status.initActions(1)[0];
    action.setNumber(poll);
    action.setDescription("injected a fault");
    auto service = status.initServices(1)[0];
    service.setName("shop.Cart");
    service.setStoreProblem("the store is unavailable");
    fill_metrics(status, poll * 100);
    const auto words = capnp::messageToFlatArray(message);
    const auto encoded = std::as_bytes(std::span(words.begin(), words.size()));
    input.insert(input.end(), encoded.begin(), encoded.end());
  }
  directory.write("three_polls", input);
}

}  // namespace

int main(int count, char** arguments) {
  if (count != 2) {
    std::fputs("usage: fuzz_seeds DIRECTORY\n", stderr);
    return 2;
  }
  const std::filesystem::path corpus(arguments[1]);
  write_frames({corpus / "frame"});
  write_packets({corpus / "packet"});
  write_syncs({corpus / "sync"});
  write_client_messages({corpus / "client"});
  write_handshakes({corpus / "handshake"});
  write_statuses({corpus / "status"});
}
