#include "gateway/tokens.hpp"

#include <cstddef>
#include <sstream>
#include <stdexcept>
#include <utility>

#include <openssl/crypto.h>

#include <troupe/principal.hpp>

#include "net/security/private_file.hpp"

namespace troupe::gateway {

namespace {

constexpr std::size_t min_token_bytes = 16;
constexpr const char* tokens_file_label = "the tokens file";

}  // namespace

tokens tokens::parse(const std::string& text, const std::string& path) {
  tokens parsed;
  std::istringstream lines(text);
  std::size_t line_number = 0;
  for (std::string line; std::getline(lines, line);) {
    const auto location = path + ", line " + std::to_string(++line_number) + ": ";
    std::istringstream words(line);
    std::string principal, token, extra_word;
    if (!(words >> principal) || principal.starts_with('#')) continue;
    if (!is_external_principal(principal) || !(words >> token) || words >> extra_word ||
        token.size() < min_token_bytes) {
      parsed.errors_.push_back(
          location + "expected client:NAME or operator:NAME, followed by a token of at least 16 characters");
    } else if (auto& owner = parsed.principals_.emplace(token, principal).first->second; owner != principal) {
      owner.clear();  // Neither principal may use the token.
      parsed.errors_.push_back(location +
                               "another principal has the same token; give each principal its own token");
    }
  }
  std::erase_if(parsed.principals_, [](const auto& entry) { return entry.second.empty(); });
  return parsed;
}

std::optional<std::string> tokens::principal_of(std::string_view token) const {
  std::optional<std::string> principal;
  for (const auto& [listed, owner] : principals_)
    if (listed.size() == token.size() && ::CRYPTO_memcmp(listed.data(), token.data(), token.size()) == 0)
      principal = owner;
  return principal;
}

std::set<std::string> tokens::ids() const {
  std::set<std::string> all;
  for (const auto& [token, principal] : principals_) all.insert(id_of(principal, token));
  return all;
}

token_file::token_file(std::string path, spdlog::logger& log)
    : path_(std::move(path)), log_(log), loaded_version_(security::file_version(path_)) {
  const auto text = security::read_trusted_file(tokens_file_label, path_);
  if (!text) throw std::runtime_error(text.error().message);
  install(tokens::parse(*text, path_));
  if (!tokens_->errors().empty()) throw std::runtime_error(tokens_->errors().front());
  if (const auto is_private = security::read_private_file(tokens_file_label, path_); !is_private)
    log_.warn(is_private.error().message);
}

std::shared_ptr<const tokens> token_file::current() const {
  const std::lock_guard lock(mutex_);
  return tokens_;
}

void token_file::install(tokens loaded) {
  trusted_.assign(loaded.ids());
  const std::lock_guard lock(mutex_);
  tokens_ = std::make_shared<const tokens>(std::move(loaded));
}

// If the file cannot be read, all tokens are rejected (fail closed), because keeping the previous tokens
// could keep a revoked one valid.
task<> token_file::run() {
  while (true) {
    co_await sleep(http::credential_reload_interval);
    const auto version = security::file_version(path_);
    if (version == loaded_version_) continue;
    const auto text = security::read_trusted_file(tokens_file_label, path_);
    if (!text && loaded_version_)
      log_.warn(text.error().message + "; all tokens are rejected until this is fixed");
    loaded_version_ = text ? std::optional(version) : std::nullopt;
    install(text ? tokens::parse(*text, path_) : tokens());
    for (const auto& problem : tokens_->errors()) log_.warn(problem + "; the token on this line is rejected");
  }
}

}  // namespace troupe::gateway
