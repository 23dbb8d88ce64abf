// Tests for the gossip wire format: round trips, size bounds, and rejection of malformed or hostile input.
#include "membership/codec/gossip_codec.hpp"

#include <cstring>
#include <string>

#include <doctest/doctest.h>

#include <troupe/random.hpp>

#include "base/name_validation.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

const std::uint64_t local_cluster = membership::cluster_hash("shop");

std::string random_length_string(random_source& random, std::size_t min_length, std::size_t max_length) {
  std::string text(min_length + random.below(static_cast<std::uint32_t>(max_length - min_length + 1)), 'n');
  return text;
}

endpoint random_address(random_source& random) {
  endpoint address;
  for (auto& byte : address.address) byte = static_cast<std::uint8_t>(random());
  address.port = static_cast<std::uint16_t>(random() | 1);
  return address;
}

std::shared_ptr<const registration> share_registration(registration value) {
  return std::make_shared<const registration>(std::move(value));
}

update random_update(random_source& random) {
  update generated;
  generated.subject = {{random() | 1}, {random() | 1}};
  generated.incarnation = random() >> 20;
  generated.state = static_cast<state>(random.below(4));
  generated.mode = static_cast<mode>(random.below(3));
  generated.reporter_health = static_cast<std::uint8_t>(random());
  generated.reporter = {random()};
  generated.attributes =
      make_attributes(random_length_string(random, 1, max_node_name_bytes), random_address(random));
  generated.registration_version = random();
  if (random.below(2) == 0) return generated;
  registration node_registration{random(), random_length_string(random, 0, max_zone_bytes), {}};
  const auto service_count = random.below(6);
  for (std::uint32_t i = 0; i < service_count; ++i)
    node_registration.services.push_back(
        {random_length_string(random, 1, max_service_name_bytes), random(), 1 + random.below(max_weight),
         i % 2 == 0 ? method_set() : method_set::from_keys({i, 7, 8}), i % 3 == 1});
  if (service_count % 2 == 1) node_registration.version_label = "v" + std::to_string(random.below(1 << 30));
  generated.registration = share_registration(std::move(node_registration));
  return generated;
}

packet random_packet(random_source& random) {
  packet generated;
  generated.kind = static_cast<packet_kind>(random.below(5));
  generated.from = {{random()}, {random()}};
  generated.from_address = random_address(random);
  generated.sequence = random();
  generated.target = {{random()}, {random()}};
  generated.target_address = random_address(random);
  generated.digest = random();
  const auto update_count = random.below(8);
  for (std::uint32_t i = 0; i < update_count; ++i) generated.updates.push_back(random_update(random));
  return generated;
}

sync_digest random_digest(random_source& random) {
  return {{{random()}, {random()}}, random(), random(), static_cast<state>(random.below(4))};
}

sync_message random_sync_message(random_source& random) {
  sync_message generated;
  generated.kind = static_cast<sync_kind>(random.below(10));
  generated.from = {{random()}, {random()}};
  generated.target = {{random()}, {random()}};
  generated.log2_buckets = static_cast<std::uint8_t>(random());
  generated.member_count = static_cast<std::uint32_t>(random());
  generated.digest = random();
  generated.sums_level = static_cast<std::uint8_t>(random());
  generated.covered_level = static_cast<std::uint8_t>(random());
  generated.more = random.below(2) == 0;
  const auto fill_randomly = [&](auto& list, auto make_element) {
    for (auto remaining = random.below(6); remaining > 0; --remaining) list.push_back(make_element());
  };
  fill_randomly(generated.sums, [&] {
    return sync_message::range_sum{static_cast<std::uint16_t>(random()), random()};
  });
  fill_randomly(generated.covered, [&] { return static_cast<std::uint16_t>(random()); });
  fill_randomly(generated.digests, [&] { return random_digest(random); });
  fill_randomly(generated.wants, [&] { return sync_message::want{{random()}, random()}; });
  fill_randomly(generated.updates, [&] { return random_update(random); });
  fill_randomly(generated.tombstones, [&] { return random_digest(random); });
  fill_randomly(generated.alternatives, [&] { return random_address(random); });
  generated.value_digest = random();
  if (random.below(2) == 0) return generated;
  generated.value.buckets = random();
  fill_randomly(generated.value.sums, [&] { return random(); });
  fill_randomly(generated.value.hashes, [&] { return random(); });
  fill_randomly(generated.value.entries, [&] { return random_length_string(random, 0, 200); });
  return generated;
}

void check_equal(const packet& a, const packet& b) {
  CHECK(a.kind == b.kind);
  CHECK(a.from == b.from);
  CHECK(a.from_address == b.from_address);
  CHECK(a.sequence == b.sequence);
  CHECK(a.target == b.target);
  CHECK(a.target_address == b.target_address);
  CHECK(a.digest == b.digest);
  CHECK(a.updates == b.updates);
}

/// Checks that decoded updates are within all limits. `bytes` is the size of the encoded message.
void check_bounds(const std::vector<update>& updates, std::size_t bytes) {
  CHECK(updates.size() * 80 <= bytes);
  for (const auto& member_update : updates) {
    REQUIRE(member_update.attributes);
    if (member_update.attributes->name.empty() || member_update.attributes->name.size() > max_node_name_bytes)
      FAIL("the decoder accepted an empty or oversized node name");
    if (member_update.state > state::left || member_update.mode > mode::draining)
      FAIL("the decoder accepted an unknown state or mode");
    if (member_update.registration && !is_within_limits(*member_update.registration))
      FAIL("the decoder accepted a registration that exceeds the limits");
  }
}

}  // namespace

TEST_CASE("a packet survives a round trip and its encoding never exceeds size_bound") {
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    const auto original = random_packet(random);
    const auto bytes = membership::encode(original, local_cluster);
    CHECK(bytes.size() <= size_bound(original));
    const auto decoded = membership::decode_packet(bytes, local_cluster);
    REQUIRE(decoded);
    check_equal(original, *decoded);
  }
}

TEST_CASE("a packet is rejected entirely if it contains an invalid name") {
  random_source random(5);
  const auto decode_with_names = [&](const std::string& name, const std::string& zone,
                                     const std::string& service) {
    packet original;
    original.updates = {random_update(random), random_update(random)};
    original.updates[1].attributes = make_attributes(name, random_address(random));
    original.updates[1].registration = share_registration({1, zone, {{service, 1, 100}}});
    return membership::decode_packet(membership::encode(original, local_cluster), local_cluster);
  };
  CHECK(decode_with_names("cart-1", "eu/west", "shop.Cart"));
  for (const auto& invalid_name :
       {std::string("a\0b", 3), std::string("a b"), std::string("a\n"), std::string("\x1b[2J")}) {
    CHECK_FALSE(decode_with_names(invalid_name, "eu/west", "shop.Cart"));
    CHECK_FALSE(decode_with_names("cart-1", invalid_name, "shop.Cart"));
    CHECK_FALSE(decode_with_names("cart-1", "eu/west", invalid_name));
  }
}

TEST_CASE("size_bound is exact for a single update so that no packet space is wasted") {
  packet message;
  CHECK(membership::encode(message, local_cluster).size() == packet_overhead_bytes);
  random_source random(4);
  for (int i = 0; i < 50; ++i) {
    message.updates = {random_update(random)};
    CHECK(membership::encode(message, local_cluster).size() == size_bound(message));
  }
}

TEST_CASE("a sync message survives a round trip and its encoding never exceeds size_bound") {
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    const auto original = random_sync_message(random);
    const auto bytes = membership::encode(original, local_cluster);
    CHECK(bytes.size() <= size_bound(original));
    const auto decoded = membership::decode_sync(bytes, local_cluster);
    REQUIRE(decoded);
    CHECK(*decoded == original);
  }
}

TEST_CASE("packets and sync messages from another cluster are rejected with permission_denied") {
  const auto other_cluster = membership::cluster_hash("bank");
  const auto decoded = membership::decode_packet(membership::encode(packet{}, other_cluster), local_cluster);
  REQUIRE_FALSE(decoded);
  CHECK(decoded.error().code == code::permission_denied);
  CHECK(decoded.error().message.find("another cluster") != std::string::npos);
  CHECK(membership::decode_sync(membership::encode(sync_message{}, other_cluster), local_cluster)
            .error()
            .code == code::permission_denied);
}

TEST_CASE("a packet with another protocol version is rejected with unimplemented") {
  auto bytes = membership::encode(packet{}, local_cluster);
  const std::uint16_t version = 2;
  // The protocol version is the first field after the segment table and the root pointer.
  std::memcpy(bytes.data() + 16, &version, sizeof version);
  const auto decoded = membership::decode_packet(bytes, local_cluster);
  REQUIRE_FALSE(decoded);
  CHECK(decoded.error().code == code::unimplemented);
}

TEST_CASE("a message is rejected entirely if any field is out of bounds") {
  random_source random(2);
  auto original = random_packet(random);
  original.updates = {random_update(random)};
  original.updates.front().registration = share_registration({1, "", {{"shop.Cart", 1, 100}}});
  REQUIRE(membership::decode_packet(membership::encode(original, local_cluster), local_cluster));
  const auto rejects = [&](auto corrupt) {
    auto corrupted = original;
    corrupt(corrupted.updates.front());
    const auto outcome =
        membership::decode_packet(membership::encode(corrupted, local_cluster), local_cluster);
    return !outcome && outcome.error().code == code::invalid_argument;
  };
  const auto rejects_attributes = [&](std::string name) {
    return rejects([&](update& u) { u.attributes = make_attributes(name, u.attributes->address); });
  };
  CHECK(rejects_attributes(""));
  CHECK(rejects_attributes(std::string(65, 'x')));
  CHECK(rejects([](update& u) { u.subject.node = {}; }));
  const auto rejects_registration = [&](std::string zone, std::vector<service_entry> services) {
    return rejects([&](update& u) { u.registration = share_registration({1, zone, services}); });
  };
  CHECK(rejects_registration(std::string(65, 'x'), {}));
  CHECK(rejects_registration("", {{"", 1, 1}}));
  CHECK(rejects_registration("", {{std::string(129, 'x'), 1, 1}}));
  CHECK(rejects_registration("", {{"x", 1, 0}}));
  CHECK(rejects_registration("", {{"x", 1, 1, {{1, 2, 3}}}}));
  CHECK(rejects_registration("", {{"x", 1, 1, {{4, 3, 2, 1}}}}));
  sync_message crowded{.updates = original.updates};  // too large for a packet
  crowded.updates.front().registration =
      share_registration({1, "", std::vector<service_entry>(1025, {"x", 1, 1})});
  CHECK(decode_sync(membership::encode(crowded, local_cluster), local_cluster).error().code ==
        code::invalid_argument);
  const auto rejects_label = [&](std::string label) {
    return rejects([&](update& u) { u.registration = share_registration({1, "", {}, label}); });
  };
  CHECK_FALSE(rejects_label("v2"));
  CHECK(rejects_label("v 2"));
  CHECK(membership::decode_packet(std::vector<std::byte>(70'000), local_cluster).error().code ==
        code::resource_exhausted);
  CHECK_FALSE(membership::decode_packet({}, local_cluster));
  CHECK_FALSE(membership::decode_packet(std::vector<std::byte>(7), local_cluster));
}

TEST_CASE("a sync message is rejected entirely if an entry of the value is too large") {
  sync_message message{.kind = sync_kind::value,
                       .value = {.entries = {"", std::string(replicated_value::max_entry_bytes, '\0')}}};
  CHECK(decode_sync(membership::encode(message, local_cluster), local_cluster).value() == message);
  message.value.entries.back() += 'x';
  CHECK_FALSE(decode_sync(membership::encode(message, local_cluster), local_cluster));
}

TEST_CASE("random and mutated inputs neither crash the decoder nor bypass its limits") {
  for (std::uint64_t seed = 1; seed <= 20'000; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    std::vector<std::byte> bytes;
    const auto input_kind = random.below(4);
    if (input_kind == 0) {
      bytes.resize(random.below(200) * 8);
      for (auto& byte : bytes) byte = static_cast<std::byte>(random());
    } else {
      bytes = input_kind == 1 ? membership::encode(random_sync_message(random), local_cluster)
                              : membership::encode(random_packet(random), local_cluster);
      const auto flips = 1 + random.below(6);
      for (std::uint32_t i = 0; i < flips; ++i) {
        const auto offset = random.below(static_cast<std::uint32_t>(bytes.size()));
        bytes[offset] = random.below(2) == 0 ? static_cast<std::byte>(random())
                                             : bytes[offset] ^ static_cast<std::byte>(1 << random.below(8));
      }
      if (random.below(8) == 0) bytes.resize(random.below(static_cast<std::uint32_t>(bytes.size())));
      if (random.below(8) == 0) bytes.resize(bytes.size() / 8 * 8);
    }
    if (const auto outcome = membership::decode_packet(bytes, local_cluster))
      check_bounds(outcome->updates, bytes.size());
    if (const auto outcome = membership::decode_sync(bytes, local_cluster)) {
      check_bounds(outcome->updates, bytes.size());
      for (const auto& entry : outcome->value.entries) CHECK(entry.size() <= bytes.size());
    }
  }
}
