// A cluster key: a shared secret of 256 random bits, written as base64.
//
// A key's id is a truncated SHA-256 hash of the key. Nodes therefore agree on ids without coordination, and
// an id is safe to log.
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/result.hpp>

namespace troupe::security {

/// Identifies a key within a keyring. 32 bits suffice, because a keyring holds only a few keys.
struct key_id {
  std::uint32_t value = 0;
  friend constexpr auto operator<=>(const key_id&, const key_id&) = default;
};
/// Formats `id` as eight hexadecimal digits.
std::string to_string(key_id id);
std::optional<key_id> parse_key_id(std::string_view text);

class key {
 public:
  static constexpr std::size_t bytes = 32;

  explicit key(const std::array<std::uint8_t, bytes>& secret) : secret_(secret) {}
  key(const key&) = default;
  key& operator=(const key&) = default;
  /// Wipes the secret from memory.
  ~key();

  /// Generates a key with the cryptographically secure random number generator.
  static key generate();
  /// Parses 44 characters of base64. Returns invalid_argument on failure; the error never includes `text`.
  static result<key> parse(std::string_view text);

  std::string to_text() const;
  key_id id() const;
  const std::array<std::uint8_t, bytes>& secret() const { return secret_; }

  friend bool operator==(const key&, const key&) = default;

 private:
  std::array<std::uint8_t, bytes> secret_;
};

/// Fills `buffer` with cryptographically secure random bytes. Aborts the process if the generator fails.
void fill_random_bytes(std::uint8_t* buffer, std::size_t size);

}  // namespace troupe::security
