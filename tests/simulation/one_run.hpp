// One run of the balancing simulator, from a scenario's text.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <simulator/balance/world.hpp>
#include <string>
#include <utility>

#include <doctest/doctest.h>

namespace troupe::simulator::test {

class at_random : public policy {
 public:
  explicit at_random(std::uint64_t seed) : random_(seed) {}
  std::optional<server_index> choose(const pick_request& what, time_point) override {
    return what.candidates[random_.below(static_cast<std::uint32_t>(what.candidates.size()))];
  }
  void ended(const verdict&, time_point) override {}

 private:
  random_source random_;
};

template <class T>
entrant entry(const std::string& name) {
  return {name, {}, [](const policy_context&, std::uint64_t seed) { return std::make_unique<T>(seed); }};
}

inline scenario read_one(const std::string& text) {
  auto read = parse_scenario(text, "test.toml");
  REQUIRE_MESSAGE(read, (read ? "" : read.error().message));
  REQUIRE(read->size() == 1);
  return read->front();
}

inline outcome play(const scenario& what, const entrant& who = entry<at_random>("at_random"),
                    std::uint64_t seed = 1) {
  auto came = run(what, who, seed);
  REQUIRE_MESSAGE(came, (came ? "" : came.error().message));
  return std::move(*came);
}

}  // namespace troupe::simulator::test
