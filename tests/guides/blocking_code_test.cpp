// The code and the claims of framework/docs/guides/blocking-code.md. Asio is in asio_test.cpp.
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <functional>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <troupe/testing/cluster.hpp>
#include <troupe/troupe.hpp>

#include "blocking_code.troupe.hpp"
#include "support/scratch_directory.hpp"

namespace guides::blocking_code {

std::string read_first_line(const std::filesystem::path& path) {
  std::ifstream file(path);
  if (std::string line; std::getline(file, line)) return line;
  throw troupe::application_error(troupe::code::not_found, "no such user");
}

std::uint64_t slow_hash(const std::string& text) { return std::hash<std::string>()(text); }

class user_service final : public UsersService {
 public:
  explicit user_service(std::filesystem::path directory) : directory_(std::move(directory)) {}

  troupe::task<std::string> name(troupe::context&, std::uint64_t id) override {
    co_return co_await troupe::on_thread(read_first_line, directory_ / std::to_string(id));
  }

  troupe::task<std::uint64_t> hash(troupe::context&, std::string password) override {
    co_return co_await troupe::on_pool(slow_hash, password);
  }

 private:
  std::filesystem::path directory_;
};

TEST_CASE("blocking code: results and exceptions of offloaded work reach the caller") {
  const scratch_directory files;
  files.write("7", "Ann");
  const auto& directory = files.path();
  troupe::testing::cluster cluster;
  cluster.add("users", 1, [&](troupe::node& node) {
    // Run at most 16 handlers at once.
    node.host<user_service>({.max_concurrency = 16}, directory);
  });
  const auto users = cluster.client<user_service::Interface>();

  CHECK(users.name(7).wait() == "Ann");
  const auto reply = users.name(8).result().wait();
  REQUIRE_FALSE(reply);
  CHECK(reply.error().code == troupe::code::not_found);
  CHECK(users.hash("secret").wait() == slow_hash("secret"));
}

}  // namespace guides::blocking_code
