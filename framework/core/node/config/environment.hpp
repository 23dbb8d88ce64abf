// The environment variables that set the options `keyring`, `cluster_key`, `certificate`, `certificate_key`
// and `certificate_authority`. They also work in programs that do not parse a command line.
#pragma once

namespace troupe {

inline constexpr const char* keyring_variable = "TROUPE_KEYRING";
inline constexpr const char* cluster_key_variable = "TROUPE_CLUSTER_KEY";
inline constexpr const char* certificate_variable = "TROUPE_CERTIFICATE";
inline constexpr const char* certificate_key_variable = "TROUPE_CERTIFICATE_KEY";
inline constexpr const char* certificate_authority_variable = "TROUPE_CERTIFICATE_AUTHORITY";

}  // namespace troupe
