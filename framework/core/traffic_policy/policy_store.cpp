#include "traffic_policy/policy_store.hpp"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <memory>
#include <set>
#include <tuple>
#include <utility>

#include <troupe/ids.hpp>

#include "base/name_validation.hpp"

namespace troupe {

namespace {

static_assert(max_policy_services * max_policy_history <= policy_store::max_entries);

/// Keeps the signature of a policy from being valid for anything else.
constexpr std::string_view revision_tag = "troupe.policy";

std::string encode_field(std::string_view text) {
  return std::to_string(text.size()) + ":" + std::string(text);
}

/// Returns 0 if `text` does not start with a number.
std::uint64_t leading_number(std::string_view text) {
  std::uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

/// Removes a result of `encode_field` from the start of `input`. Malformed input gives an arbitrary text.
std::string take_field(std::string_view& input) {
  const auto size = leading_number(input);
  input.remove_prefix(std::min(input.size(), std::to_string(size).size() + 1));
  const auto text = input.substr(0, size);
  input.remove_prefix(text.size());
  return std::string(text);
}

}  // namespace

std::string signed_bytes_of(const policy_revision& revision) {
  return encode_field(revision_tag) + encode_field(revision.service) +
         encode_field(std::to_string(revision.version)) + encode_field(std::to_string(revision.wall_micros)) +
         encode_field(revision.author) + encode_field(revision.text);
}

std::string encode_revision(const policy_revision& revision) {
  return signed_bytes_of(revision) + encode_field(revision.signature);
}

result<policy_revision> decode_revision(std::string_view entry) {
  auto input = entry;
  take_field(input);
  policy_revision revision{take_field(input),
                           leading_number(take_field(input)),
                           leading_number(take_field(input)),
                           take_field(input),
                           take_field(input),
                           take_field(input)};
  if (!entry.starts_with(encode_revision(revision))) return error{code::invalid_argument, "it is malformed"};
  if (const auto status = validate(revision); !status) return status.error();
  return revision;
}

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
  if (revision.signature.size() > max_policy_signature_bytes)
    return over_limit("a signature of length", revision.signature.size(), max_policy_signature_bytes,
                      "use a shorter certificate chain");
  return {};
}

std::vector<bool> find_lost_revisions(const std::vector<policy_revision>& history) {
  std::vector<bool> has_lost(history.size());
  for (std::size_t i = 0; i < history.size(); ++i)
    for (std::size_t later = 0; later < i; ++later)
      if (history[later].version <= history[i].version && !has_lost[later]) has_lost[i] = true;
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

void policy_store::merge(const std::vector<std::string>& received) {
  const auto previous_digest = digest_;
  merge_entries(received);
  if (digest_ != previous_digest) on_changed();
}

void policy_store::merge_entries(const std::vector<std::string>& received) {
  for (const auto& bytes : received) {
    if (rejected_.contains(hash_of(bytes))) continue;
    const auto revision = decode_revision(bytes);
    const auto status = revision ? insert(*revision) : revision.error();
    if (status) continue;
    on_rejected(status.error());
    if (rejected_.size() > max_entries) forget_rejections();
    rejected_.insert(hash_of(bytes));
  }
}

void policy_store::replace(const std::vector<std::string>& received) {
  const auto previous_digest = std::exchange(digest_, 0);
  const std::set<std::string_view> listed(received.begin(), received.end());
  for (auto& [service, revisions] : services_)
    std::erase_if(revisions, [&](const entry& stored) { return !listed.contains(*stored.bytes); });
  std::erase_if(services_, [](const auto& service) { return service.second.empty(); });
  for (const auto& stored : entries()) digest_ += stored.hash;
  merge_entries(received);
  if (digest_ != previous_digest) on_changed();
}

result<void> policy_store::insert(const policy_revision& revision) {
  // Anyone can derive a second valid signature from the first, which must not count as another revision.
  const auto hash = hash_of(signed_bytes_of(revision));
  std::ptrdiff_t position = 0;
  if (const auto found = services_.find(revision.service); found != services_.end())
    for (const auto& stored : found->second) {
      if (stored.hash == hash) return {};
      position += std::tie(stored.wall_micros, stored.hash) > std::tie(revision.wall_micros, hash);
    }
  if (position == max_policy_history) return {};
  if (auto status = check_origin(revision); !status) return status;
  if (const auto older = untrusted_.find(revision.service);
      older != untrusted_.end() && older->second.wall_micros <= revision.wall_micros)
    untrusted_.erase(older);
  auto& revisions = services_[revision.service];
  last_change_ += position == 0;
  const auto bytes = std::make_shared<const std::string>(encode_revision(revision));
  revisions.insert(revisions.begin() + position, {{bytes, hash, last_change_}, revision.wall_micros});
  digest_ += hash;
  if (revisions.size() > max_policy_history) {
    digest_ -= revisions.back().hash;
    revisions.pop_back();
  }
  if (services_.size() <= max_policy_services) return {};
  const auto evicted = services_.extract(std::prev(services_.end()));
  for (const auto& stored : evicted.mapped()) digest_ -= stored.hash;
  return {};
}

result<void> policy_store::add(std::vector<policy_revision> revisions) {
  std::set<std::string_view> listed;
  auto service_count = services_.size();
  for (auto& revision : revisions) {
    if (auto status = validate(revision); !status) return status;
    if (auto status = check_origin(revision); !status) return status;
    if (!listed.insert(revision.service).second)
      return error{code::invalid_argument,
                   "the change has two traffic policies for " + revision.service + "; remove one of them"};
    auto known = history(revision.service);
    // A signer builds only on signed revisions, including those that this node has not received yet.
    const bool is_signed = !revision.signature.empty();
    if (is_untrusted(revision.service)) known.erase(known.begin());
    const auto current_version = known.empty() ? 0 : known.front().version;
    if (is_signed ? revision.version <= current_version && !known.empty() && !known.front().signature.empty()
                  : revision.version != current_version + 1)
      return error{code::aborted, "cannot add version " + std::to_string(revision.version) +
                                      " of the traffic policy of " + revision.service +
                                      ", because the current version is " + std::to_string(current_version) +
                                      "; review the current policy, and apply the change again"};
    if (!known.empty() && revision.wall_micros <= known.front().wall_micros) {
      if (is_signed)
        return error{code::failed_precondition,
                     "the current traffic policy of " + revision.service +
                         " has a later time than this change; check your clock, and try again"};
      revision.wall_micros = known.front().wall_micros + 1;
    }
    if (!services_.contains(revision.service) && ++service_count > max_policy_services)
      return error{code::resource_exhausted,
                   "cannot add a traffic policy for " + revision.service + ", because at most " +
                       std::to_string(max_policy_services) +
                       " services can have one, including removed policies; to forget those, stop all nodes "
                       "and delete their saved policies"};
  }
  for (const auto& revision : revisions) {
    untrusted_.erase(revision.service);
    TROUPE_INVARIANT(insert(revision));
  }
  on_changed();
  return {};
}

std::vector<policy_revision> policy_store::current() const {
  std::vector<policy_revision> newest;
  for (const auto& [service, revision] : untrusted_) newest.push_back(revision);
  for (const auto& [service, revisions] : services_)
    if (!is_untrusted(service)) newest.push_back(decode_revision(*revisions.front().bytes).value());
  return newest;
}

std::vector<policy_revision> policy_store::history(std::string_view service) const {
  std::vector<policy_revision> revisions;
  if (const auto found = untrusted_.find(service); found != untrusted_.end())
    revisions.push_back(found->second);
  if (const auto found = services_.find(service); found != services_.end())
    for (const auto& stored : found->second) revisions.push_back(decode_revision(*stored.bytes).value());
  return revisions;
}

std::vector<policy_store::entry> policy_store::entries() const {
  std::vector<entry> all;
  for (const auto& [service, revisions] : services_)
    all.insert(all.end(), revisions.begin(), revisions.end());
  return all;
}

std::string policy_store::serialize() const {
  std::string bytes;
  for (const auto& [service, revision] : untrusted_) bytes += encode_field(encode_revision(revision));
  for (const auto& stored : entries()) bytes += encode_field(*stored.bytes);
  return encode_field(to_hex(hash_of(bytes))) + bytes;
}

bool policy_store::restore(std::string_view serialized) {
  if (const auto checksum = take_field(serialized); checksum != to_hex(hash_of(serialized))) return false;
  services_.clear();
  untrusted_.clear();
  digest_ = 0;
  while (!serialized.empty()) {
    const auto revision = decode_revision(take_field(serialized));
    if (!revision) return false;
    if (!insert(*revision) && !services_.contains(revision->service))
      untrusted_.emplace(revision->service, *revision);
  }
  on_changed();
  return true;
}

std::vector<policy_store::entry> policy_store::changes_after(std::uint64_t change) const {
  std::vector<entry> changes;
  if (change >= last_change_) return changes;
  for (const auto& [service, revisions] : services_)
    if (revisions.front().change > change) changes.push_back(revisions.front());
  std::ranges::sort(changes, {}, &entry::change);
  return changes;
}

}  // namespace troupe
