// Fuzzes gossip decryption (`security::packet_aead`) and the keyring parser.
//
// The first byte of an input, modulo 3, selects the meaning of the rest:
// - 0: an encrypted packet as received from the network.
// - 1: a payload, which is encrypted with a valid key and also describes how to corrupt the ciphertext.
// - 2: a keyring in text form.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "expect.hpp"
#include "membership/encryption/packet_aead.hpp"

namespace {

using namespace troupe;
using namespace troupe::security;
using fuzz::expect;

constexpr identity receiver{{2}, {10}};

key key_of(std::uint8_t fill) {
  std::array<std::uint8_t, key::bytes> secret;
  secret.fill(fill);
  return key(secret);
}

salt salt_of(std::uint8_t fill) {
  salt filled;
  filled.fill(std::byte{fill});
  return filled;
}

struct aead_fixture {
  keyring keys;
  packet_aead sender_aead{"fuzz", salt_of(1), 4};
  packet_aead receiver_aead{"fuzz", salt_of(2), 4};
  opened_message plaintext;

  aead_fixture() { expect(static_cast<bool>(keys.install(key_of(1))), "the key can be installed"); }
};

void check_forged_packet(bytes_view bytes) {
  aead_fixture fixture;
  // The fuzzer does not know the encryption key, so its input cannot be a valid ciphertext.
  expect(fixture.receiver_aead.open(bytes, fixture.keys, recipient::for_node(receiver), fixture.plaintext) !=
             decrypt_status::accepted,
         "a forged packet is rejected");
  expect(fixture.receiver_aead.sender_count() == 0, "a forged packet creates no per-sender state");
}

/// Encrypts a packet, corrupts it, and checks that the receiver accepts it only if it is unchanged. Each pair
/// of bytes in `changes` is an offset into the ciphertext and a mask of the bits to flip there.
void check_tampered_packet(bytes_view changes) {
  aead_fixture fixture;
  const auto original = fixture.sender_aead.seal(*fixture.keys.primary(), content_type::packet,
                                                 recipient::for_node(receiver), 7, changes);
  auto tampered = original;
  for (; changes.size() >= 2; changes = changes.subspan(2))
    tampered[std::to_integer<std::size_t>(changes[0]) % tampered.size()] ^= changes[1];
  const auto status =
      fixture.receiver_aead.open(tampered, fixture.keys, recipient::for_node(receiver), fixture.plaintext);
  expect((status == decrypt_status::accepted) == (tampered == original),
         "a packet is accepted if and only if it is unmodified");
}

void check_keyring(std::string_view text) {
  const auto parsed = parse_keyring(text);
  if (!parsed) return;
  const auto copy = parse_keyring(to_text(*parsed));
  expect(copy && *copy == *parsed, "a valid keyring survives a round trip");
  expect(to_text(*parsed).size() <= keyring::max_text_bytes, "a keyring fits into a packet");
  keyring merged;
  (void)merged.install(key_of(9));
  merged.merge(*parsed);
  expect(!merged.merge(*parsed), "merging a keyring is idempotent");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const auto bytes = std::as_bytes(std::span(data + 1, size - 1));
  switch (data[0] % 3) {
    case 0:
      check_forged_packet(bytes);
      break;
    case 1:
      check_tampered_packet(bytes);
      break;
    default:
      check_keyring({reinterpret_cast<const char*>(bytes.data()), bytes.size()});
  }
  return 0;
}
