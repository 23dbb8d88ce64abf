// A minimal public key infrastructure for tests. It writes certificate files and builds the options of nodes
// that use them.
#pragma once

#include <chrono>
#include <ctime>
#include <string>

#include <doctest/doctest.h>

#include "certificate_authority/certificate_authority.hpp"
#include "core/api/lab.hpp"
#include "net/security/key.hpp"
#include "net/security/private_file.hpp"
#include "support/scratch_directory.hpp"

namespace troupe::test {

constexpr duration year = std::chrono::hours(24 * 365);

/// Creates a root CA for the cluster "lab", and returns its certificate and private key as PEM.
inline std::string make_root() { return security::create_ca("lab", year, std::time(nullptr)); }

class test_pki {
 public:
  /// Issues a certificate for `subject`, signed by `signer`, and returns the path of its file. The file also
  /// lists the CAs in `extra_roots` as trusted. Issuing another certificate with the same name overwrites the
  /// file.
  std::string issue(const std::string& signer, const principal& subject, const std::string& extra_roots = "",
                    duration validity = year) const {
    auto file = (directory_.path() / (subject.name + ".pem")).string();
    const auto pem = security::issue_certificate(signer, subject, validity, std::time(nullptr)).value() +
                     (extra_roots.empty() ? "" : security::extract_roots(extra_roots));
    REQUIRE(security::write_private_file("the certificate", file, pem));
    return file;
  }
  /// Returns the options of a node that has the cluster key and presents `certificate`.
  node_options options(const std::string& name, const std::string& certificate,
                       const std::string& seed = "") const {
    auto node_opts = lab::options_of(name);
    if (!seed.empty()) node_opts.join.push_back(seed);
    node_opts.cluster_key = key_;
    node_opts.trust.certificate = certificate;
    return node_opts;
  }

 private:
  scratch_directory directory_;
  std::string key_ = security::key::generate().to_text();
};

}  // namespace troupe::test
