// Test helpers that create certificates as an external CA would, and store them in a simulated Kubernetes
// Secret volume.
#pragma once

#include <filesystem>
#include <map>
#include <memory>
#include <string>

#include <doctest/doctest.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "net/security/credentials.hpp"
#include "support/scratch_directory.hpp"

namespace troupe::test {

struct certificate_spec {
  std::string alt_names{};  // In OpenSSL syntax, such as "URI:spiffe://lab/client/ann,DNS:localhost".
  std::string common_name = "leaf";
  long validity_seconds = 3600;
  bool is_ca = false;
  unsigned rsa_bits = 0;  // 0 selects a P-256 key instead of RSA.
};

struct test_certificate {
  /// Creates a certificate signed by `issuer`, or a self-signed one if `issuer` is null.
  test_certificate(const certificate_spec& spec, const test_certificate* issuer)
      : key(spec.rsa_bits > 0 ? EVP_RSA_gen(spec.rsa_bits) : EVP_EC_gen("P-256"), EVP_PKEY_free),
        x509(X509_new(), X509_free) {
    const auto& signer = issuer != nullptr ? *issuer : *this;
    X509_set_version(x509.get(), 2);
    X509_NAME_add_entry_by_txt(X509_get_subject_name(x509.get()), "CN", MBSTRING_UTF8,
                               reinterpret_cast<const unsigned char*>(spec.common_name.c_str()), -1, -1, 0);
    X509_set_issuer_name(x509.get(), X509_get_subject_name(signer.x509.get()));
    X509_set_pubkey(x509.get(), key.get());
    X509_gmtime_adj(X509_getm_notBefore(x509.get()), -3600);
    X509_gmtime_adj(X509_getm_notAfter(x509.get()), spec.validity_seconds);
    add_extension(NID_basic_constraints, spec.is_ca ? "critical,CA:TRUE" : "CA:FALSE");
    if (!spec.alt_names.empty()) add_extension(NID_subject_alt_name, spec.alt_names);
    REQUIRE(X509_sign(x509.get(), signer.key.get(), EVP_sha256()) > 0);
    key_pem = to_pem(
        [&](BIO* bio) { PEM_write_bio_PrivateKey(bio, key.get(), nullptr, nullptr, 0, nullptr, nullptr); });
    pem = to_pem([&](BIO* bio) { PEM_write_bio_X509(bio, x509.get()); });
  }

  static test_certificate root() { return {{.common_name = "root", .is_ca = true}, nullptr}; }
  test_certificate issue(const certificate_spec& spec) const { return {spec, this}; }

  security::private_key key;
  security::certificate x509;
  std::string key_pem, pem;

 private:
  void add_extension(int kind, const std::string& value) const {
    auto* const extension = X509V3_EXT_conf_nid(nullptr, nullptr, kind, value.c_str());
    REQUIRE(X509_add_ext(x509.get(), extension, -1) == 1);
    X509_EXTENSION_free(extension);
  }
  static std::string to_pem(const auto& write) {
    const std::unique_ptr<BIO, decltype(&BIO_free)> bio(BIO_new(BIO_s_mem()), &BIO_free);
    write(bio.get());
    std::string text(BIO_ctrl_pending(bio.get()), '\0');
    BIO_read(bio.get(), text.data(), static_cast<int>(text.size()));
    return text;
  }
};

/// Mimics a Kubernetes Secret volume. Each file is a symlink into the directory `..data`, itself a symlink
/// that `update` replaces atomically. The modification times never change, so the code under test cannot rely
/// on them to detect updates.
class secret_volume {
 public:
  void update(const std::string& key, const std::string& certificate, const std::string& authority) {
    namespace fs = std::filesystem;
    const auto version = "..version" + std::to_string(++updates_);
    fs::create_directory(directory_.path() / version);
    for (const auto& [name, text] : std::map<std::string, std::string>{
             {"tls.key", key}, {"tls.crt", certificate}, {"ca.crt", authority}}) {
      const auto file = directory_.write((fs::path(version) / name).string(), text);
      fs::permissions(file, static_cast<fs::perms>(name == "tls.key" ? 0400 : 0444));
      fs::last_write_time(file, created_);
      if (updates_ == 1) fs::create_symlink(fs::path("..data") / name, directory_.path() / name);
    }
    fs::create_directory_symlink(version, directory_.path() / "..data_tmp");
    fs::rename(directory_.path() / "..data_tmp", directory_.path() / "..data");
  }
  security::certificate_files files() const {
    return {directory_.path() / "tls.crt", directory_.path() / "tls.key", directory_.path() / "ca.crt"};
  }

 private:
  scratch_directory directory_;
  std::filesystem::file_time_type created_ = std::filesystem::file_time_type::clock::now();
  int updates_ = 0;
};

}  // namespace troupe::test
