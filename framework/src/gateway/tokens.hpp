// The gateway's bearer tokens. The file has one principal and one token per line:
//
//   client:web        f1d2c08e5a...      a token has at least 16 characters
//   operator:ann      93b1...
//   # a comment
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::gateway {

class tokens {
 public:
  /// Skips invalid lines and reports them in `problems`. `path` is used only in those messages.
  static tokens parse(const std::string& text, const std::string& path);

  /// One message for each skipped line, with the path and the line number. It never includes a token.
  const std::vector<std::string>& problems() const { return problems_; }
  /// "client:web", or nothing for an unknown token. The time taken does not depend on how much of a token
  /// matches.
  std::optional<std::string> principal_of(std::string_view token) const;

 private:
  struct entry {
    std::string principal;
    std::string token;
  };
  std::vector<entry> entries_;
  std::vector<std::string> problems_;
};

}  // namespace troupe::gateway
