// X.509 credentials for mTLS: a private key, its certificate chain, and the trusted CA certificates.
//
// They are stored as PEM, in one file or in three. A certificate identifies its owner by a single SPIFFE ID
// in the subject alternative name (troupe/principal.hpp). All functions are thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/principal.hpp>
#include <troupe/result.hpp>

#include "net/security/validity_period.hpp"

struct x509_st;      // OpenSSL's X509
struct evp_pkey_st;  // OpenSSL's EVP_PKEY

namespace troupe::security {

using certificate = std::shared_ptr<x509_st>;
using private_key = std::shared_ptr<evp_pkey_st>;

/// A private key and the certificate chain that matches it.
struct key_pair {
  private_key key;
  certificate leaf;
  std::vector<certificate> intermediates;  // The certificates between `leaf` and a root, in any order.
};

struct credentials : key_pair {
  principal subject;
  /// The validity period, as Unix time in seconds. `not_after` is the earliest expiry in the chain.
  std::int64_t not_before = 0, not_after = 0;
  std::vector<certificate> roots;  // Never empty.
  std::string version;  // The result of `version_of` when the files were read. Used to detect changes.
};

/// The paths of PEM files. With cert-manager they are tls.crt, tls.key and ca.crt.
struct certificate_files {
  std::string certificate;
  /// The path of the private key. If empty, the key is read from the `certificate` file.
  std::string key{};
  /// Every certificate in this file is a trust anchor. If empty, the self-signed certificates in
  /// `certificate` are trusted.
  std::string authority{};
};

/// Returns an opaque value that changes when any of the files changes: see `file_version`.
std::string version_of(const certificate_files& files);

/// Parses credentials from a single PEM bundle. Errors: invalid_argument, naming the missing part;
/// failed_precondition if the bundle holds the CA's own key and certificate.
result<credentials> parse_credentials(std::string_view pem);
/// Reads credentials from files. Fails like `parse_credentials` and `read_trusted_file`; errors name the
/// file.
result<credentials> read_credentials(const certificate_files& files);

/// Reads a private key and its certificate chain, without requiring a SPIFFE ID. Ignores `files.authority`.
/// Returns invalid_argument if the key is missing or matches no certificate, or an error from
/// `read_trusted_file`.
result<key_pair> read_key_pair(const certificate_files& files);
/// Reads trust anchors. Returns invalid_argument if the file has none, or an error from `read_trusted_file`.
result<std::vector<certificate>> read_authorities(const std::string& path);

/// Verifies the certificate chain against its own roots at `now`, which is Unix time in seconds. Returns
/// unauthenticated, with the reason, if the chain is invalid.
result<void> verify_chain(const credentials& chain, std::int64_t now);

/// Returns the principal in the certificate's SPIFFE ID, or invalid_argument if there is no single valid one.
result<principal> principal_of(const x509_st& cert);

/// Returns the expiry of the certificate, as Unix time in seconds.
std::int64_t expiry_of(const x509_st& cert);
validity_period validity_of(const x509_st& cert);

/// Converts an OpenSSL `X509_V_ERR_*` code into an error message.
std::string describe_verify_error(long verify_code);

/// Returns the cluster name in the SPIFFE ID of a CA certificate, or an empty string if it has none.
std::string cluster_of_ca(const x509_st& root);

// --- PEM parsing ---------------------------------------------------------------------------------------

/// Returns the certificates in `pem`, in order. Other PEM blocks are skipped.
std::vector<certificate> parse_certificates(std::string_view pem);
/// Returns the first private key in `pem`, or null if the key is missing or encrypted.
private_key parse_private_key(std::string_view pem);
/// Returns `key`, which may be null, and `certificates` in PEM.
std::string to_pem(const private_key& key, const std::vector<certificate>& certificates);
/// Returns true if `cert` is self-signed.
bool is_root(const certificate& cert);

}  // namespace troupe::security
