// Stable 64-bit hashing (XXH3) for values on which all nodes must agree, such as affinity keys
// and node ids. Not a cryptographic hash.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace troupe {

/// Returns the XXH3-64 hash of the bytes. The result is the same on every machine and in every Troupe
/// version.
std::uint64_t hash_of(const void* data, std::size_t size, std::uint64_t seed = 0);

inline std::uint64_t hash_of(std::string_view text, std::uint64_t seed = 0) {
  return hash_of(text.data(), text.size(), seed);
}

/// Deleted because `hash_of("abc", seed)` would treat the seed as a size. Wrap the literal in
/// `std::string_view`.
template <std::size_t N>
std::uint64_t hash_of(const char (&literal)[N], std::uint64_t seed) = delete;

/// Hashes an integer with the splitmix64 finalizer. The mapping is bijective.
constexpr std::uint64_t mix(std::uint64_t x) {
  x ^= x >> 30;
  x *= 0xbf58476d1ce4e5b9ULL;
  x ^= x >> 27;
  x *= 0x94d049bb133111ebULL;
  return x ^ (x >> 31);
}

}  // namespace troupe
