#include "membership/swim/policy_store.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <tuple>

#include <troupe/ids.hpp>

#include "base/name_validation.hpp"

namespace troupe::membership {

namespace {

std::uint64_t revision_hash(const policy_revision& revision) {
  const auto seed = mix(revision.version ^ mix(revision.wall_micros + 1));
  return hash_of(revision.text, hash_of(revision.author, hash_of(revision.service, seed)));
}

}  // namespace

result<void> validate(const policy_revision& revision) {
  if (!is_valid_name(revision.service, max_service_name_bytes))
    return error{code::invalid_argument, "the service name of a traffic policy must consist of 1 to " +
                                             std::to_string(max_service_name_bytes) + " characters from " +
                                             std::string(name_characters)};
  const auto over_limit = [&](const char* field, std::uint64_t value, std::uint64_t limit,
                              const char* remedy) {
    return error{code::invalid_argument, "the traffic policy of " + revision.service + " has " + field + " " +
                                             std::to_string(value) + ", but the limit is " +
                                             std::to_string(limit) + "; " + remedy};
  };
  if (revision.text.size() > max_policy_text_bytes)
    return over_limit("a size in bytes of", revision.text.size(), max_policy_text_bytes,
                      "remove some settings");
  if (revision.author.size() > max_policy_author_bytes)
    return over_limit("an author name of length", revision.author.size(), max_policy_author_bytes,
                      "use a credential with a shorter name");
  if (revision.version > max_policy_version)
    return over_limit("version", revision.version, max_policy_version,
                      "stop all nodes, and start them with a lower version in the 'traffic_policy' file");
  return {};
}

std::vector<bool> find_lost_revisions(const std::vector<policy_revision>& history) {
  std::vector<bool> has_lost(history.size());
  for (std::size_t i = 0; i < history.size(); ++i)
    for (std::size_t higher = 0; higher < i; ++higher) {
      // The time of a revision from a file is unknown.
      const bool is_earlier =
          history[higher].wall_micros != 0 && history[higher].wall_micros < history[i].wall_micros;
      if (is_earlier || (history[higher].version == history[i].version && !has_lost[higher]))
        has_lost[i] = true;
    }
  return has_lost;
}

std::optional<policy_revision> revision_before(const std::vector<policy_revision>& history,
                                               std::uint64_t version) {
  const auto has_lost = find_lost_revisions(history);
  for (std::size_t i = 0; i < history.size(); ++i)
    if (history[i].version < version && !has_lost[i]) return history[i];
  if (version == 1 && history.size() < max_policy_history) return policy_revision();
  return std::nullopt;
}

bool policy_store::merge(const std::vector<policy_revision>& revisions) {
  const auto previous_digest = digest_;
  for (const auto& revision : revisions)
    if (validate(revision)) insert(revision);
  return digest_ != previous_digest;
}

void policy_store::insert(const policy_revision& revision) {
  const auto hash = revision_hash(revision);
  auto& entries = services_[revision.service];
  const auto position = std::ranges::find_if(entries, [&](const entry& stored) {
    return std::tie(stored.revision->version, stored.revision->wall_micros, stored.hash) <=
           std::tie(revision.version, revision.wall_micros, hash);
  });
  if (position != entries.end() && position->hash == hash) return;
  if (position == entries.begin()) {
    current_digest_ += hash - (entries.empty() ? 0 : entries.front().hash);
    ++last_change_;
  }
  entries.insert(position, {std::make_shared<const policy_revision>(revision), hash, last_change_});
  digest_ += hash;
  if (entries.size() > max_policy_history) {
    digest_ -= entries.back().hash;
    entries.pop_back();
  }
  if (services_.size() <= max_policy_services) return;
  const auto evicted = services_.extract(std::prev(services_.end()));
  current_digest_ -= evicted.mapped().front().hash;
  for (const auto& stored : evicted.mapped()) digest_ -= stored.hash;
}

result<void> policy_store::add(const std::vector<policy_revision>& revisions) {
  std::set<std::string_view> listed;
  auto service_count = services_.size();
  for (const auto& revision : revisions) {
    if (auto status = validate(revision); !status) return status;
    if (!listed.insert(revision.service).second)
      return error{code::invalid_argument,
                   "the change has two traffic policies for " + revision.service + "; remove one of them"};
    const auto found = services_.find(revision.service);
    const auto current_version = found == services_.end() ? 0 : found->second.front().revision->version;
    if (revision.version != current_version + 1)
      return error{code::aborted, "cannot add version " + std::to_string(revision.version) +
                                      " of the traffic policy of " + revision.service +
                                      ", because the current version is " + std::to_string(current_version) +
                                      "; review the current policy, and apply the change again"};
    if (found == services_.end() && ++service_count > max_policy_services)
      return error{code::resource_exhausted,
                   "cannot add a traffic policy for " + revision.service + ", because at most " +
                       std::to_string(max_policy_services) +
                       " services can have one, including removed policies; to forget those, stop all nodes "
                       "and start them with the 'traffic_policy' option"};
  }
  merge(revisions);
  return {};
}

std::vector<policy_revision> policy_store::select_higher_versions(
    std::vector<policy_revision> revisions) const {
  std::erase_if(revisions, [&](const policy_revision& revision) {
    const auto found = services_.find(revision.service);
    return found != services_.end() && found->second.front().revision->version >= revision.version;
  });
  return revisions;
}

std::vector<policy_revision> policy_store::current() const {
  std::vector<policy_revision> revisions;
  for (const auto& [service, entries] : services_) revisions.push_back(*entries.front().revision);
  return revisions;
}

std::vector<policy_revision> policy_store::history(std::string_view service) const {
  std::vector<policy_revision> revisions;
  if (const auto found = services_.find(service); found != services_.end())
    for (const auto& stored : found->second) revisions.push_back(*stored.revision);
  return revisions;
}

std::vector<policy_store::entry> policy_store::changes_after(std::uint64_t change) const {
  std::vector<entry> changes;
  if (change >= last_change_) return changes;
  for (const auto& [service, entries] : services_)
    if (entries.front().change > change) changes.push_back(entries.front());
  std::ranges::sort(changes, {}, &entry::change);
  return changes;
}

}  // namespace troupe::membership
