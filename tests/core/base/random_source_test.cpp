#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <numeric>
#include <random>
#include <set>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/random.hpp>

using namespace troupe;

static_assert(std::uniform_random_bit_generator<random_source>);

TEST_CASE("equal seeds produce equal sequences and different seeds do not") {
  random_source a(42);
  random_source b(42);
  random_source c(43);
  int collisions = 0;
  for (int i = 0; i < 1000; ++i) {
    const auto x = a();
    CHECK(x == b());
    collisions += x == c() ? 1 : 0;
  }
  CHECK(collisions == 0);
}

TEST_CASE("a seed of 0 does not produce a degenerate sequence") {
  random_source random(0);
  std::uint64_t seen_bits = 0;
  for (int i = 0; i < 64; ++i) seen_bits |= random();
  CHECK(seen_bits == ~0ULL);
}

TEST_CASE("the sequence for a seed is fixed so that a logged seed replays on any machine") {
  // The expected values were computed independently, with xoshiro256** seeded by splitmix64(0).
  random_source random(0);
  CHECK(random() == 0x99ec5f36cb75f2b4ULL);
  CHECK(random() == 0xbf6e1f784956452aULL);
  CHECK(random() == 0x1a5f849d4933e6e0ULL);
}

TEST_CASE("below is uniformly distributed and never returns its bound") {
  for (const std::uint32_t bound : {1U, 2U, 3U, 7U, 10U, 64U}) {
    random_source random(bound);
    std::vector<int> counts(bound);
    const int draws = 20'000;
    for (int i = 0; i < draws; ++i) {
      const auto x = random.below(bound);
      REQUIRE(x < bound);
      ++counts[x];
    }
    const double expected = static_cast<double>(draws) / bound;
    for (const auto count : counts) CHECK(std::abs(count - expected) < 5 * std::sqrt(expected) + 1);
  }
  random_source random(1);
  for (int i = 0; i < 1000; ++i) CHECK(random.below(0xffffffffU) < 0xffffffffU);
}

TEST_CASE("uniform and between stay in their half-open ranges and uniform has a mean of 0.5") {
  random_source random(5);
  double sum = 0;
  for (int i = 0; i < 100'000; ++i) {
    const auto x = random.uniform();
    REQUIRE(x >= 0);
    REQUIRE(x < 1);
    sum += x;
    const auto y = random.between(-2, 3);
    REQUIRE(y >= -2);
    REQUIRE(y < 3);
  }
  CHECK(sum / 100'000 == doctest::Approx(0.5).epsilon(0.01));
}

TEST_CASE("exponential samples are finite and non-negative with the expected mean and tail") {
  random_source random(9);
  double sum = 0;
  int above_mean_count = 0;
  for (int i = 0; i < 200'000; ++i) {
    const auto x = random.exponential(3);
    REQUIRE(x >= 0);
    REQUIRE(std::isfinite(x));
    sum += x;
    above_mean_count += x > 3 ? 1 : 0;
  }
  CHECK(sum / 200'000 == doctest::Approx(3).epsilon(0.02));
  CHECK(above_mean_count / 200'000.0 == doctest::Approx(std::exp(-1.0)).epsilon(0.02));
}

TEST_CASE("sample picks distinct elements uniformly and in random order") {
  random_source random(4);
  std::array<int, 10> pick_counts{}, first_pick_counts{};
  const int draws = 10'000;
  for (int i = 0; i < draws; ++i) {
    std::vector<std::size_t> numbers(10);
    std::iota(numbers.begin(), numbers.end(), std::size_t{0});
    random.sample(numbers, 3);
    REQUIRE(numbers.size() == 3);
    REQUIRE(std::set(numbers.begin(), numbers.end()).size() == 3);
    for (const auto number : numbers) ++pick_counts[number];
    ++first_pick_counts[numbers[0]];
  }
  for (const auto count : pick_counts) CHECK(std::abs(count - .3 * draws) < 5 * std::sqrt(.3 * draws));
  for (const auto count : first_pick_counts) CHECK(std::abs(count - .1 * draws) < 5 * std::sqrt(.1 * draws));
  std::vector<int> two_elements{1, 2};
  random.sample(two_elements, 5);
  CHECK(std::set(two_elements.begin(), two_elements.end()) == std::set{1, 2});
  random.sample(two_elements, 0);
  CHECK(two_elements.empty());
}

TEST_CASE("random_source works with std::shuffle") {
  std::array<int, 52> cards{};
  std::iota(cards.begin(), cards.end(), 0);
  const auto original = cards;
  std::shuffle(cards.begin(), cards.end(), random_source(3));
  CHECK(cards != original);
  CHECK(std::is_permutation(cards.begin(), cards.end(), original.begin()));
}
