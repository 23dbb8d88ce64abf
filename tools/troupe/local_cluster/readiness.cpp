#include "readiness.hpp"

#include <algorithm>
#include <chrono>
#include <fstream>
#include <optional>
#include <set>
#include <thread>

#include <troupe/admin.troupe.hpp>

#include "member_report.hpp"

namespace troupe::local {

namespace {

constexpr auto poll_interval = std::chrono::milliseconds(10);
constexpr duration query_timeout = std::chrono::milliseconds(300);
constexpr std::size_t max_log_lines = 20, max_log_lines_if_running = 5;

auto query_members(const node& observer, node_id target) {
  return observer.client<admin::Admin>().members().to_node(target).timeout(query_timeout).result().wait();
}

/// Returns the entry of the node's current process. An entry from before a restart does not count.
std::optional<admin::Member::Reader> find_member(admin::Admin::MembersResults::Reader list,
                                                 const node_status& node) {
  for (const auto member : list.getMembers())
    if (node.name == member.getName().cStr() &&
        static_cast<std::int64_t>(member.getEpoch()) >= node.started_micros)
      return member;
  return std::nullopt;
}

bool is_ready(admin::Member::Reader member) {
  return member.getState() == "alive" && member.getMode() == "ready" &&
         member.getUnreadyServices().size() == 0;
}

bool is_refused(admin::Member::Reader member) {
  for (const auto service : member.getUnreadyServices())
    if (service.getState().cStr() == to_string(ready_state::refused)) return true;
  return false;
}

/// Returns the names of those `nodes` whose entry in `list` meets `condition`.
std::set<std::string> select_nodes(admin::Admin::MembersResults::Reader list,
                                   const std::vector<node_status>& nodes,
                                   bool (*condition)(admin::Member::Reader)) {
  std::set<std::string> names;
  for (const auto& node : nodes)
    if (const auto member = find_member(list, node); member && condition(*member)) names.insert(node.name);
  return names;
}

/// Waits until each of `nodes` has learned through gossip that all nodes in `ready` are ready. Gives up after
/// 2 s, so that a partitioned or overloaded node cannot block the caller.
void wait_for_convergence(const node& observer, const local_cluster& cluster,
                          const std::vector<node_status>& nodes, const std::set<std::string>& ready) {
  constexpr duration convergence_timeout = std::chrono::seconds(2);
  const auto deadline = std::chrono::steady_clock::now() + convergence_timeout;
  for (const auto& peer : nodes)
    for (; std::chrono::steady_clock::now() < deadline; std::this_thread::sleep_for(poll_interval)) {
      const auto list = query_members(observer, node_id_of(cluster.name(), peer.name));
      if (!list && list.error().code == code::permission_denied) break;
      if (list && std::ranges::includes(select_nodes(*list, nodes, is_ready), ready)) break;
    }
}

error exited_error(const node_status& node) {
  std::string text = node.name + " is no longer running" +
                     (node.exit_reason.empty() ? "" : " (" + node.exit_reason + ")") +
                     "; the last lines of its log are:";
  for (const auto& line : tail_log(node.log, max_log_lines)) text += "\n  " + line;
  return {code::aborted, std::move(text)};
}

/// Returns the names of `nodes`, followed by lines that say why each is not ready. `report` is null if no
/// member has responded.
std::string describe_unready(const std::vector<node_status>& nodes, const member_report* report) {
  std::string names, reasons;
  for (const auto& node : nodes) {
    names += (names.empty() ? "" : ", ") + node.name;
    const auto member = report != nullptr ? find_member(report->list(), node) : std::nullopt;
    if (node.state == process_state::paused) {
      reasons += "\n  " + node.name + ": it is paused; run troupe resume " + node.name;
    } else if (member) {
      reasons += explain_unready(*member);
    } else {
      // The observer cannot reach a node that is not a member.
      const auto lines = tail_log(node.log, max_log_lines_if_running);
      reasons += "\n  " + node.name + ": it has not joined the cluster" +
                 (lines.empty() ? ", and its log is empty" : "; the last lines of its log are:");
      for (const auto& line : lines) reasons += "\n    " + line;
    }
  }
  return names + reasons;
}

/// Polls the cluster for `wait_until_ready`.
class readiness_poller {
 public:
  readiness_poller(const local_cluster& cluster, std::vector<std::string> names)
      : cluster_(cluster), names_(std::move(names)) {}

  /// Fails if waiting longer cannot help.
  result<void> poll() {
    awaited_.clear();
    running_.clear();
    for (const auto& node : cluster_.nodes()) {
      if (is_awaited(node) && node.state == process_state::exited) return exited_error(node);
      if (is_awaited(node)) awaited_.push_back(node);
      if (node.state == process_state::running) running_.push_back(node);
    }
    if (running_.empty()) return {};
    // If possible, query a node that is not awaited. A new node receives calls only once its peers see it as
    // ready, so their view matters more than its own.
    std::stable_partition(running_.begin(), running_.end(),
                          [&](const auto& node) { return !is_awaited(node); });
    if (!observer_) {
      auto connected =
          observe(cluster_.name(), {running_.front().address}, {cluster_.keyring(), cluster_.certificate()});
      if (!connected) return {};
      observer_.emplace(std::move(*connected));
    }
    auto list = query_members(*observer_, node_id_of(cluster_.name(), running_.front().name));
    if (!list && list.error().code == code::permission_denied)
      return error{list.error().code, list.error().message};
    if (!list) return {};
    ready_ = select_nodes(*list, awaited_, is_ready);
    const auto refused = select_nodes(*list, awaited_, is_refused);
    list_.emplace(std::move(list));
    if (refused.empty()) return {};
    return error{code::failed_precondition,
                 "nodes refused: " + describe([&](const auto& name) { return refused.contains(name); })};
  }

  std::size_t ready_count() const { return ready_.size(); }
  void wait_for_peers() const { wait_for_convergence(*observer_, cluster_, running_, ready_); }
  std::string describe_remaining() const {
    return describe([&](const auto& name) { return !ready_.contains(name); });
  }

 private:
  bool is_awaited(const node_status& node) const { return std::ranges::count(names_, node.name) > 0; }

  std::string describe(const std::function<bool(const std::string&)>& is_selected) const {
    auto nodes = awaited_;
    std::erase_if(nodes, [&](const auto& node) { return !is_selected(node.name); });
    if (!list_) return describe_unready(nodes, nullptr);
    const member_report report(*observer_, **list_);
    return describe_unready(nodes, &report);
  }

  const local_cluster& cluster_;
  const std::vector<std::string> names_;
  std::vector<node_status> awaited_, running_;
  std::optional<node> observer_;
  std::optional<response<admin::Admin::MembersResults>> list_;  // the latest successful response
  std::set<std::string> ready_;
};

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
  readiness_poller poller(cluster, names);
  for (;;) {
    const auto previous_count = poller.ready_count();
    if (auto polled = poller.poll(); !polled) return polled;
    if (on_progress && poller.ready_count() != previous_count)
      on_progress(poller.ready_count(), names.size());
    if (!names.empty() && poller.ready_count() == names.size())
      return poller.wait_for_peers(), result<void>();
    if (std::chrono::steady_clock::now() >= deadline)
      return error{code::deadline_exceeded,
                   "nodes not ready after " + format_duration(timeout) + ": " + poller.describe_remaining()};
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
