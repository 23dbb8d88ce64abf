#include <bit>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include <doctest/doctest.h>

#include <troupe/ids.hpp>

using namespace troupe;

TEST_CASE("hash_of is XXH3-64 so that all nodes and versions compute the same hash") {
  // The expected values come from the reference implementation of `XXH3_64bits`.
  CHECK(hash_of("") == 0x2d06800538d394c2ULL);
  CHECK(hash_of("a") == 0xe6c632b61e964e1fULL);
  CHECK(hash_of("abc") == 0x78af5f94892f3950ULL);
}

TEST_CASE("a string hashes like its raw bytes including embedded null bytes") {
  const std::string text("ann\0bob", 7);
  CHECK(hash_of(text) == hash_of(text.data(), 7));
  CHECK(hash_of(text) != hash_of("ann"));
}

template <class Text>
concept accepts_seed = requires(const Text& text) {
  hash_of(text, 1);
};
static_assert(accepts_seed<std::string_view>);
static_assert(!accepts_seed<char[4]>, "a seed passed with a character array would be mistaken for a size");

TEST_CASE("different seeds produce different hashes") {
  const std::string_view ann = "ann";
  CHECK(hash_of(ann, 0) == hash_of(ann));
  CHECK(hash_of(ann, 1) != hash_of(ann, 2));
  CHECK(hash_of(std::string_view(), 1) != hash_of(std::string_view(), 2));
}

TEST_CASE("mix maps distinct integers to distinct values") {
  std::set<std::uint64_t> outputs;
  for (std::uint64_t i = 0; i < 20'000; ++i) {
    outputs.insert(mix(i));
    outputs.insert(mix(~i));
  }
  CHECK(outputs.size() == 40'000);
}

TEST_CASE("flipping one input bit of mix flips about half of the output bits") {
  for (unsigned bit = 0; bit < 64; ++bit) {
    int flipped_bits = 0;
    for (std::uint64_t i = 1; i <= 200; ++i) {
      const auto x = i * 0x9e3779b97f4a7c15ULL;
      flipped_bits += std::popcount(mix(x) ^ mix(x ^ (1ULL << bit)));
    }
    CAPTURE(bit);
    CHECK(flipped_bits / 200.0 == doctest::Approx(32).epsilon(0.1));
  }
}
