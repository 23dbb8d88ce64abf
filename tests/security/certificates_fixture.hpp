// Certificates that Troupe's own CA does not issue, and a Kubernetes Secret volume to keep them in.
#pragma once

#include <filesystem>
#include <map>
#include <memory>
#include <string>

#include <doctest/doctest.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "scratch_folder.hpp"
#include "security/credentials.hpp"

namespace troupe::test {

struct certificate_spec {
  std::string alt_names{};  // in OpenSSL's syntax: "URI:spiffe://lab/client/ann,DNS:localhost"
  std::string common_name = "leaf";
  long seconds = 3600;
  bool is_ca = false;
  unsigned rsa_bits = 0;  // 0 selects P-256
};

struct test_certificate {
  /// Self-signed if `issuer` is null.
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
    X509_gmtime_adj(X509_getm_notAfter(x509.get()), spec.seconds);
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

/// Each file is a link through `..data`, which an update redirects. All files have the same modification
/// time.
class secret_volume {
 public:
  void update(const std::string& key, const std::string& certificate, const std::string& authority) {
    namespace fs = std::filesystem;
    const auto version = "..version" + std::to_string(++updates_);
    fs::create_directory(folder_.path() / version);
    for (const auto& [name, text] : std::map<std::string, std::string>{
             {"tls.key", key}, {"tls.crt", certificate}, {"ca.crt", authority}}) {
      const auto file = folder_.write((fs::path(version) / name).string(), text);
      fs::permissions(file, static_cast<fs::perms>(name == "tls.key" ? 0400 : 0444));
      fs::last_write_time(file, created_);
      if (updates_ == 1) fs::create_symlink(fs::path("..data") / name, folder_.path() / name);
    }
    fs::create_directory_symlink(version, folder_.path() / "..data_tmp");
    fs::rename(folder_.path() / "..data_tmp", folder_.path() / "..data");
  }
  security::certificate_files files() const {
    return {folder_.path() / "tls.crt", folder_.path() / "tls.key", folder_.path() / "ca.crt"};
  }

 private:
  scratch_folder folder_;
  std::filesystem::file_time_type created_ = std::filesystem::file_time_type::clock::now();
  int updates_ = 0;
};

}  // namespace troupe::test
