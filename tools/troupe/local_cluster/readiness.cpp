#include "readiness.hpp"

#include <algorithm>
#include <chrono>
#include <fstream>
#include <optional>
#include <set>
#include <thread>

#include <troupe/admin.troupe.hpp>

namespace troupe::local {

namespace {

constexpr auto poll_interval = std::chrono::milliseconds(10);
constexpr duration query_timeout = std::chrono::milliseconds(300);
constexpr std::size_t max_log_lines = 20;

/// Returns true if the member has finished its setup, and the start hooks of its services have returned.
bool has_started(admin::Member::Reader member) {
  for (const auto service : member.getUnreadyServices())
    if (service.getState() == "starting") return false;
  return member.getMode() == "ready";
}

/// Asks the member `target` which of `nodes` are alive and ready, and returns their names. Entries about a
/// node's earlier process, from before a restart, do not count. Fails only with `permission_denied`; any
/// other error yields an empty set, so that the caller polls again.
result<std::set<std::string>> query_ready_nodes(const node& observer, node_id target,
                                                const std::vector<node_status>& nodes) {
  std::set<std::string> ready;
  const auto reply =
      observer.client<admin::Admin>().members().to_node(target).timeout(query_timeout).result().wait();
  if (!reply && reply.error().code == code::permission_denied)
    return error{reply.error().code, reply.error().message};
  if (!reply) return ready;
  for (const auto member : reply->getMembers())
    for (const auto& node : nodes)
      if (node.name == member.getName().cStr() && member.getState() == "alive" && has_started(member) &&
          static_cast<std::int64_t>(member.getEpoch()) >= node.started_micros)
        ready.insert(node.name);
  return ready;
}

/// Waits until each of `nodes` has learned through gossip that all nodes in `ready` are ready. Gives up after
/// 2 s, so that a partitioned or overloaded node cannot block the caller.
void wait_for_convergence(const node& observer, const local_cluster& cluster,
                          const std::vector<node_status>& nodes, const std::set<std::string>& ready) {
  constexpr duration convergence_timeout = std::chrono::seconds(2);
  const auto deadline = std::chrono::steady_clock::now() + convergence_timeout;
  for (const auto& peer : nodes)
    for (; std::chrono::steady_clock::now() < deadline; std::this_thread::sleep_for(poll_interval)) {
      const auto reported = query_ready_nodes(observer, node_id_of(cluster.name(), peer.name), nodes);
      if (!reported || std::includes(reported->begin(), reported->end(), ready.begin(), ready.end())) break;
    }
}

error exited_error(const node_status& node) {
  std::string text = node.name + " is no longer running" +
                     (node.exit_reason.empty() ? "" : " (" + node.exit_reason + ")") +
                     "; the last lines of its log are:";
  for (const auto& line : tail_log(node.log, max_log_lines)) text += "\n  " + line;
  return {code::aborted, std::move(text)};
}

std::string join_names(const std::vector<std::string>& names, const std::set<std::string>& excluded) {
  std::string text;
  for (const auto& name : names)
    if (!excluded.contains(name)) text += (text.empty() ? "" : ", ") + name;
  return text;
}

}  // namespace

result<node> observe(const std::string& cluster, const std::vector<std::string>& addresses,
                     const observer_credentials& credentials) {
  if (addresses.empty())
    return error{code::unavailable, "no node of cluster " + cluster + " is running; see troupe ps"};
  try {
    return connect(addresses.front(), {.cluster = cluster,
                                       .join = {addresses.begin() + 1, addresses.end()},
                                       .keyring = credentials.keyring,
                                       .trust = {.certificate = credentials.certificate,
                                                 .certificate_key = credentials.certificate_key,
                                                 .certificate_authority = credentials.certificate_authority,
                                                 .served_by = credentials.served_by},
                                       .pool_threads = 1,
                                       .log = {.level = "off"}});
  } catch (const start_error& failure) {
    return error{failure.code(), failure.what()};
  }
}

result<node> observe(const local_cluster& cluster) {
  return observe(cluster.name(), cluster.addresses(),
                 {.keyring = cluster.keyring(), .certificate = cluster.certificate()});
}

result<local_cluster> start_ready(const cluster_file& file, const std::filesystem::path& directory) {
  constexpr duration ready_timeout = std::chrono::seconds(20);
  auto cluster =
      local_cluster::up(file, {.directory = directory, .lifetime = lifetime::bound, .log_level = "error"});
  if (!cluster) return cluster;
  if (const auto ready = wait_until_ready(*cluster, {}, ready_timeout); !ready) return ready.error();
  return cluster;
}

result<void> wait_until_ready(const local_cluster& cluster, std::vector<std::string> names, duration timeout,
                              const std::function<void(std::size_t, std::size_t)>& on_progress) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  if (names.empty())
    for (const auto& node : cluster.nodes()) names.push_back(node.name);
  std::optional<node> observer;
  std::set<std::string> ready;
  for (;;) {
    const auto nodes = cluster.nodes();
    std::vector<node_status> running;
    for (const auto& node : nodes) {
      const bool is_awaited = std::find(names.begin(), names.end(), node.name) != names.end();
      if (node.state == process_state::exited && is_awaited) return exited_error(node);
      if (node.state == process_state::running) running.push_back(node);
    }
    // If possible, query a node that is not in `names`. A new node receives calls only once its peers see it
    // as ready, so their view matters more than its own.
    std::stable_partition(running.begin(), running.end(), [&](const auto& node) {
      return std::find(names.begin(), names.end(), node.name) == names.end();
    });
    if (!observer && !running.empty()) {
      if (auto connected =
              observe(cluster.name(), {running.front().address}, {cluster.keyring(), cluster.certificate()}))
        observer.emplace(std::move(*connected));
    }
    if (observer && !running.empty()) {
      const auto previous_count = ready.size();
      const auto reported =
          query_ready_nodes(*observer, node_id_of(cluster.name(), running.front().name), nodes);
      if (!reported) return reported.error();
      ready.clear();
      for (const auto& name : names)
        if (reported->contains(name)) ready.insert(name);
      if (on_progress && ready.size() != previous_count) on_progress(ready.size(), names.size());
      if (ready.size() == names.size())
        return wait_for_convergence(*observer, cluster, running, ready), result<void>();
    }
    if (std::chrono::steady_clock::now() >= deadline)
      return error{code::deadline_exceeded, "nodes not ready after " + format_duration(timeout) + ": " +
                                                join_names(names, ready) + " (see their logs)"};
    std::this_thread::sleep_for(poll_interval);
  }
}

std::vector<std::string> tail_log(const std::filesystem::path& log, std::size_t lines) {
  std::ifstream file(log);
  std::vector<std::string> tail;
  for (std::string line; std::getline(file, line);) {
    tail.push_back(std::move(line));
    if (tail.size() > 2 * lines) tail.erase(tail.begin(), tail.end() - static_cast<std::ptrdiff_t>(lines));
  }
  if (tail.size() > lines) tail.erase(tail.begin(), tail.end() - static_cast<std::ptrdiff_t>(lines));
  return tail;
}

}  // namespace troupe::local
