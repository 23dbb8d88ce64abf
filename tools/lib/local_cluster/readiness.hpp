// Waiting until the nodes of a local cluster serve: what is asked is the cluster itself, not its processes.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/node/node.hpp>

#include "local_cluster.hpp"

namespace troupe::local {

/// An observer of the cluster, which knows its members: see troupe::connect, also for the errors.
/// `http`: where it answers HTTP, and shows the cluster's page; empty: nowhere.
result<node> observe(const local_cluster& of, const std::string& http = {});
/// The files of who observes; empty where the cluster has none.
struct shown_files {
  std::string keyring, certificate;
  std::string certificate_key{}, certificate_authority{};  // if they are not in `certificate`
  std::vector<std::string> served_by = {};                 // as the node option
  std::string tokens = {};                                 // for its HTTP gateway
};
/// The same through addresses of any of its nodes. `cluster`: its name, or empty.
result<node> observe(const std::string& cluster, const std::vector<std::string>& addresses,
                     const shown_files& by, const std::string& http = {});

/// Returns once every node named (all, when none is) has said to another one that it is ready, in the life
/// that was started last, and the others have heard of it or had two seconds to. `progress` is told how many
/// of them are, whenever that changes. Errors: aborted, with the end of its log, when one of them has ended;
/// deadline_exceeded, naming those that are missing.
result<void> wait_until_ready(const local_cluster& of, std::vector<std::string> names, duration limit,
                              const std::function<void(std::size_t ready, std::size_t all)>& progress = {});

/// Starts a cluster for a benchmark, which ends with the calling thread and logs errors only, and waits until
/// all of it is ready. Errors: of both.
result<local_cluster> start_ready(const cluster_file& what, const std::filesystem::path& folder);

/// The last `lines` lines of a log; fewer where there are fewer.
std::vector<std::string> end_of_log(const std::filesystem::path& log, std::size_t lines);

}  // namespace troupe::local
