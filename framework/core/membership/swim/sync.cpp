#include "membership/swim/sync.hpp"

#include <algorithm>
#include <string>
#include <unordered_set>
#include <utility>

namespace troupe::membership {

namespace {

/// The first message of a sync divides the hash buckets into at most 2^5 = 32 ranges and sends a checksum for
/// each. That fits into one packet, and narrows a single difference down to 1/32 of the buckets.
constexpr int max_opening_level = 5;
/// A node that knows at most this many members lists them in the first message of a state exchange (sync),
/// instead of sending checksums of the member list. So short a list is no larger than the checksums.
constexpr std::size_t max_opening_digests = 8;
/// One member's `sync_digest` takes about as many bytes on the wire as this many checksums.
constexpr std::size_t sums_per_digest = 4;

bool expects_reply(const sync_message& message) {
  return message.kind == sync_kind::open || message.more || !message.sums.empty() ||
         !message.covered.empty() || !message.digests.empty() || !message.wants.empty() ||
         !message.updates.empty();
}

bool is_empty(const sync_message& message) {
  return message.sums.empty() && message.covered.empty() && message.digests.empty() &&
         message.wants.empty() && message.updates.empty() && message.tombstones.empty() &&
         message.value.empty();
}

error malformed(std::string description) { return {code::invalid_argument, std::move(description)}; }
error out_of_order(std::string description) { return {code::failed_precondition, std::move(description)}; }

/// Returns true if the range indexes in `list` are strictly ascending and below 2^level.
bool has_valid_ranges(const auto& list, int level, auto range_of) {
  std::size_t min_range = 0;
  for (const auto& entry : list) {
    const std::size_t range = range_of(entry);
    if (range < min_range || range >= std::size_t{1} << level) return false;
    min_range = range + 1;
  }
  return true;
}

}  // namespace

// --- Validation ------------------------------------------------------------------------------------

sync_session::sync_session(side local_side, const member_table& table, endpoint peer_address,
                           std::size_t max_members)
    : propagation(table.is_alone() ? propagation_mode::local_only : propagation_mode::rebroadcast),
      side_(local_side),
      self_(table.self_identity()),
      peer_address_(peer_address),
      max_members_(max_members) {}

result<void> sync_session::admit(const sync_message& message) {
  const bool is_first = phase_ != phase::exchanging;
  if (done_) return out_of_order("received a membership sync message after the sync ended");
  if (is_first && (side_ == side::initiator) != (phase_ == phase::opened))
    return out_of_order("received a membership sync message before the sync was opened");
  const bool is_opening = message.kind == sync_kind::open || message.kind == sync_kind::ping;
  const bool is_refusal = message.kind == sync_kind::busy || message.kind == sync_kind::unreachable;
  const bool is_value = message.kind == sync_kind::value;
  const bool is_response = message.kind == sync_kind::turn || (is_first && (is_refusal || is_value));
  const bool awaits_opening = is_first && side_ == side::responder;
  if (!(awaits_opening ? is_opening : opening_ ? is_value : is_response))
    return out_of_order("unexpected membership sync message of kind " +
                        std::to_string(static_cast<int>(message.kind)) + " at this stage of the sync");
  if (!message.from.node || !message.from.epoch)
    return malformed("membership sync message lacks the sender's node id or epoch");
  if (peer_.node && message.from != peer_)
    return malformed("the sender's identity changed during the membership sync");
  if (message.alternatives.size() > max_sync_alternatives)
    return malformed("membership sync message lists " + std::to_string(message.alternatives.size()) +
                     " alternative nodes; the limit is " + std::to_string(max_sync_alternatives));
  if (message.more && is_empty(message))
    return malformed("membership sync message is empty but has the 'more' flag set");
  if (auto status = check_sums(message); !status) return status;
  if (auto status = check_digests(message); !status) return status;
  if (auto status = count_entries(message); !status) return status;
  if (message.kind == sync_kind::open) {
    log2_buckets_ = message.log2_buckets;
    peer_member_count_ = message.member_count;
    value_digest_ = message.value_digest;
  }
  peer_ = message.from;
  if (!is_value) phase_ = phase::exchanging;
  return {};
}

result<void> sync_session::check_sums(const sync_message& message) const {
  const bool is_opening = message.kind == sync_kind::open;
  if (is_opening &&
      (message.log2_buckets < view_digest::min_bits || message.log2_buckets > view_digest::max_bits))
    return malformed("invalid membership sync bucket count 2^" + std::to_string(message.log2_buckets) +
                     "; it must be from 2^" + std::to_string(view_digest::min_bits) + " to 2^" +
                     std::to_string(view_digest::max_bits));
  if (const auto count = message.value.sums.size(); count != 0 && count != value_bucket_count)
    return malformed("membership sync message has " + std::to_string(count) + " value checksums; expected " +
                     std::to_string(value_bucket_count));
  if (message.sums.empty()) return {};
  if (!is_opening && (side_ == side::responder || phase_ != phase::opened))
    return out_of_order("membership sync message has range sums, which are not expected at this stage");
  const int level = is_opening ? std::min<int>(message.log2_buckets, max_opening_level) : log2_buckets_;
  if (message.sums_level != level || (is_opening && message.sums.size() != std::size_t{1} << level) ||
      !has_valid_ranges(message.sums, level, [](const range_sum& entry) { return entry.range; }))
    return malformed("membership sync message has invalid range sums: level " +
                     std::to_string(message.sums_level) + ", " + std::to_string(message.sums.size()) +
                     " sums; expected ascending ranges at level " + std::to_string(level));
  return {};
}

result<void> sync_session::check_digests(const sync_message& message) const {
  if (message.covered_level > view_digest::max_bits ||
      !has_valid_ranges(message.covered, message.covered_level, [](std::uint16_t range) { return range; }))
    return malformed("membership sync message has invalid digest ranges: level " +
                     std::to_string(message.covered_level) + ", " + std::to_string(message.covered.size()) +
                     " ranges");
  const auto has_identity = [](const sync_digest& entry) {
    return entry.subject.node && entry.subject.epoch;
  };
  if (!std::all_of(message.digests.begin(), message.digests.end(), has_identity) ||
      !std::all_of(message.tombstones.begin(), message.tombstones.end(), has_identity))
    return malformed("membership sync message has a digest without a node id or epoch");
  if (std::ranges::any_of(message.tombstones, is_live, &sync_digest::state))
    return malformed("membership sync message has a tombstone whose state is alive or suspect");
  return {};
}

/// Counts the entries in `message`, and returns an error if the peer has sent too many during this member
/// list exchange. A well-behaved peer sends an entry for each member at most twice: once initially and once
/// as a correction.
result<void> sync_session::count_entries(const sync_message& message) {
  const auto limit = 2 * max_members_;
  for (const auto& [kind, total] : {std::pair("digests", digests_received_ += message.digests.size()),
                                    {"updates", updates_received_ += message.updates.size()},
                                    {"update requests", wants_received_ += message.wants.size()},
                                    {"tombstones", tombstones_received_ += message.tombstones.size()}})
    if (total > limit)
      return error{code::resource_exhausted, "membership sync exceeds the limit of " + std::to_string(limit) +
                                                 " " + kind + " (twice membership.max_members)"};
  return {};
}

// --- Building messages -----------------------------------------------------------------------------

sync_message sync_session::open(const member_table& table, std::uint64_t value_digest) {
  TROUPE_INVARIANT(side_ == side::initiator && phase_ == phase::unopened);
  phase_ = phase::opened;
  log2_buckets_ = view_digest::bits_for(table.members().size());
  value_digest_ = value_digest;
  sync_message opening{.kind = sync_kind::open,
                       .from = self_,
                       .log2_buckets = static_cast<std::uint8_t>(log2_buckets_),
                       .member_count = static_cast<std::uint32_t>(table.members().size()),
                       .digest = table.digest().total(),
                       .value_digest = value_digest};
  if (table.members().size() <= max_opening_digests) {
    opening.covered.push_back(0);
    for (const auto& local : table.members()) opening.digests.push_back(digest_of(local));
    if (table.members().size() == 1 && table.find(self_.node))
      opening.updates.push_back(table.to_update(table.self(), update_content::full));
    return opening;
  }
  const int level = std::min(log2_buckets_, max_opening_level);
  opening.sums_level = static_cast<std::uint8_t>(level);
  for (std::uint16_t range = 0; range < 1u << level; ++range)
    opening.sums.push_back({range, table.digest().range_sum(level, range)});
  return opening;
}

sync_outcome sync_session::respond(const sync_message& message, const member_table& table) {
  sync_outcome outcome;
  if (message.kind != sync_kind::open || message.digest != table.digest().total()) {
    compare_sums(message, table);
    compare_digests(message, table, outcome);
    respond_to_wants(message, table, outcome);
    respond_to_updates(message, table);
  }
  if (!expects_reply(message) && !has_more()) {
    done_ = true;
    return outcome;
  }
  outcome.reply = compose(table);
  done_ = !expects_reply(*outcome.reply) && !message.more;
  return outcome;
}

std::optional<sync_message> sync_session::respond_with_value(const sync_message& message,
                                                             const replicated_value& store) {
  const bool is_opening = message.kind == sync_kind::open;
  if (is_opening) opening_ = message;
  sync_message reply{.kind = sync_kind::value, .from = self_};
  reply.value = is_opening ? value_exchange::begin(store) : value_exchange_.respond(message.value, store);
  reply.more = value_exchange_.has_more();
  if (side_ == side::responder && reply.value.empty() && !message.more) return std::nullopt;
  return reply;
}

void sync_session::compare_sums(const sync_message& message, const member_table& table) {
  if (message.sums.empty()) return;
  const int level = message.sums_level;
  std::vector<bool> differs(std::size_t{1} << level);
  std::vector<std::uint16_t> ranges;
  for (const auto& [range, sum] : message.sums) {
    if (table.digest().range_sum(level, range) == sum) continue;
    differs[range] = true;
    ranges.push_back(range);
  }
  const auto extra_bits = static_cast<unsigned>(log2_buckets_ - level);
  std::size_t differing_members = 0;
  for (const auto& local : table.members())
    differing_members += differs[view_digest::range_of(local.id.node, level)] ? 1 : 0;
  // The node that responds to the state exchange lists its members in the differing hash ranges if that takes
  // fewer bytes than another round of checksums.
  const bool digests_are_cheaper = extra_bits > 0
                                       ? differing_members * sums_per_digest <= ranges.size() << extra_bits
                                       : differing_members <= 2 * std::size_t{peer_member_count_};
  if (side_ == side::initiator || digests_are_cheaper) {
    digest_level_ = level;
    digest_ranges_.assign(ranges.rbegin(), ranges.rend());
    return;
  }
  for (const auto range : ranges)
    for (unsigned bucket = static_cast<unsigned>(range) << extra_bits; bucket < (range + 1u) << extra_bits;
         ++bucket)
      sums_.push_back({static_cast<std::uint16_t>(bucket), table.digest().range_sum(log2_buckets_, bucket)});
}

void sync_session::compare_digests(const sync_message& message, const member_table& table,
                                   sync_outcome& outcome) {
  if (message.digests.empty() && message.covered.empty()) return;
  std::unordered_set<node_id> listed;
  for (const auto& remote : message.digests)
    if (listed.insert(remote.subject.node).second) compare(remote, table, outcome);
  std::vector<bool> covered(std::size_t{1} << message.covered_level);
  for (const auto range : message.covered) covered[range] = true;
  for (const auto& local : table.members()) {
    const auto node = local.id.node;
    if (!covered[view_digest::range_of(node, message.covered_level)] || listed.contains(node)) continue;
    // For a member that died or left, a tombstone is enough for the peer to reject stale updates.
    if (is_live(local.state))
      updates_.push_back({node, update_content::full});
    else
      tombstones_.push_back(digest_of(local));
  }
}

void sync_session::compare(const sync_digest& remote, const member_table& table, sync_outcome& outcome) {
  const auto node = remote.subject.node;
  const auto remote_claim = claim_of(remote);
  const auto* const local = table.find(node);
  if (!local) {
    if (table.forgotten().is_stale(node, remote_claim))
      return queue_tombstone_if_newer(node, remote_claim, table);
    return is_live(remote.state) ? wants_.push_back({node, 0}) : outcome.departed.push_back(remote);
  }
  const auto local_claim = claim_of(*local);
  const bool same_epoch = remote_claim.epoch == local_claim.epoch;
  const bool needs_registration =
      same_epoch && is_live(remote.state) && remote.registration_version > local->registration_version();
  const bool has_newer_registration =
      same_epoch && is_live(local->state) && remote.registration_version < local->registration_version();
  if (supersedes(remote_claim, local_claim) || needs_registration)
    wants_.push_back({node, same_epoch ? local->registration_version() : 0});
  if (supersedes(local_claim, remote_claim) || has_newer_registration)
    updates_.push_back(
        {node, has_newer_registration || !same_epoch ? update_content::full : update_content::version_only});
  if (same_epoch && is_live(remote.state) && local->state == state::dead)
    outcome.disputed_deaths.push_back(node);
}

void sync_session::queue_tombstone_if_newer(node_id node, const claim& remote_claim,
                                            const member_table& table) {
  if (const auto tombstone = table.forgotten().find(node); tombstone && supersedes(*tombstone, remote_claim))
    tombstones_.push_back({{node, tombstone->epoch}, tombstone->incarnation, 0, tombstone->state});
}

void sync_session::respond_to_wants(const sync_message& message, const member_table& table,
                                    sync_outcome& outcome) {
  for (const auto& [node, version] : message.wants) {
    const auto* const local = table.find(node);
    if (!local) continue;
    updates_.push_back({node, local->registration_version() > version ? update_content::full
                                                                      : update_content::version_only});
    // The peer asked for a member that this node considers dead, so the peer may still consider it live.
    if (local->state == state::dead) outcome.disputed_deaths.push_back(node);
  }
}

/// Queues corrections for received updates that are older than the local state. Comparing the two member
/// lists misses two such cases. One is a member that this node has removed from its list and remembers only
/// by its last state (a tombstone). The other is a member's service list that this node kept while the member
/// was considered dead.
void sync_session::respond_to_updates(const sync_message& message, const member_table& table) {
  for (const auto& member_update : message.updates) {
    const auto node = member_update.subject.node;
    const auto remote_claim = claim_of(member_update);
    if (const auto* const local = table.find(node)) {
      const bool has_newer_registration = local->id == member_update.subject && is_live(local->state) &&
                                          local->registration_version() > member_update.registration_version;
      if (has_newer_registration || supersedes(claim_of(*local), remote_claim))
        updates_.push_back({node, update_content::full});
    } else {
      queue_tombstone_if_newer(node, remote_claim, table);
    }
  }
}

bool sync_session::has_more() const {
  return !sums_.empty() || !digest_ranges_.empty() || !wants_.empty() || !updates_.empty() ||
         !tombstones_.empty();
}

/// Builds the next message of the member list exchange from as many queued entries as fit. Full member
/// updates are added last, because the peer needs the checksums, update requests and digests to continue
/// comparing the lists.
sync_message sync_session::compose(const member_table& table) {
  sync_message reply{.from = self_};
  reply.sums_level = static_cast<std::uint8_t>(sums_.empty() ? 0 : log2_buckets_);
  reply.sums = std::exchange(sums_, {});
  auto available_bytes = max_sync_message_bytes - size_bound(reply);
  const auto move_entries = [&](auto& source, std::size_t entry_bytes, auto& destination) {
    const auto count = std::min(source.size(), available_bytes / entry_bytes);
    destination.insert(destination.end(), source.rbegin(),
                       source.rbegin() + static_cast<std::ptrdiff_t>(count));
    source.resize(source.size() - count);
    available_bytes -= count * entry_bytes;
  };
  move_entries(wants_, sync_want_bytes, reply.wants);
  move_entries(tombstones_, sync_digest_bytes, reply.tombstones);
  if (!digest_ranges_.empty()) compose_digests(reply, available_bytes, table);
  for (; !updates_.empty(); updates_.pop_back()) {
    const auto& [node, content] = updates_.back();
    if (!table.find(node)) continue;  // the member was removed after it was queued
    auto member_update = table.to_update(*table.find(node), content);
    const auto bytes = size_bound(member_update);
    if (bytes > available_bytes) break;
    available_bytes -= bytes;
    reply.updates.push_back(std::move(member_update));
  }
  reply.more = has_more();
  return reply;
}

void sync_session::compose_digests(sync_message& reply, std::size_t& available_bytes,
                                   const member_table& table) {
  reply.covered_level = static_cast<std::uint8_t>(digest_level_);
  std::vector<std::vector<sync_digest>> ranges(std::size_t{1} << digest_level_);
  for (const auto& local : table.members())
    ranges[view_digest::range_of(local.id.node, digest_level_)].push_back(digest_of(local));
  for (; !digest_ranges_.empty(); digest_ranges_.pop_back()) {
    auto& members = ranges[digest_ranges_.back()];
    const auto bytes = sync_range_bytes + members.size() * sync_digest_bytes;
    const bool too_many = bytes > max_sync_message_bytes - sync_message_overhead_bytes;
    if (bytes > available_bytes && !too_many) return;
    // A hash range has more members than fit in a message only if node ids were deliberately chosen to
    // collide. Send the member digests that fit, but do not list the range in `reply.covered`. Otherwise the
    // peer would assume that this node does not know the remaining members.
    if (too_many)
      members.resize(std::min(members.size(), available_bytes / sync_digest_bytes));
    else
      reply.covered.push_back(digest_ranges_.back());
    reply.digests.insert(reply.digests.end(), members.begin(), members.end());
    available_bytes -= std::min(available_bytes, sync_range_bytes + members.size() * sync_digest_bytes);
  }
}

}  // namespace troupe::membership
