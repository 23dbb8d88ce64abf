// The scope of an idempotency key, which virtual actors and `context::idempotency_key` must agree on.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include <troupe/context.hpp>

namespace troupe {

/// Joins `parts` so that different lists give different strings.
std::string join_unambiguously(std::initializer_list<std::string_view> parts);

/// Identifies the client that started the request's call chain, and its end user. Returns an empty string if
/// it has neither, so all nodes count as one principal.
std::string original_principal(const context& ctx);

/// Returns a hash of the request's method and parameters. It is never 0.
std::uint64_t fingerprint_of(const context& ctx);

/// Returns a hash of the metadata of a request without an end user. Many people can share a principal, as all
/// anonymous clients do, and a handler may distinguish them by any entry, such as a token.
std::uint64_t hash_credentials(const context& ctx);

}  // namespace troupe
