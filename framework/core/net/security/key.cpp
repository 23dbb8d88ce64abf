#include "net/security/key.hpp"

#include <algorithm>

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include <troupe/ids.hpp>

#include "base/strings.hpp"

namespace troupe::security {

namespace {

constexpr std::size_t base64_length = (key::bytes + 2) / 3 * 4;
constexpr std::string_view id_label = "troupe gossip key id 1";

}  // namespace

std::string to_string(key_id id) { return to_hex(id.value).substr(8); }

std::optional<key_id> parse_key_id(std::string_view text) {
  const auto value = strings::parse_number<std::uint32_t>(text, 16);
  return value && text.size() == 8 ? std::optional(key_id{*value}) : std::nullopt;
}

void fill_random_bytes(std::uint8_t* buffer, std::size_t size) {
  TROUPE_INVARIANT(RAND_bytes(buffer, static_cast<int>(size)) == 1);
}

key::~key() { OPENSSL_cleanse(secret_.data(), secret_.size()); }

key key::generate() {
  std::array<std::uint8_t, bytes> secret;
  fill_random_bytes(secret.data(), secret.size());
  return key(secret);
}

result<key> key::parse(std::string_view text) {
  // OpenSSL's decoder is lenient, and pads its output with zeros to a multiple of three bytes. Re-encoding
  // the key and comparing it with `text` rejects non-canonical input.
  std::array<std::uint8_t, base64_length / 4 * 3> decoded{};
  if (text.size() == base64_length &&
      EVP_DecodeBlock(decoded.data(), reinterpret_cast<const unsigned char*>(text.data()),
                      static_cast<int>(text.size())) == static_cast<int>(decoded.size())) {
    std::array<std::uint8_t, bytes> secret;
    std::copy_n(decoded.begin(), bytes, secret.begin());
    OPENSSL_cleanse(decoded.data(), decoded.size());
    if (key parsed(secret); parsed.to_text() == text) return parsed;
  }
  return error{code::invalid_argument,
               "invalid cluster key: expected 44 characters of base64, as written by 'troupe keyring new'"};
}

std::string key::to_text() const {
  std::array<unsigned char, base64_length + 1> text;
  const int written = EVP_EncodeBlock(text.data(), secret_.data(), static_cast<int>(secret_.size()));
  return {reinterpret_cast<const char*>(text.data()), static_cast<std::size_t>(written)};
}

key_id key::id() const {
  std::array<unsigned char, id_label.size() + bytes> hash_input;
  std::copy(id_label.begin(), id_label.end(), hash_input.begin());
  std::copy(secret_.begin(), secret_.end(), hash_input.begin() + id_label.size());
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest;
  TROUPE_INVARIANT(
      EVP_Digest(hash_input.data(), hash_input.size(), digest.data(), nullptr, EVP_sha256(), nullptr) == 1);
  OPENSSL_cleanse(hash_input.data(), hash_input.size());
  std::uint32_t value = 0;
  for (std::size_t i = 0; i < 4; ++i) value = value << 8 | digest[i];
  return {value};
}

}  // namespace troupe::security
