#include "net/security/cipher.hpp"

#include <array>

#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/params.h>

namespace troupe::security {

namespace {

/// Builds the 96-bit GCM nonce: the sequence number in little-endian order, padded with zeros.
std::array<unsigned char, 12> make_nonce(std::uint64_t sequence) {
  std::array<unsigned char, 12> nonce{};
  for (std::size_t i = 0; i < 8; ++i) nonce[i] = static_cast<unsigned char>(sequence >> 8 * i);
  return nonce;
}

unsigned char* raw(std::byte* bytes) { return reinterpret_cast<unsigned char*>(bytes); }
const unsigned char* raw(const std::byte* bytes) { return reinterpret_cast<const unsigned char*>(bytes); }

/// The values are those of OpenSSL.
enum class direction { decrypt, encrypt };

/// Encrypts or decrypts `data` in place. The caller then handles the tag.
bool apply_cipher(EVP_CIPHER_CTX* context, direction operation, const key& secret_key, std::uint64_t sequence,
                  bytes_view associated_data, std::span<std::byte> data) {
  int written = 0;
  return EVP_CipherInit_ex2(context, nullptr, secret_key.secret().data(), make_nonce(sequence).data(),
                            static_cast<int>(operation), nullptr) == 1 &&
         EVP_CipherUpdate(context, nullptr, &written, raw(associated_data.data()),
                          static_cast<int>(associated_data.size())) == 1 &&
         EVP_CipherUpdate(context, raw(data.data()), &written, raw(data.data()),
                          static_cast<int>(data.size())) == 1;
}

}  // namespace

cipher::cipher() : context_(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free), kdf_(nullptr, EVP_KDF_CTX_free) {
  auto* const hkdf = EVP_KDF_fetch(nullptr, "HKDF", nullptr);
  kdf_.reset(EVP_KDF_CTX_new(hkdf));
  EVP_KDF_free(hkdf);
  // These fail only if OpenSSL lacks AES-256-GCM or HKDF, or is out of memory. Neither is recoverable.
  TROUPE_INVARIANT(context_ && kdf_ &&
                   EVP_EncryptInit_ex2(context_.get(), EVP_aes_256_gcm(), nullptr, nullptr, nullptr) == 1);
}

key cipher::derive(const key& input_key, bytes_view salt, std::string_view label) {
  // `OSSL_PARAM` takes non-const pointers, but OpenSSL does not write through them here.
  const auto octets = [](const char* name, const void* data, std::size_t size) {
    return OSSL_PARAM_construct_octet_string(name, const_cast<void*>(data), size);
  };
  char digest[] = "SHA256";
  const std::array parameters = {OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, digest, 0),
                                 octets(OSSL_KDF_PARAM_KEY, input_key.secret().data(), key::bytes),
                                 octets(OSSL_KDF_PARAM_SALT, salt.data(), salt.size()),
                                 octets(OSSL_KDF_PARAM_INFO, label.data(), label.size()),
                                 OSSL_PARAM_construct_end()};
  std::array<std::uint8_t, key::bytes> derived{};
  // Without a reset, OpenSSL would append the info parameter to that of the previous call.
  EVP_KDF_CTX_reset(kdf_.get());
  TROUPE_INVARIANT(EVP_KDF_derive(kdf_.get(), derived.data(), derived.size(), parameters.data()) == 1);
  key derived_key(derived);
  OPENSSL_cleanse(derived.data(), derived.size());
  return derived_key;
}

void cipher::seal(const key& secret_key, std::uint64_t sequence, bytes_view associated_data,
                  std::span<std::byte> data, std::span<std::byte, tag_bytes> tag) {
  auto* const context = context_.get();
  int written = 0;
  TROUPE_INVARIANT(
      apply_cipher(context, direction::encrypt, secret_key, sequence, associated_data, data) &&
      EVP_EncryptFinal_ex(context, raw(tag.data()), &written) == 1 &&
      EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, static_cast<int>(tag.size()), tag.data()) == 1);
}

bool cipher::open(const key& secret_key, std::uint64_t sequence, bytes_view associated_data,
                  std::span<std::byte> data, std::span<const std::byte, tag_bytes> tag) {
  auto* const context = context_.get();
  int written = 0;
  unsigned char unused_output[1];
  TROUPE_INVARIANT(apply_cipher(context, direction::decrypt, secret_key, sequence, associated_data, data) &&
                   EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, static_cast<int>(tag.size()),
                                       const_cast<std::byte*>(tag.data())) == 1);
  return EVP_DecryptFinal_ex(context, unused_output, &written) == 1;
}

}  // namespace troupe::security
