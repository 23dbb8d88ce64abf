// The persistent state of a local cluster, which successive commands share through a state directory.
//
//   .troupe/shop/state.json     replaced atomically, so readers never see a partial file
//   .troupe/shop/lock           held while a command modifies the cluster
//   .troupe/shop/logs/          one log file per node
//   .troupe/shop/keys/, ...     see secrets.hpp
#pragma once

#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include <troupe/time.hpp>

#include "cluster_file.hpp"
#include "process.hpp"

namespace troupe::local {

struct node_record {
  std::string name;   // For example "cart-2".
  std::string group;  // For example "cart".
  unsigned number = 1;
  std::uint16_t port = 0;
  process_id process;
  std::int64_t started_micros = 0;  // The Unix time just before the process was started.
  std::string exit_reason;          // Empty until the process is known to have exited.
};

struct cluster_state {
  std::string cluster;
  std::string log_level;  // Passed to the nodes.
  local::lifetime lifetime = local::lifetime::independent;
  std::vector<node_group> groups;
  std::vector<std::string> services;  // Per-service settings, in the format of --service.
  std::vector<node_record> nodes;
};

/// Reads state.json. Fails with `not_found` if the file is missing, `permission_denied` if another user owns
/// it, and `data_loss` if it is malformed.
result<cluster_state> load_state(const std::filesystem::path& directory);
/// Replaces state.json atomically. Fails with `unavailable` on an I/O error, and `invalid_argument` if a
/// string is not valid UTF-8.
result<void> save_state(const std::filesystem::path& directory, const cluster_state& state);

/// An exclusive file lock that prevents concurrent commands from modifying the same cluster. The destructor
/// releases it.
class state_lock {
 public:
  /// Waits up to `timeout` for the lock. Fails with `not_found` if the directory does not exist, and
  /// `unavailable` if the timeout expires.
  static result<state_lock> acquire(const std::filesystem::path& directory,
                                    duration timeout = std::chrono::seconds(30));

  state_lock(state_lock&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  ~state_lock();

 private:
  explicit state_lock(int fd) : fd_(fd) {}
  int fd_;
};

}  // namespace troupe::local
