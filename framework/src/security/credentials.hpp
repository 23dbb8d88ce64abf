// X.509 credentials: a private key, its certificate chain, and the trusted CA certificates.
//
// All are PEM, in one file or in three. A certificate names its owner by one SPIFFE ID in the subject
// alternative name (troupe/base/principal.hpp). All functions are thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/principal.hpp>
#include <troupe/base/result.hpp>

struct x509_st;      // OpenSSL's X509
struct evp_pkey_st;  // and EVP_PKEY

namespace troupe::security {

using certificate = std::shared_ptr<x509_st>;
using private_key = std::shared_ptr<evp_pkey_st>;

/// A private key and the certificate chain that matches it.
struct key_pair {
  private_key key;
  certificate own;
  std::vector<certificate> between;  // it and a root, in any order
};

struct credentials : key_pair {
  principal who;
  /// Seconds since 1970. `ends` is the earliest expiry in the chain.
  std::int64_t begins = 0, ends = 0;
  std::vector<certificate> roots;  // one at least
  std::string version;             // `version_of` the files just before they were read
};

/// The paths of PEM files. With cert-manager they are tls.crt, tls.key and ca.crt.
struct certificate_files {
  std::string certificate;
  /// If empty, the private key is in `certificate`.
  std::string key{};
  /// Every certificate in this file is a trust anchor. If empty, the self-signed ones in `certificate` are.
  std::string authority{};
};

/// Returns an opaque value that changes when any of the files changes: see `file_version`.
std::string version_of(const certificate_files& files);

/// Errors: invalid_argument, saying what is missing; failed_precondition for those of the cluster's root.
result<credentials> parse_credentials(std::string_view pem);
/// Errors, naming the file: those of `parse_credentials` and of `read_trusted_file`.
result<credentials> read_credentials(const certificate_files& files);
/// `read_credentials` for a single file.
result<credentials> read_credentials_file(const std::string& path);

/// Reads a key and its chain, which need no SPIFFE ID. Ignores `files.authority`. Errors, naming the file:
/// invalid_argument if the key is missing or does not match a certificate; those of `read_trusted_file`.
result<key_pair> read_key_pair(const certificate_files& files);
/// Reads trust anchors. Errors, naming the file: invalid_argument if there are none; those of
/// `read_trusted_file`.
result<std::vector<certificate>> read_authorities(const std::string& path);

/// Whether its roots vouch for it at `now`, in seconds since 1970. Errors: unauthenticated, saying why not.
result<void> check(const credentials& what, std::int64_t now);

/// Whom it names. Errors: invalid_argument where that is nobody.
result<principal> principal_of(const x509_st& shown);

/// In seconds since 1970.
std::int64_t end_of(const x509_st& shown);

/// What OpenSSL's number for a certificate that does not count says, and what to do.
std::string meaning_of(long verdict);

/// The cluster that a root is the authority of; empty for anything else.
std::string authority_of(const x509_st& root);

// --- Texts in PEM, for whoever makes them --------------------------------------------------------------

/// In their order; what is no certificate is passed over.
std::vector<certificate> certificates_in(std::string_view pem);
/// Null where there is none.
private_key private_key_in(std::string_view pem);
bool is_root(const certificate& which);

}  // namespace troupe::security
