// Fixture for the virtual actor benchmarks: a local cluster with a temporary state store, and a client node.
// Failures are thrown as `std::runtime_error`.
#pragma once

#include <filesystem>
#include <local_cluster/local_cluster.hpp>
#include <local_cluster/readiness.hpp>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include <unistd.h>

#include "components/virtual_actors/storage/postgres_fixture.hpp"

namespace troupe::actors_bench {

template <class Value>
Value value_or_throw(result<Value> outcome) {
  if (!outcome) throw std::runtime_error(outcome.error().message);
  if constexpr (!std::is_void_v<Value>) return std::move(*outcome);
}

enum class store_kind : bool { sqlite, postgres };

/// The durability setting of all stores in the benchmarks, which print it with their results.
inline const std::string durability = "durability=full";

/// A temporary directory that is removed, with its contents, on destruction.
struct temp_directory {
  const std::filesystem::path path =
      std::filesystem::temp_directory_path() / ("troupe-actors-" + std::to_string(::getpid()));

  temp_directory() { std::filesystem::create_directories(path); }
  temp_directory(const temp_directory&) = delete;
  ~temp_directory() {
    std::error_code ignored;
    std::filesystem::remove_all(path, ignored);
  }
};

struct fixture {
  /// Starts the cluster and connects `caller` to it. Each `program` in `groups` is a path relative to the
  /// directory of this executable.
  fixture(std::vector<local::node_group> groups, store_kind store) {
    if (store == store_kind::postgres) postgres.emplace();
    for (auto& group : groups) {
      group.program = std::filesystem::read_symlink("/proc/self/exe").parent_path() / group.program;
      group.arguments.insert(
          group.arguments.end(),
          {"--store", postgres ? postgres->uri() + "&" + durability
                               : (directory.path / "store.db").string() + "?" + durability});
    }
    cluster.emplace(
        value_or_throw(local::start_ready({"actors", std::move(groups)}, directory.path / "cluster")));
    caller.emplace(value_or_throw(local::observe(*cluster)));
  }

  temp_directory directory;
  std::optional<test::postgres_fixture> postgres;
  std::optional<local::local_cluster> cluster;
  std::optional<node> caller;
};

}  // namespace troupe::actors_bench
