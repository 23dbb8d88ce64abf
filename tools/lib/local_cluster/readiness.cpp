#include "readiness.hpp"

#include <algorithm>
#include <chrono>
#include <fstream>
#include <optional>
#include <set>
#include <thread>

#include <troupe/admin.troupe.hpp>

#include "secrets.hpp"

namespace troupe::local {

namespace {

constexpr auto asks_every = std::chrono::milliseconds(10);
constexpr duration ask_within = std::chrono::milliseconds(300);
constexpr std::size_t log_lines_shown = 20;

/// The names that `who` calls alive and ready, in the life that was started last. Errors: it may not be
/// asked.
result<std::set<std::string>> ready_according_to(const node& observer, node_id who,
                                                 const std::vector<node_status>& nodes) {
  std::set<std::string> ready;
  const auto told = observer.client<admin::Admin>().members().to_node(who).timeout(ask_within).wait();
  if (!told && told.error().code == code::permission_denied)
    return error{told.error().code, told.error().message};
  if (!told) return ready;
  for (const auto member : told->getMembers())
    for (const auto& node : nodes)
      if (node.name == member.getName().cStr() && member.getState() == "alive" &&
          member.getMode() == "ready" && static_cast<std::int64_t>(member.getEpoch()) >= node.started_micros)
        ready.insert(node.name);
  return ready;
}

/// What one node knows the others hear a moment later. Who is cut off or too busy holds nobody up for long.
void let_news_spread(const node& observer, const local_cluster& of, const std::vector<node_status>& to,
                     const std::set<std::string>& ready) {
  constexpr duration spreads_within = std::chrono::seconds(2);
  const auto end = std::chrono::steady_clock::now() + spreads_within;
  for (const auto& each : to)
    for (; std::chrono::steady_clock::now() < end; std::this_thread::sleep_for(asks_every)) {
      const auto seen = ready_according_to(observer, node_id_of(of.name(), each.name), to);
      if (!seen || std::includes(seen->begin(), seen->end(), ready.begin(), ready.end())) break;
    }
}

error died(const node_status& node) {
  std::string text = node.name + " has ended" + (node.ending.empty() ? "" : " (" + node.ending + ")") +
                     "; its log ends with:";
  for (const auto& line : end_of_log(node.log, log_lines_shown)) text += "\n  " + line;
  return {code::aborted, std::move(text)};
}

std::string listed(const std::vector<std::string>& names, const std::set<std::string>& without) {
  std::string text;
  for (const auto& name : names)
    if (!without.contains(name)) text += (text.empty() ? "" : ", ") + name;
  return text;
}

}  // namespace

result<node> observe(const std::string& cluster, const std::vector<std::string>& addresses,
                     const shown_files& by, const std::string& http) {
  if (addresses.empty())
    return error{code::unavailable, "no node of cluster " + cluster + " runs: see troupe ps"};
  try {
    return connect(addresses.front(),
                   {.cluster = cluster,
                    .join = {addresses.begin() + 1, addresses.end()},
                    .keyring = by.keyring,
                    .trust = {.certificate = by.certificate,
                              .certificate_key = by.certificate_key,
                              .certificate_authority = by.certificate_authority,
                              .served_by = by.served_by},
                    .pool_threads = 1,
                    .log = {.level = "off"},
                    .gateway = {.listen = http, .tokens = by.tokens, .allow_anonymous = true}});
  } catch (const start_error& problem) {
    return error{problem.code(), problem.what()};
  }
}

result<node> observe(const local_cluster& of, const std::string& http) {
  return observe(of.name(), of.addresses(),
                 {.keyring = of.keyring(), .certificate = of.certificate(), .tokens = tokens_in(of.folder())},
                 http);
}

result<local_cluster> start_ready(const cluster_file& what, const std::filesystem::path& folder) {
  constexpr duration ready_within = std::chrono::seconds(20);
  auto made = local_cluster::up(what, {.folder = folder, .lifetime = lifetime::bound, .log_level = "error"});
  if (!made) return made;
  if (const auto ready = wait_until_ready(*made, {}, ready_within); !ready) return ready.error();
  return made;
}

result<void> wait_until_ready(const local_cluster& of, std::vector<std::string> names, duration limit,
                              const std::function<void(std::size_t, std::size_t)>& progress) {
  const auto end = std::chrono::steady_clock::now() + limit;
  if (names.empty())
    for (const auto& node : of.nodes()) names.push_back(node.name);
  std::optional<node> observer;
  std::set<std::string> ready;
  for (;;) {
    const auto nodes = of.nodes();
    std::vector<node_status> asked;
    for (const auto& node : nodes) {
      const bool waited_for = std::find(names.begin(), names.end(), node.name) != names.end();
      if (node.state == process_state::exited && waited_for) return died(node);
      if (node.state == process_state::running) asked.push_back(node);
    }
    // Best somebody who is not waited for: what the others see is what counts.
    std::stable_partition(asked.begin(), asked.end(), [&](const auto& node) {
      return std::find(names.begin(), names.end(), node.name) == names.end();
    });
    if (!observer && !asked.empty()) {
      if (auto made = observe(of.name(), {asked.front().address}, {of.keyring(), of.certificate()}))
        observer.emplace(std::move(*made));
    }
    if (observer && !asked.empty()) {
      const auto before = ready.size();
      const auto seen = ready_according_to(*observer, node_id_of(of.name(), asked.front().name), nodes);
      if (!seen) return seen.error();
      ready.clear();
      for (const auto& name : names)
        if (seen->contains(name)) ready.insert(name);
      if (progress && ready.size() != before) progress(ready.size(), names.size());
      if (ready.size() == names.size()) return let_news_spread(*observer, of, asked, ready), result<void>();
    }
    if (std::chrono::steady_clock::now() >= end)
      return error{code::deadline_exceeded, "not ready after " + format_duration(limit) + ": " +
                                                listed(names, ready) + " (see their logs)"};
    std::this_thread::sleep_for(asks_every);
  }
}

std::vector<std::string> end_of_log(const std::filesystem::path& log, std::size_t lines) {
  std::ifstream file(log);
  std::vector<std::string> all;
  for (std::string line; std::getline(file, line);) {
    all.push_back(std::move(line));
    if (all.size() > 2 * lines) all.erase(all.begin(), all.end() - static_cast<std::ptrdiff_t>(lines));
  }
  if (all.size() > lines) all.erase(all.begin(), all.end() - static_cast<std::ptrdiff_t>(lines));
  return all;
}

}  // namespace troupe::local
