// Readiness checks for a local cluster. They query the cluster's membership view, because a running process
// is not necessarily serving yet.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include <troupe/node.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "local_cluster.hpp"

namespace troupe::local {

/// Connects to the cluster as an observer, a client that tracks the members without becoming one.
/// Fails with
/// `unavailable` if no node is running, or with an error of `troupe::connect`.
result<node> observe(const local_cluster& cluster);
/// The credential files with which `observe` connects to a cluster. A path is empty if the cluster does not
/// use that credential.
struct observer_credentials {
  std::string keyring, certificate;
  /// The private key file and the CA file. Each is needed only if the `certificate` file does not include it.
  std::string certificate_key{}, certificate_authority{};
  std::vector<std::string> served_by = {};  // Restricts which nodes may serve a service.
};
/// Connects to a cluster as an observer (a client that tracks the members without becoming one) through
/// `addresses`, which may belong to any of its nodes. `cluster` is the cluster's name, and may be empty.
result<node> observe(const std::string& cluster, const std::vector<std::string>& addresses,
                     const observer_credentials& credentials);

/// Waits until the named nodes, or all nodes if `names` is empty, are ready to serve. Polls one running
/// member until its membership list shows their current processes as alive, and all of their services as
/// ready. Then waits up to two more seconds for gossip to inform the other members.
///
/// Calls `on_progress` whenever the number of ready nodes changes. Errors, each with the nodes' reasons:
/// `aborted` if a node exits; `failed_precondition` as soon as one of its services is refused;
/// `deadline_exceeded` if `timeout` expires.
result<void> wait_until_ready(
    const local_cluster& cluster, std::vector<std::string> names, duration timeout,
    const std::function<void(std::size_t ready, std::size_t total)>& on_progress = {});

/// Starts a cluster for a benchmark and waits until all nodes are ready. The nodes log only errors, and are
/// killed when the calling thread exits. Fails with an error of `local_cluster::up` or `wait_until_ready`.
result<local_cluster> start_ready(const cluster_file& file, const std::filesystem::path& directory);

/// Returns up to `lines` lines from the end of a log file.
std::vector<std::string> tail_log(const std::filesystem::path& log, std::size_t lines);

}  // namespace troupe::local
