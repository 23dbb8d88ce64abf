#include "net/security/cipher.hpp"

#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/params.h>

namespace troupe::security {

namespace {

template <auto Free>
struct deleter {
  template <class T>
  void operator()(T* object) const {
    Free(object);
  }
};
using cipher_algorithm = std::unique_ptr<EVP_CIPHER, deleter<EVP_CIPHER_free>>;
using cipher_context = std::unique_ptr<EVP_CIPHER_CTX, deleter<EVP_CIPHER_CTX_free>>;
using kdf_algorithm = std::unique_ptr<EVP_KDF, deleter<EVP_KDF_free>>;
using kdf_context = std::unique_ptr<EVP_KDF_CTX, deleter<EVP_KDF_CTX_free>>;

/// Builds the 96-bit GCM nonce: the sequence number in little-endian order, padded with zeros.
std::array<unsigned char, 12> make_nonce(std::uint64_t sequence) {
  std::array<unsigned char, 12> nonce{};
  for (std::size_t i = 0; i < 8; ++i) nonce[i] = static_cast<unsigned char>(sequence >> 8 * i);
  return nonce;
}

unsigned char* raw(std::byte* bytes) { return reinterpret_cast<unsigned char*>(bytes); }
const unsigned char* raw(const std::byte* bytes) { return reinterpret_cast<const unsigned char*>(bytes); }

}  // namespace

struct cipher::contexts {
  cipher_algorithm algorithm{EVP_CIPHER_fetch(nullptr, "AES-256-GCM", nullptr)};
  cipher_context encrypt{EVP_CIPHER_CTX_new()};
  cipher_context decrypt{EVP_CIPHER_CTX_new()};
  kdf_algorithm hkdf{EVP_KDF_fetch(nullptr, "HKDF", nullptr)};
  kdf_context kdf{hkdf ? EVP_KDF_CTX_new(hkdf.get()) : nullptr};
};

cipher::cipher() : contexts_(std::make_unique<contexts>()) {
  // These fail only if OpenSSL lacks AES-256-GCM or HKDF, or is out of memory. Neither is recoverable.
  TROUPE_INVARIANT(contexts_->algorithm && contexts_->encrypt && contexts_->decrypt && contexts_->kdf);
  TROUPE_INVARIANT(EVP_EncryptInit_ex2(contexts_->encrypt.get(), contexts_->algorithm.get(), nullptr, nullptr,
                                       nullptr) == 1);
  TROUPE_INVARIANT(EVP_DecryptInit_ex2(contexts_->decrypt.get(), contexts_->algorithm.get(), nullptr, nullptr,
                                       nullptr) == 1);
}

cipher::cipher(cipher&&) noexcept = default;
cipher::~cipher() = default;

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
  EVP_KDF_CTX_reset(contexts_->kdf.get());
  TROUPE_INVARIANT(EVP_KDF_derive(contexts_->kdf.get(), derived.data(), derived.size(), parameters.data()) ==
                   1);
  key derived_key(derived);
  OPENSSL_cleanse(derived.data(), derived.size());
  return derived_key;
}

void cipher::seal(const key& secret_key, std::uint64_t sequence, bytes_view associated_data,
                  std::span<std::byte> data, std::span<std::byte, tag_bytes> tag) {
  auto* const context = contexts_->encrypt.get();
  const auto nonce = make_nonce(sequence);
  int written = 0;
  TROUPE_INVARIANT(
      EVP_EncryptInit_ex2(context, nullptr, secret_key.secret().data(), nonce.data(), nullptr) == 1 &&
      EVP_EncryptUpdate(context, nullptr, &written, raw(associated_data.data()),
                        static_cast<int>(associated_data.size())) == 1 &&
      EVP_EncryptUpdate(context, raw(data.data()), &written, raw(data.data()),
                        static_cast<int>(data.size())) == 1 &&
      EVP_EncryptFinal_ex(context, raw(tag.data()), &written) == 1 &&
      EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, static_cast<int>(tag.size()), tag.data()) == 1);
}

bool cipher::open(const key& secret_key, std::uint64_t sequence, bytes_view associated_data,
                  std::span<std::byte> data, std::span<const std::byte, tag_bytes> tag) {
  auto* const context = contexts_->decrypt.get();
  const auto nonce = make_nonce(sequence);
  int written = 0;
  unsigned char unused_output[1];
  TROUPE_INVARIANT(EVP_DecryptInit_ex2(context, nullptr, secret_key.secret().data(), nonce.data(), nullptr) ==
                       1 &&
                   EVP_DecryptUpdate(context, nullptr, &written, raw(associated_data.data()),
                                     static_cast<int>(associated_data.size())) == 1 &&
                   EVP_DecryptUpdate(context, raw(data.data()), &written, raw(data.data()),
                                     static_cast<int>(data.size())) == 1 &&
                   EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, static_cast<int>(tag.size()),
                                       const_cast<std::byte*>(tag.data())) == 1);
  return EVP_DecryptFinal_ex(context, unused_output, &written) == 1;
}

}  // namespace troupe::security
