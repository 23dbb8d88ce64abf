#include "node/admin/traffic_policy_loader.hpp"

#include <utility>

#include <fmt/ranges.h>

#include "node/config/traffic_policy_file.hpp"

namespace troupe {

namespace {

std::shared_ptr<const rpc::traffic_policy> load_revision(const policy_revision& revision,
                                                         spdlog::logger& log) {
  auto table = parse_service_policy(revision.service, revision.text, "its text", unknown_keys::ignored);
  if (!table) {
    log.error(
        "version {} of the traffic policy of {} is invalid, so this node uses none: {}; apply a valid policy "
        "or run 'troupe policy rollback {}'",
        revision.version, revision.service, table.error().message, revision.service);
    return nullptr;
  }
  const bool is_from_file = revision.author == policy_file_author;
  const auto settings = policy_settings_of(table->text);
  log.info("audit: the traffic policy of {} is now {}: [{}]", revision.service,
           is_from_file ? "from a file" : fmt::format("version {} by {}", revision.version, revision.author),
           fmt::join(settings, "; "));
  if (settings.empty()) return nullptr;
  table->policy.version = is_from_file ? 0 : revision.version;
  return std::make_shared<const rpc::traffic_policy>(std::move(table->policy));
}

}  // namespace

std::shared_ptr<const rpc::traffic_policies> traffic_policy_loader::update(
    const std::vector<policy_revision>& current, spdlog::logger& log) {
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
    }
    if (loaded.policy) policies->emplace(revision.service, loaded.policy);
  }
  for (const auto& [service, loaded] : previous)
    log.info("audit: {} no longer has a traffic policy", service);
  return policies;
}

}  // namespace troupe
