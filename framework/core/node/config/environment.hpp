// The environment variables that set the options `keyring`, `cluster_key`, `certificate`, `certificate_key`
// and `certificate_authority`. They also work in programs that do not parse a command line.
#pragma once

#include <cstdlib>
#include <string>

namespace troupe {

inline constexpr const char* keyring_variable = "TROUPE_KEYRING";
inline constexpr const char* cluster_key_variable = "TROUPE_CLUSTER_KEY";
inline constexpr const char* certificate_variable = "TROUPE_CERTIFICATE";
inline constexpr const char* certificate_key_variable = "TROUPE_CERTIFICATE_KEY";
inline constexpr const char* certificate_authority_variable = "TROUPE_CERTIFICATE_AUTHORITY";

/// Returns the value of any environment variable, or an empty string if it is not set.
inline std::string getenv_or_empty(const std::string& name) {
  const char* const value =
      std::getenv(name.c_str());  // NOLINT(concurrency-mt-unsafe): Troupe never sets one
  return value != nullptr ? value : "";
}

}  // namespace troupe
