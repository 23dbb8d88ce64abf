// Process manager for a cluster on the local machine. It starts the nodes of a cluster file, and signals,
// restarts, scales and stops them.
//
//   auto file = read_cluster_file("examples/shop");
//   auto shop = local_cluster::up(*file, {.directory = directory, .lifetime = lifetime::bound});
//   shop->kill("cart-2", SIGKILL);
//   shop->down();
//
// A `local_cluster` is only a handle. The state is in the state directory and in /proc, so several handles,
// even in different processes, can refer to the same cluster. Every modifying operation holds the directory's
// lock. These functions do not wait for nodes to become ready; see readiness.hpp for that.
#pragma once

#include <filesystem>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "cluster_file.hpp"
#include "cluster_state.hpp"
#include "process.hpp"

namespace troupe::local {

/// The default grace period between SIGTERM and SIGKILL.
inline constexpr duration stop_timeout = std::chrono::seconds(15);

struct node_status {
  std::string name;   // For example "cart-2".
  std::string group;  // For example "cart".
  unsigned number = 1;
  std::string address;  // For example "127.0.0.1:21044".
  process_id process;
  process_state state = process_state::exited;
  std::string exit_reason;          // For example "killed by SIGKILL"; empty if running or unknown.
  std::int64_t started_micros = 0;  // The Unix time just before the process was started.
  std::filesystem::path log;
};

/// Options for `local_cluster::up`.
struct launch_options {
  std::filesystem::path directory;  // The state directory, which `up` creates and `down` removes.
  local::lifetime lifetime = local::lifetime::independent;
  std::string log_level = "info";
};

/// Returns .troupe/<cluster> in the current directory.
std::filesystem::path default_directory(std::string_view cluster);

class local_cluster {
 public:
  /// Starts all nodes of `file`. If `options.lifetime` is `bound`, destroying the returned object stops the
  /// cluster, and each node is also killed when the thread that started it exits.
  ///
  /// Fails with `already_exists` if the state directory holds a running cluster or unrelated files. If a node
  /// fails to start, the nodes started so far are stopped.
  static result<local_cluster> up(const cluster_file& file, const launch_options& options);
  /// Opens an existing cluster. Fails with `not_found` if the directory has no cluster state.
  static result<local_cluster> open(std::filesystem::path directory);

  local_cluster(local_cluster&& other) noexcept;
  local_cluster& operator=(local_cluster&&) = delete;
  ~local_cluster();

  const std::string& name() const { return name_; }
  const std::filesystem::path& directory() const { return directory_; }

  /// Returns the nodes in the order of the cluster file, or an empty list if the cluster is down.
  std::vector<node_status> nodes() const;
  std::vector<node_group> groups() const;
  /// Returns the status of the node named `node`. If there is no such node, fails with `not_found` and lists
  /// the valid names.
  result<node_status> find(std::string_view node) const;
  /// Returns the addresses of the running nodes, followed by those of the paused nodes.
  std::vector<std::string> addresses() const;
  /// Returns the path of a keyring file with which a client can connect to the cluster. Prefers the keyring
  /// of a running node. Returns an empty string if the cluster is insecure.
  std::string keyring() const;
  /// Returns the path of the client certificate that the command-line tools use, or an empty string if the
  /// cluster does not use certificates.
  std::string certificate() const;

  /// Sends `signal` to a node. For SIGKILL, also waits for the process to exit. Fails with `not_found` if
  /// there is no such node, and `failed_precondition` if it has already exited.
  result<void> kill(std::string_view node, int signal);
  result<void> pause(std::string_view node);   // Sends SIGSTOP.
  result<void> resume(std::string_view node);  // Sends SIGCONT.

  /// How a process stopped: after SIGTERM, after SIGKILL, or before either was sent.
  enum class stop_result : std::uint8_t { clean, forced, already_exited };

  /// Stops a node with SIGTERM, followed by SIGKILL after `timeout`, and starts it again with the same name
  /// and address. A node that has already exited is just started.
  result<stop_result> restart(std::string_view node, duration timeout = stop_timeout);
  /// Starts one more replica in `group` and returns its name. In the new node's arguments, the placeholder
  /// {replicas} expands to `replicas`, or to the group's new size if `replicas` is 0. Fails with `not_found`
  /// if there is no such group.
  result<std::string> add(std::string_view group, unsigned replicas = 0);
  /// Stops a node and removes it from the cluster state.
  result<stop_result> remove(std::string_view node, duration timeout = stop_timeout);

  /// Stops all nodes and removes the state directory. Returns the names of the nodes that had to be killed
  /// after `timeout`. Fails with `not_found` if the cluster is already down.
  result<std::vector<std::string>> down(duration timeout = stop_timeout);

 private:
  local_cluster(std::string name, std::filesystem::path directory)
      : name_(std::move(name)), directory_(std::move(directory)) {}

  /// Locks the state directory, loads state.json, applies `update`, and saves the result.
  result<void> modify_state(const std::function<result<void>(cluster_state&)>& update) const;
  result<void> start_all(const cluster_file& file, cluster_state state);
  /// Starts `node`, which must be an element of `state.nodes`, and saves `state` with the new process id.
  result<void> start(const cluster_state& state, node_record& node) const;
  void save_exit_reasons(const std::vector<node_status>& statuses) const;
  std::filesystem::path log_of(const node_record& node) const;
  std::vector<std::string> seeds_for(const cluster_state& state, const node_record& node) const;

  std::string name_;
  std::filesystem::path directory_;
  bool owns_cluster_ = false;  // If true, the destructor stops the cluster.
};

}  // namespace troupe::local
