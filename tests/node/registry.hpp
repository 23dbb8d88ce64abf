// The files of those who show certificates.
#pragma once

#include <chrono>
#include <ctime>
#include <string>

#include <doctest/doctest.h>

#include "api/lab.hpp"
#include "scratch_folder.hpp"
#include "security/certificate_authority.hpp"
#include "security/key.hpp"
#include "security/private_file.hpp"

namespace troupe::test {

constexpr duration year = std::chrono::hours(24 * 365);

/// What signs for cluster `lab`.
inline std::string make_root() { return security::make_authority("lab", year, std::time(nullptr)); }

class registry {
 public:
  /// `signer` vouches for `who`, who believes `others`, too. Returns the file, which is written anew for
  /// each of that name.
  std::string issue(const std::string& signer, const principal& who, const std::string& others = "",
                    duration valid = year) const {
    auto file = (folder_.path() / (who.name + ".pem")).string();
    const auto text = security::issue(signer, who, valid, std::time(nullptr)).value() +
                      (others.empty() ? "" : security::roots_in(others));
    REQUIRE(security::write_private_file("the certificate", file, text));
    return file;
  }
  /// Those of a node that has the cluster's key and shows `certificate`.
  node_options options(const std::string& name, const std::string& certificate,
                       const std::string& seed = "") const {
    auto made = lab::options_of(name);
    if (!seed.empty()) made.join.push_back(seed);
    made.cluster_key = key_;
    made.trust.certificate = certificate;
    return made;
  }

 private:
  scratch_folder folder_;
  std::string key_ = security::key::generate().to_text();
};

}  // namespace troupe::test
