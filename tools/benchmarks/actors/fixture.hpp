// Processes with a store of their own, and a node that calls them. All throws std::runtime_error.
#pragma once

#include <filesystem>
#include <local_cluster/local_cluster.hpp>
#include <local_cluster/readiness.hpp>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include <unistd.h>

#include "virtual_actors/storage/postgres_fixture.hpp"

namespace troupe::actors_bench {

template <class Value>
Value must(result<Value> got) {
  if (!got) throw std::runtime_error(got.error().message);
  if constexpr (!std::is_void_v<Value>) return std::move(*got);
}

enum class kept_in : bool { sqlite, postgres };

struct own_folder {
  const std::filesystem::path path =
      std::filesystem::temp_directory_path() / ("troupe-actors-" + std::to_string(::getpid()));

  own_folder() { std::filesystem::create_directories(path); }
  own_folder(const own_folder&) = delete;
  ~own_folder() {
    std::error_code ignored;
    std::filesystem::remove_all(path, ignored);
  }
};

struct fixture {
  /// The groups' programs lie beside this one.
  fixture(std::vector<local::node_group> groups, kept_in store) {
    if (store == kept_in::postgres) postgres.emplace();
    for (auto& each : groups) {
      each.program = std::filesystem::read_symlink("/proc/self/exe").parent_path() / each.program;
      each.arguments.insert(each.arguments.end(),
                            {"--store", postgres ? postgres->uri() : (folder.path / "store.db").string()});
    }
    cluster.emplace(must(local::start_ready({"actors", std::move(groups)}, folder.path / "cluster")));
    caller.emplace(must(local::observe(*cluster)));
  }

  own_folder folder;
  std::optional<test::postgres_fixture> postgres;
  std::optional<local::local_cluster> cluster;
  std::optional<node> caller;
};

}  // namespace troupe::actors_bench
