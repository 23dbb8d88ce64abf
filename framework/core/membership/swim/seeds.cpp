#include "membership/swim/seeds.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "membership/swim/swim_context.hpp"

namespace troupe::membership {

namespace {

/// The mean time between attempts, across the whole cluster, to contact a seed node whose address matches no
/// live member. The rate is low because the address may be an alias of a live member, in which case the
/// attempts never stop.
constexpr double seed_healing_seconds = 10;
/// The maximum number of random draws from the departed members when looking for one that died rather than
/// left gracefully.
constexpr int max_draws = 8;
constexpr int max_referrals = 3;

}  // namespace

void seeds::join(std::vector<endpoint> addresses, const swim_context& context) {
  const bool is_own_seed =
      std::ranges::find(addresses, context.table.self().attributes->address) != addresses.end();
  if (addresses.size() > max_seeds) {
    context.log_warning("too many seeds: using only " + std::to_string(max_seeds) + " random ones of " +
                        std::to_string(addresses.size()));
    context.random.sample(addresses, max_seeds);
  }
  const bool is_first_call = addresses_.empty();
  addresses_ = std::move(addresses);
  if (!context.table.is_running() || !context.table.is_alone()) return;
  if (is_first_call || is_own_seed) joined_ = addresses_.empty() || is_own_seed;
  sync_with_seeds(context);
}

void seeds::sync_with_seeds(const swim_context& context) {
  for (const auto& seed : addresses_)
    if (seed != context.table.self().attributes->address) context.out.syncs.push_back(seed);
  if (joined_)
    alarms_.clear(alarm::retry_join);
  else
    alarms_.set(alarm::retry_join,
                context.now + jittered(context.settings.join_retry_interval, context.random));
  referrals_left_ = max_referrals;
}

void seeds::on_response() {
  joined_ = true;
  address_error_.reset();
  alarms_.clear(alarm::retry_join);
}

void seeds::on_unreachable(const endpoint& reporter, const swim_context& context) {
  if (address_error_ || !context.table.is_alone()) return;
  address_error_ = {
      code::unavailable,
      "the seed " + to_string(reporter) + " reports that members cannot connect to this node at " +
          to_string(context.table.self().attributes->address) +
          "; set 'listen' (or 'advertise', behind NAT) to an address that other nodes can reach, "
          "and open its port for TCP and UDP"};
  context.log_warning("cannot join yet: " + address_error_->message);
}

void seeds::follow_referral(const std::vector<endpoint>& alternatives, const swim_context& context) {
  if (joined_ || alternatives.empty() || referrals_left_ <= 0) return;
  --referrals_left_;
  const auto& alternative =
      alternatives[context.random.below(static_cast<std::uint32_t>(alternatives.size()))];
  if (alternative && !alternative.is_unspecified() && alternative != context.table.self().attributes->address)
    context.out.syncs.push_back(alternative);
}

void seeds::tick(const swim_context& context) {
  if (alarms_.is_due(alarm::retry_join, context.now)) sync_with_seeds(context);
}

/// Occasionally contacts a dead member or a seed node, so that a partitioned cluster merges again. Each node
/// pings a dead member with a probability inversely proportional to the cluster size, so that the cluster as
/// a whole sends about one such ping per second.
void seeds::heal(bool isolated, const swim_context& context) {
  if (!alarms_.is_due(alarm::heal, context.now)) return;
  alarms_.set(alarm::heal, context.now + jittered(context.settings.probe_interval, context.random));
  const bool is_cut_off = context.table.is_alone() || isolated;
  const double probability =
      to_seconds(context.settings.probe_interval) / static_cast<double>(context.table.live_count());
  if (is_cut_off || context.random.uniform() < probability) ping_dead_member(context);
  if (!addresses_.empty() && (is_cut_off || context.random.uniform() < probability / seed_healing_seconds))
    sync_with_random_seed(is_cut_off, context);
}

/// Pings a random dead member and notifies it that it is considered dead. If the member is still running, it
/// refutes that and rejoins.
void seeds::ping_dead_member(const swim_context& context) const {
  const auto departed = context.table.members().departed();
  for (int draw = 0; draw < max_draws && !departed.empty(); ++draw) {
    const auto& record = departed[context.random.below(static_cast<std::uint32_t>(departed.size()))];
    if (record.state == state::dead)
      return context.notify_subject(context.table.to_update(record), piggyback::broadcasts);
  }
}

void seeds::sync_with_random_seed(bool is_cut_off, const swim_context& context) const {
  const auto seed = addresses_[context.random.below(static_cast<std::uint32_t>(addresses_.size()))];
  const auto& members = context.table.members();
  const bool is_live_member =
      !is_cut_off && std::any_of(members.begin(), members.end(), [&](const member_record& record) {
        return is_live(record.state) && record.attributes->address == seed;
      });
  if (!is_live_member && joined_ && seed != context.table.self().attributes->address)
    context.out.syncs.push_back(seed);
}

}  // namespace troupe::membership
