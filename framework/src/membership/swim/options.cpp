#include <array>

#include <troupe/membership/swim/options.hpp>

namespace troupe::membership {

namespace {

constexpr std::array membership_option_table = {
    option_of<&options::probe_period>("probe_period", between(100ms, 1min),
                                      "One peer is probed per period, so each node is probed about once per "
                                      "period by somebody."),
    option_of<&options::probe_timeout_max>("probe_timeout_max", between(50ms, 45s),
                                           "How long a direct ping may take at most before others are asked "
                                           "to try; no more than three quarters of the period."),
    option_of<&options::indirect_probes>("indirect_probes", between(0, 16).in("peers"),
                                         "Asked to ping in this node's place."),
    option_of<&options::suspicion_alpha>("suspicion_alpha", between(1, 16),
                                         "How long a suspicion lasts that others confirm: so many times "
                                         "max(1, log10 N) periods."),
    option_of<&options::gossip_interval>("gossip_interval", between(10ms, 10s),
                                         "While there is news, it is told once per interval."),
    option_of<&options::gossip_fanout>("gossip_fanout", between(1, 16).in("peers"),
                                       "Random ones that it is told to."),
    option_of<&options::retransmit_multiplier>(
        "retransmit_multiplier", between(1, 16),
        "Each update is sent so many times log10(N + 1) times, rounded "
        "up, by each node that learns of it."),
    option_of<&options::packet_bytes_max>("packet_bytes_max", between(512, 65'000).in("bytes"),
                                          "A packet's size, so that it is never fragmented."),
    option_of<&options::exchange_period>("exchange_period", between(1s, 1h),
                                         "A sync over a stream with one random peer this often."),
    option_of<&options::members_max>("members_max", between(2, 100'000),
                                     "Most members known at once, the dead included; one more is not seen."),
    option_of<&options::registration_bytes_max>("registration_bytes_max", between(256, 65'536).in("bytes"),
                                                "Longest registration of a node, encoded."),
    option_of<&options::dead_kept_for>("dead_kept_for", between(1s, 24h),
                                       "How long a dead member is shown, and tried again."),
};

constexpr std::array membership_internal_table = {
    internal_option<&options::probe_timeout_min>("probe_timeout_min", between(1ms, 45s)),
    internal_option<&options::stream_pings>("stream_pings", anything_goes()),
    internal_option<&options::adapts_to_loss>("adapts_to_loss", anything_goes()),
    internal_option<&options::suspicion_beta>("suspicion_beta", between(1, 16)),
    internal_option<&options::suspicion_confirmations>("suspicion_confirmations", between(0, 16).in("peers")),
    internal_option<&options::suspicion_witnesses>("suspicion_witnesses", between(0, 16).in("peers")),
    internal_option<&options::verdict_wait>("verdict_wait", between(0s, 1min)),
    internal_option<&options::health_max>("health_max", between(0, 32)),
    internal_option<&options::nacks>("nacks", anything_goes()),
    internal_option<&options::buddies>("buddies", anything_goes()),
    internal_option<&options::trusted_health_max>("trusted_health_max", between(0, 32)),
    internal_option<&options::accusations_max>("accusations_max", between(0, 1000)),
    internal_option<&options::isolation_percent>("isolation_percent", between(0, 90).in("%")),
    internal_option<&options::degraded_observers>("degraded_observers", between(0, 16).in("peers")),
    internal_option<&options::gossip_bytes_max>("gossip_bytes_max", between(512, 1 << 20).in("bytes")),
    internal_option<&options::syncs_served_max>("syncs_served_max", between(1, 1024)),
    internal_option<&options::sync_bytes_per_second>("sync_bytes_per_second",
                                                     between(64 << 10, 1 << 30).in("bytes per second")),
    internal_option<&options::join_retry>("join_retry", between(10ms, 1min)),
    internal_option<&options::leave_fanout>("leave_fanout", between(1, 64).in("peers")),
    internal_option<&options::graves_max>("graves_max", between(2, 1'000'000)),
    internal_option<&options::healing>("healing", anything_goes()),
    internal_option<&options::digests>("digests", anything_goes()),
    internal_option<&options::event_interval>("event_interval", between(0s, 10s)),
};
static_assert(covers<options>(membership_option_table, membership_internal_table.size()));

}  // namespace

options options::local() {
  options chosen;
  chosen.probe_period = 300ms;
  chosen.probe_timeout_max = 200ms;
  chosen.gossip_interval = 50ms;
  chosen.exchange_period = 10s;
  chosen.join_retry = 200ms;
  chosen.verdict_wait = 300ms;
  return chosen;
}

options options::memberlist() {
  options chosen;
  chosen.probe_timeout_min = chosen.probe_timeout_max = 500ms;
  chosen.suspicion_alpha = 4;
  chosen.suspicion_beta = 6;
  chosen.suspicion_confirmations = 2;  // memberlist: suspicion_alpha - 2
  chosen.suspicion_witnesses = 0;
  chosen.verdict_wait = 0s;
  chosen.trusted_health_max = 32;
  chosen.accusations_max = 0;
  chosen.isolation_percent = 0;
  chosen.degraded_observers = 0;
  chosen.healing = false;
  chosen.digests = false;
  chosen.adapts_to_loss = false;
  chosen.event_interval = 0s;
  return chosen;
}

options options::swim() {
  options chosen = memberlist();
  chosen.stream_pings = false;
  chosen.suspicion_beta = 1;
  chosen.suspicion_confirmations = 0;
  chosen.health_max = 0;
  chosen.nacks = false;
  chosen.buddies = false;
  return chosen;
}

option_list<options> options::list() {
  return {"membership", membership_option_table, membership_internal_table};
}

result<void> options::validate() const {
  if (auto sound = list().check(*this); !sound) return sound;
  if (probe_timeout_max > probe_period * 3 / 4)
    return option_error(
        "membership.probe_timeout_max", format_duration(probe_timeout_max),
        "at most three quarters of membership.probe_period, " + format_duration(probe_period * 3 / 4));
  if (probe_timeout_min > probe_timeout_max)
    return option_error("membership.probe_timeout_min", format_duration(probe_timeout_min),
                        "at most membership.probe_timeout_max, " + format_duration(probe_timeout_max));
  return {};
}

}  // namespace troupe::membership
