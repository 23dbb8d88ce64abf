// AES-256-GCM and HKDF-SHA256, by OpenSSL.
//
// Why AES-256-GCM: it is in every OpenSSL, and in every processor of the last ten years. At a packet's size
// its speed decides nothing: 128 bits, 256 bits and ChaCha20-Poly1305 gave 1.0, 1.0 and 1.4 GB/s at 400
// bytes, 2.4, 2.2 and 2.0 at 1,136. Its weak spot, a nonce used twice under one key, is dealt with in
// packet_aead.hpp, where every life of a sender has a key of its own and counts. (OpenSSL 3.0 has neither
// XChaCha20, whose nonces are long enough to draw, nor AES-GCM-SIV.)
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "security/key.hpp"

namespace troupe::security {

using bytes_view = std::span<const std::byte>;

/// Keeps OpenSSL's contexts, which are costly to make: one a thread.
class cipher {
 public:
  static constexpr std::size_t tag_bytes = 16;

  cipher();
  cipher(cipher&&) noexcept;
  ~cipher();

  /// HKDF-SHA256 (RFC 5869) of `from`, with `salt` and `label`.
  key derive(const key& from, bytes_view salt, std::string_view label);

  /// Encrypts `text` in place and writes the tag. `number` makes the nonce: it may never come twice with one
  /// key.
  void seal(const key& with, std::uint64_t number, bytes_view associated, std::span<std::byte> text,
            std::span<std::byte, tag_bytes> tag);
  /// Decrypts `text` in place. False: the tag is wrong, and `text` is rubbish.
  bool open(const key& with, std::uint64_t number, bytes_view associated, std::span<std::byte> text,
            std::span<const std::byte, tag_bytes> tag);

 private:
  struct contexts;
  std::unique_ptr<contexts> of_;
};

}  // namespace troupe::security
