#include "node/traffic_policy_loader.hpp"

#include <utility>

#include "node/config/traffic_policy_file.hpp"

namespace troupe {

namespace {

/// The author of the revisions from a file. It is not the file's path, which can differ between nodes.
constexpr const char* file_author = "file";

std::shared_ptr<const rpc::traffic_policy> load_revision(const membership::policy_revision& revision,
                                                         spdlog::logger& log) {
  auto table = parse_service_policy(revision.service, revision.text, "its text", unknown_keys::ignored);
  if (!table) {
    log.error(
        "version {} of the traffic policy of {} is invalid, so this node uses none: {}; apply a valid policy "
        "or run 'troupe policy rollback {}'",
        revision.version, revision.service, table.error().message, revision.service);
    return nullptr;
  }
  log.info("the traffic policy of {} is now version {} by {}{}", revision.service, revision.version,
           revision.author, table->text.empty() ? ", which has no settings" : "");
  if (table->text.empty()) return nullptr;
  table->policy.version = revision.version;
  return std::make_shared<const rpc::traffic_policy>(std::move(table->policy));
}

}  // namespace

result<std::vector<membership::policy_revision>> traffic_policy_loader::read_file(const std::string& path) {
  std::vector<membership::policy_revision> revisions;
  if (path.empty()) return revisions;
  const auto tables = read_traffic_policy_file(path);
  if (!tables) return tables.error();
  path_ = path;
  for (const auto& table : *tables) {
    revisions.push_back({.service = table.service,
                         .version = table.policy.version,
                         .author = file_author,
                         .text = table.text});
    file_texts_[table.service] = table.text;
  }
  return revisions;
}

std::shared_ptr<const rpc::traffic_policies> traffic_policy_loader::update(
    const std::vector<membership::policy_revision>& current, spdlog::logger& log) {
  auto previous = std::exchange(loaded_, {});
  auto policies = std::make_shared<rpc::traffic_policies>();
  for (const auto& revision : current) {
    auto& loaded = loaded_[revision.service];
    const auto known = previous.extract(revision.service);
    if (known && known.mapped().revision.version == revision.version &&
        known.mapped().revision.text == revision.text) {
      loaded = std::move(known.mapped());
    } else {
      loaded = {revision, load_revision(revision, log)};
      warn_if_file_is_superseded(revision, log);
    }
    if (loaded.policy) policies->emplace(revision.service, loaded.policy);
  }
  // A client mirrors the policies of a member, so it can lose some.
  for (const auto& [service, loaded] : previous) {
    log.info("the cluster has no traffic policy for {}", service);
    warn_if_file_is_superseded({.service = service}, log);
  }
  return policies;
}

void traffic_policy_loader::warn_if_file_is_superseded(const membership::policy_revision& revision,
                                                       spdlog::logger& log) {
  const auto in_file = file_texts_.find(revision.service);
  if (in_file == file_texts_.end() || in_file->second == revision.text) return;
  file_texts_.erase(in_file);
  log.warn(
      "the cluster's traffic policy of {} (version {}) differs from the one in {} and supersedes it; to use "
      "the file, run 'troupe policy apply' or raise its 'version' above the cluster's; to keep the cluster's "
      "policy, save the output of 'troupe policy show' in the file",
      revision.service, revision.version, path_);
}

}  // namespace troupe
