// A minimal certificate authority (CA) whose state is a single PEM file. It is meant for development, and for
// deployments that have no other CA.
//
// Keys are ECDSA P-256. Issued certificates are valid for both client and server authentication (mTLS).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <troupe/principal.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

namespace troupe::security {

/// Creates a CA for `cluster`, and returns its private key and self-signed certificate in PEM. `now` is Unix
/// time in seconds. REQUIRES: `cluster` is a valid cluster name.
std::string create_ca(std::string_view cluster, duration validity, std::int64_t now);

/// Issues credentials for `subject`. Returns a new private key, its certificate and the CA certificate in
/// PEM, as `parse_credentials` expects them. The certificate expires no later than the CA. Errors:
/// invalid_argument if `ca_pem` lacks a CA certificate with its private key; failed_precondition if the CA
/// has expired.
result<std::string> issue_certificate(std::string_view ca_pem, const principal& subject, duration validity,
                                      std::int64_t now);

/// Returns only the self-signed certificates in `pem`, without private keys. Append the result to a node's
/// credentials to make the node trust those CAs too.
std::string extract_roots(std::string_view pem);

}  // namespace troupe::security
