#include "node/versions/service_version.hpp"

#include <algorithm>
#include <limits>
#include <map>
#include <set>
#include <tuple>
#include <utility>

namespace troupe::versions {

namespace {

/// Converts a `serving_since` so that 0, which stands for never, is the latest.
std::uint64_t age_rank_of(std::uint64_t serving_since) { return serving_since - 1; }

std::uint64_t earlier_of(std::uint64_t left, std::uint64_t right) {
  return std::ranges::min(left, right, {}, age_rank_of);
}

/// Returns the standing of `subject` as if the stable version had a share of the calls.
standing own_standing_of(const replica& subject, const rpc::traffic_shares& shares) {
  if (subject.is_draining) return standing::draining;
  if (subject.readiness != ready_state::ready) return standing::unready;
  const auto weight = shares.replica_weights.find(subject.name);
  const auto canary = shares.canaries.find(subject.version.label);
  const bool has_no_share = (weight != shares.replica_weights.end() && weight->second == 0) ||
                            (canary != shares.canaries.end() && canary->second == 0);
  return has_no_share ? standing::standby : standing::serving;
}

service_version make_version(std::vector<replica> replicas, const rpc::traffic_shares& shares) {
  std::ranges::sort(replicas, {}, [&](const replica& member) {
    return std::tuple(own_standing_of(member, shares), member.is_stuck, member.is_suspected, member.node);
  });
  const auto& best = replicas.front();
  service_version version{.id = best.version,
                          .standing = own_standing_of(best, shares),
                          .is_canary = shares.canaries.contains(best.version.label),
                          .is_stuck = best.is_stuck};
  for (const auto& member : replicas)
    if (own_standing_of(member, shares) == version.standing)
      version.serving_since = earlier_of(version.serving_since, member.serving_since);
  version.replicas = std::move(replicas);
  return version;
}

/// Returns true if the serving canaries get all calls, as in a blue-green deployment.
bool canaries_take_all_calls(const std::vector<service_version>& all, const rpc::traffic_shares& shares) {
  constexpr double all_calls = 99.995;  // percentages have steps of 0.01
  std::set<std::string_view> labels;
  double percent = 0;
  for (const auto& version : all)
    if (version.is_canary && version.is_serving() && labels.insert(version.id.label).second)
      percent += shares.canaries.at(version.id.label);
  return percent >= all_calls;
}

}  // namespace

replica replica_of(const membership::member& host, const membership::service_entry& service) {
  return {.node = host.id.node,
          .name = host.name,
          .version = {service.schema_digest, service.access_rules, service.config,
                      host.registration.version_label},
          .methods = service.methods,
          .serving_since = service.serving_since,
          .readiness = service.readiness,
          .is_draining = host.mode == member_mode::draining,
          .is_suspected = host.state == member_state::suspect,
          .is_stuck = service.stuck};
}

bool service_version::has_replica(std::string_view name) const {
  return std::ranges::find(replicas, name, &replica::name) != replicas.end();
}

std::string service_version::describe() const {
  const auto& first = std::ranges::min_element(replicas, {}, &replica::name)->name;
  return replicas.size() == 1 ? first : first + " and " + std::to_string(replicas.size() - 1) + " more";
}

std::vector<service_version> order_versions(std::vector<replica> replicas,
                                            const rpc::traffic_shares& shares) {
  std::map<version_id, std::vector<replica>> by_version;
  for (auto& member : replicas) {
    auto& group = by_version[member.version];
    group.push_back(std::move(member));
  }
  std::vector<service_version> ordered;
  for (auto& [id, group] : by_version) ordered.push_back(make_version(std::move(group), shares));
  if (canaries_take_all_calls(ordered, shares))
    for (auto& version : ordered)
      if (version.is_serving() && !version.is_canary) version.standing = standing::standby;
  // Versions have the same age if some replicas have reloaded their policy file. The majority then wins.
  std::ranges::stable_sort(ordered, {}, [](const service_version& version) {
    return std::tuple(version.is_canary, age_rank_of(version.serving_since), -std::ssize(version.replicas),
                      version.id.policy_file.empty());
  });
  return ordered;
}

std::vector<service_version> best_versions(std::vector<service_version> ordered) {
  if (ordered.empty()) return ordered;
  const auto best = std::ranges::min_element(ordered, {}, &service_version::standing)->standing;
  std::erase_if(ordered, [best](const service_version& version) { return version.standing != best; });
  return ordered;
}

std::vector<service_version> older_versions(std::vector<service_version> ordered, const version_id& own) {
  const auto has_own_rules = [&](const service_version& version) {
    return version.id == own || (version.is_serving() && version.id.access_rules == own.access_rules);
  };
  ordered.erase(std::ranges::find_if(ordered, has_own_rules), ordered.end());
  std::erase_if(ordered, [](const service_version& version) { return !version.is_serving(); });
  return ordered;
}

std::uint64_t next_serving_since(const std::vector<service_version>& ordered, std::string_view name,
                                 const version_id& own, std::uint64_t current, std::uint64_t wall_micros) {
  const auto same = std::ranges::find(ordered, own, &service_version::id);
  if (same == ordered.end() || !same->is_serving()) return current;
  const auto inherited = earlier_of(current, same->serving_since);
  if (inherited != 0 || !same->has_replica(name)) return inherited;
  const auto latest = std::ranges::max_element(ordered, {}, &service_version::serving_since)->serving_since;
  return std::max(wall_micros, std::min(latest, std::numeric_limits<std::uint64_t>::max() - 1) + 1);
}

}  // namespace troupe::versions
