// Detached signatures that carry the signer's certificates, so that any node can check who wrote a message
// that other nodes have relayed.
#pragma once

#include <limits>
#include <map>
#include <utility>

#include "net/security/credentials.hpp"

namespace troupe::security {

/// Returns the signer's certificate chain in PEM, a zero byte, and the signature of `message`.
std::string sign(std::string_view message, const key_pair& signer);

/// Caches the signers' chains, which take ten times as long to check as a signature. Not thread-safe.
class signature_verifier {
 public:
  explicit signature_verifier(std::vector<certificate> roots) : roots_(std::move(roots)) {}
  const std::vector<certificate>& roots() const { return roots_; }

  /// Returns the signer. Fails unless `signature` matches `message`, and its chain leads to one of the roots
  /// at `signed_at`, which is Unix time in seconds.
  result<principal> verify(std::string_view message, std::string_view signature, std::int64_t signed_at);

 private:
  struct known_chain {
    credentials chain;
    std::int64_t valid_from = std::numeric_limits<std::int64_t>::max(), valid_until = 0;  // as far as checked
  };

  std::vector<certificate> roots_;
  std::map<std::string, known_chain> chains_;  // by their PEM
};

}  // namespace troupe::security
