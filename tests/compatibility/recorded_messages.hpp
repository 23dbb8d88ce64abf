// A fixture file of protocol messages. Each line has the name of a message and its bytes in hexadecimal.
//
// The tests compute the ids and digests that they expect, so a change to a hash function fails them too.
#pragma once

#include <cstddef>
#include <map>
#include <sstream>
#include <string>
#include <vector>

#include <doctest/doctest.h>
#include <spdlog/fmt/fmt.h>

#include <troupe/ids.hpp>

#include "compatibility/fixtures.hpp"

namespace compatibility {

using byte_vector = std::vector<std::byte>;
using messages = std::map<std::string, byte_vector>;

inline constexpr const char* cluster_name = "shop";

inline troupe::identity identity_of(const char* name) {
  return {troupe::node_id_of(cluster_name, name), {1'800'000'000'000'000}};
}

inline void write_messages(const std::filesystem::path& path, const messages& recorded) {
  std::ofstream file(path);
  for (const auto& [name, content] : recorded) {
    file << name << ' ';
    for (const auto byte : content) file << fmt::format("{:02x}", std::to_integer<int>(byte));
    file << '\n';
  }
}

class recorded_messages {
 public:
  explicit recorded_messages(const std::filesystem::path& path) {
    std::istringstream lines(read_file(path));
    for (std::string name, digits; lines >> name >> digits;)
      for (std::size_t i = 0; i < digits.size(); i += 2)
        messages_[name].push_back(static_cast<std::byte>(std::stoi(digits.substr(i, 2), nullptr, 16)));
  }

  const byte_vector& operator[](const std::string& name) const {
    REQUIRE_MESSAGE(messages_.contains(name), "the fixture has no message ", name);
    return messages_.at(name);
  }

 private:
  messages messages_;
};

}  // namespace compatibility
