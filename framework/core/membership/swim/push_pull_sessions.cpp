#include "membership/swim/push_pull_sessions.hpp"

#include <algorithm>
#include <utility>

#include "membership/swim/state_merger.hpp"
#include "membership/swim/swim_context.hpp"

namespace troupe::membership {

namespace {

/// The maximum number of members that this node notifies, during one state exchange (sync), that they are
/// considered dead. Later syncs and the periodic pings to dead members reach the rest.
constexpr std::size_t max_death_notices = 64;

}  // namespace

push_pull_sessions::push_pull_sessions(const options& settings, time_point now)
    : bytes_left_(static_cast<double>(settings.sync_bytes_per_second)), last_refill_(now) {}

// --- Admission -------------------------------------------------------------------------------------

bool push_pull_sessions::admit(sync_session& session, const swim_context& context) {
  if (!context.table.is_running() || is_busy(context)) return false;
  session.admitted = true;
  ++active_count_;
  return true;
}

bool push_pull_sessions::end(sync_session& session) {
  if (std::exchange(session.admitted, false)) --active_count_;
  return session.local_side() == sync_session::side::responder ||
         (session.is_done() && !session.was_rejected());
}

bool push_pull_sessions::is_busy(const swim_context& context) {
  const auto rate = static_cast<double>(context.settings.sync_bytes_per_second);
  const auto refill = to_seconds(context.now - last_refill_) * rate;
  bytes_left_ = std::min(rate, bytes_left_ + std::max(0.0, refill));
  last_refill_ = context.now;
  return context.table.live_count() > 2 &&
         (active_count_ >= context.settings.max_concurrent_syncs || bytes_left_ < 0);
}

// --- Incoming messages -----------------------------------------------------------------------------

update_source push_pull_sessions::source_of(const sync_session& session, const sync_message& message,
                                            const swim_context& context) {
  auto sender_address = session.peer_address();
  if (const auto* record = context.table.find(message.from.node);
      !sender_address && record && record->id == message.from)
    sender_address = record->attributes->address;
  return {channel::stream, session.propagation, message.from, sender_address};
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

void push_pull_sessions::apply_outcome(sync_session& session, const sync_outcome& outcome,
                                       const swim_context& context) {
  std::vector<update> notices;
  for (const auto node : outcome.disputed_deaths)
    notices.push_back(context.table.to_update(*context.table.find(node)));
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
