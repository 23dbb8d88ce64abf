#include "membership/swim/push_pull_sessions.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "membership/swim/state_merger.hpp"
#include "membership/swim/swim_context.hpp"

namespace troupe::membership {

namespace {

/// The maximum number of members that this node notifies, during one state exchange (sync), that they are
/// considered dead. Later syncs and the periodic pings to dead members reach the rest.
constexpr std::size_t max_death_notices = 64;

/// The number of other members that a node suggests instead when it is too busy to exchange member lists.
constexpr std::size_t alternative_count = 3;

/// Exposes the member table to a push-pull state exchange (sync), through the `sync_view` interface.
class table_view final : public sync_view {
 public:
  explicit table_view(const member_table& table) : table_(table) {}

  const view_digest& digest() const override { return table_.digest(); }
  std::size_t size() const override { return table_.members().size(); }
  std::optional<sync_digest> find(node_id node) const override {
    const auto* record = table_.find(node);
    return record ? std::optional(digest_of(*record)) : std::nullopt;
  }
  void for_each(const std::function<void(const sync_digest&)>& visit) const override {
    for (const auto& record : table_.members()) visit(digest_of(record));
  }
  std::optional<claim> tombstone_of(node_id node) const override { return table_.forgotten().find(node); }
  update update_of(node_id node, with_registration include) const override {
    const auto& record = *table_.find(node);
    const bool send_registration = include == with_registration::yes && is_live(record.state);
    return table_.to_update(record, send_registration ? update_content::full : update_content::version_only);
  }

 private:
  const member_table& table_;
};

}  // namespace

push_pull_sessions::push_pull_sessions(const options& settings, time_point now)
    : bytes_left_(static_cast<double>(settings.sync_bytes_per_second)), last_refill_(now) {}

// --- Sessions --------------------------------------------------------------------------------------

sync_session push_pull_sessions::begin(const member_table& table, const options& settings,
                                       endpoint peer_address, sync_message& opening,
                                       std::uint64_t value_digest) {
  sync_session session(sync_session::side::initiator, table.self_identity(), peer_address,
                       settings.max_members);
  // A node that has no peers yet is joining, and learns only what the cluster already knows. It must not
  // rebroadcast those updates, or each joining node would gossip the entire member list.
  session.rebroadcasts = !table.is_alone();
  opening = session.open(table_view(table), value_digest);
  return session;
}

sync_session push_pull_sessions::serve(const member_table& table, const options& settings) {
  sync_session session(sync_session::side::responder, table.self_identity(), {}, settings.max_members);
  session.rebroadcasts = !table.is_alone();
  return session;
}

bool push_pull_sessions::end(sync_session& session) {
  if (std::exchange(session.admitted, false)) --active_count_;
  return session.local_side() == sync_session::side::responder ||
         (session.is_done() && !session.was_rejected());
}

// --- Admission -------------------------------------------------------------------------------------

bool push_pull_sessions::admit(sync_session& session, const swim_context& context) {
  if (!context.table.is_running() || is_busy(context)) return false;
  session.admitted = true;
  ++active_count_;
  return true;
}

bool push_pull_sessions::is_busy(const swim_context& context) {
  const auto rate = static_cast<double>(context.settings.sync_bytes_per_second);
  const auto refill = to_seconds(context.now - last_refill_) * rate;
  bytes_left_ = std::min(rate, bytes_left_ + std::max(0.0, refill));
  last_refill_ = context.now;
  return context.table.live_count() > 2 &&
         (active_count_ >= context.settings.max_concurrent_syncs || bytes_left_ < 0);
}

push_pull_sessions::reply_result push_pull_sessions::reject_as_busy(sync_session& session,
                                                                    const swim_context& context) {
  ++context.stats.rejected_syncs;
  session.reject();
  sync_message busy;
  busy.kind = sync_kind::busy;
  busy.from = context.table.self_identity();
  for (const auto node : context.pick_live(alternative_count, session.peer().node))
    busy.alternatives.push_back(context.table.find(node)->attributes->address);
  return std::optional(std::move(busy));
}

push_pull_sessions::reply_result push_pull_sessions::respond_to_ping(sync_session& session,
                                                                     const sync_message& ping,
                                                                     const swim_context& context) {
  const auto& local = context.table.self();
  if (ping.target != local.id || !context.table.is_running())
    return error{
        code::not_found,
        "the TCP ping is addressed to a process that is not running here; this address belongs to node " +
            local.attributes->name};
  session.finish();
  sync_message pong;
  pong.kind = sync_kind::pong;
  pong.from = local.id;
  return std::optional(std::move(pong));
}

push_pull_sessions::reply_result push_pull_sessions::finish_self_sync(sync_session& session,
                                                                      const swim_context& context) {
  session.finish();
  if (session.local_side() == sync_session::side::initiator) return std::optional<sync_message>();
  sync_message empty_reply;
  empty_reply.from = context.table.self_identity();
  return std::optional(std::move(empty_reply));
}

// --- Incoming messages -----------------------------------------------------------------------------

update_source push_pull_sessions::source_of(const sync_session& session, const sync_message& message,
                                            const swim_context& context) {
  auto sender_address = session.peer_address();
  if (const auto* record = context.table.find(message.from.node);
      !sender_address && record && record->id == message.from)
    sender_address = record->attributes->address;
  return {channel::stream,
          session.rebroadcasts ? propagation_mode::rebroadcast : propagation_mode::local_only, message.from,
          sender_address};
}

std::optional<update> push_pull_sessions::death_notice_for(const update& member_update,
                                                           const swim_context& context) {
  const auto node = member_update.subject.node;
  if (!is_live(member_update.state) || node == context.table.self_id() ||
      !is_valid_update(member_update, context))
    return std::nullopt;
  const auto* record = context.table.find(node);
  const auto current = record ? std::optional(claim_of(*record)) : context.table.forgotten().find(node);
  if (!current || current->epoch != member_update.subject.epoch || current->state != state::dead)
    return std::nullopt;
  update notice = member_update;
  notice.incarnation = current->incarnation;
  notice.state = state::dead;
  notice.reporter = context.table.self_id();
  notice.registration.reset();
  return notice;
}

void push_pull_sessions::send_death_notices(sync_session& session, std::vector<update> notices,
                                            const swim_context& context) {
  context.random.sample(notices, max_death_notices - session.death_notices_sent);
  session.death_notices_sent += notices.size();
  for (auto& notice : notices) context.notify_subject(std::move(notice), piggyback::broadcasts);
}

sync_outcome push_pull_sessions::build_reply(sync_session& session, const sync_message& message,
                                             const swim_context& context) {
  return session.respond(message, table_view(context.table));
}

void push_pull_sessions::apply_outcome(sync_session& session, const sync_outcome& outcome,
                                       const swim_context& context) {
  std::vector<update> notices;
  for (const auto node : outcome.disputed_deaths)
    notices.push_back(context.table.to_update(*context.table.find(node), update_content::version_only));
  send_death_notices(session, std::move(notices), context);
  if (outcome.reply) {
    const auto bytes = size_bound(*outcome.reply);
    context.stats.sync_bytes += bytes;
    if (session.admitted) bytes_left_ -= static_cast<double>(bytes);
  }
  if (!session.is_done()) return;
  ++context.stats.syncs;
  context.syncs.on_sync_completed();
}

}  // namespace troupe::membership
