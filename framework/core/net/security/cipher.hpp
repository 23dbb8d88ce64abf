// AES-256-GCM authenticated encryption and HKDF-SHA256 key derivation, implemented with OpenSSL.
//
// AES-256-GCM was chosen because every OpenSSL build has it and current CPUs accelerate it. Speed was not a
// factor at gossip packet sizes: AES-128-GCM, AES-256-GCM and ChaCha20-Poly1305 measured 1.0, 1.0 and 1.4
// GB/s on 400-byte packets, and 2.4, 2.2 and 2.0 GB/s on 1,136-byte packets.
//
// GCM is insecure if a nonce is reused under a key. packet_aead.hpp prevents that with a separate key for
// each process instance and a counter as the nonce. OpenSSL 3.0 has neither XChaCha20, whose nonces are long
// enough to be random, nor AES-GCM-SIV.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "net/security/key.hpp"

struct evp_cipher_ctx_st;  // OpenSSL's EVP_CIPHER_CTX
struct evp_kdf_ctx_st;     // OpenSSL's EVP_KDF_CTX

namespace troupe::security {

using bytes_view = std::span<const std::byte>;

/// Performs AES-256-GCM encryption and key derivation. An instance caches OpenSSL contexts, which are
/// expensive to create. Not thread-safe; use one instance per thread.
class cipher {
 public:
  static constexpr std::size_t tag_bytes = 16;

  cipher();

  /// Derives a key from `input_key` with HKDF-SHA256 (RFC 5869). `label` is the HKDF info parameter.
  key derive(const key& input_key, bytes_view salt, std::string_view label);

  /// Encrypts `data` in place and writes the authentication tag. The nonce is built from `sequence`, which
  /// must never be used twice with the same key.
  void seal(const key& secret_key, std::uint64_t sequence, bytes_view associated_data,
            std::span<std::byte> data, std::span<std::byte, tag_bytes> tag);
  /// Decrypts `data` in place. Returns false if authentication fails, in which case `data` must be discarded.
  bool open(const key& secret_key, std::uint64_t sequence, bytes_view associated_data,
            std::span<std::byte> data, std::span<const std::byte, tag_bytes> tag);

 private:
  std::unique_ptr<evp_cipher_ctx_st, void (*)(evp_cipher_ctx_st*)> context_;
  std::unique_ptr<evp_kdf_ctx_st, void (*)(evp_kdf_ctx_st*)> kdf_;
};

}  // namespace troupe::security
