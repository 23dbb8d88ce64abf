// The gateway's bearer tokens. The tokens file has one principal and one token per line, and each token must
// have at least 16 characters:
//
//   # a comment
//   client:web        f1d2c08e5a...
//   operator:ann      93b1...
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/detail/logger.hpp>

#include "http/port/credential_set.hpp"

namespace troupe::gateway {

class tokens {
 public:
  /// Parses the contents of a tokens file. Skips invalid lines and reports them in `errors`. `path` is used
  /// only in those messages.
  static tokens parse(const std::string& text, const std::string& path);

  /// Returns one message for each skipped line, with the path and the line number. The messages never include
  /// a token.
  const std::vector<std::string>& errors() const { return errors_; }
  /// Returns the token's principal, such as "client:web", or `std::nullopt` if the token is unknown. To
  /// prevent timing attacks, the time taken does not depend on how much of a token matches.
  std::optional<std::string> principal_of(std::string_view token) const;
  /// Returns a string that identifies the assignment of `token` to `principal`.
  static std::string id_of(const std::string& principal, std::string_view token) {
    return principal + " " + std::string(token);
  }
  std::set<std::string> ids() const;

 private:
  std::map<std::string, std::string> principals_;  // by token
  std::vector<std::string> errors_;
};

/// The tokens in a file that may change. Thread-safe.
class token_file {
 public:
  /// `log` must outlive this object. Throws `std::runtime_error` if the file is unreadable or has an invalid
  /// line.
  token_file(std::string path, spdlog::logger& log);

  std::shared_ptr<const tokens> current() const;
  /// Holds the `tokens::id_of` each valid token.
  const http::credential_set& trusted() const { return trusted_; }
  /// Reloads the file until the task is destroyed. Call it once.
  task<> run();

 private:
  void install(tokens loaded);

  const std::string path_;
  spdlog::logger& log_;
  std::optional<std::string> loaded_version_;  // empty if the file is unreadable
  http::credential_set trusted_;
  mutable std::mutex mutex_;  // guards `tokens_`
  std::shared_ptr<const tokens> tokens_;
};

}  // namespace troupe::gateway
