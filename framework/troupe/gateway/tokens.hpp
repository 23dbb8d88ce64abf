// Who shows which token. A file has a line each, and its owner alone should read it:
//
//   client:web        f1d2c08e5a...      16 characters at least
//   operator:ann      93b1...            may give orders, too
//   # anything
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>

namespace troupe::gateway {

/// "client:NAME" or "operator:NAME", as rules name them.
bool is_caller(std::string_view who);

class tokens {
 public:
  /// Errors: invalid_argument, naming `path` and the line.
  static result<tokens> parse(const std::string& text, const std::string& path);
  /// As of the file. Errors: not_found, too.
  static result<tokens> read(const std::string& path);

  /// "client:web"; nothing where it is nobody's. How long it takes tells nothing of how nearly it is one.
  std::optional<std::string> owner_of(std::string_view token) const;

 private:
  struct entry {
    std::string who;
    std::string token;
  };
  std::vector<entry> all_;
};

}  // namespace troupe::gateway
