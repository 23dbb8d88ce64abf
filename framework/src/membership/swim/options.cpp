#include <array>

#include <troupe/membership/swim/options.hpp>

namespace troupe::membership {

namespace {

constexpr std::array membership_option_table = {
    option_of<&options::probe_interval>(
        "probe_interval", between(100ms, 1min),
        "One peer is probed per period, so each node is probed about once per "
        "period by somebody."),
    option_of<&options::max_probe_timeout>("max_probe_timeout", between(50ms, 45s),
                                           "How long a direct ping may take at most before others are asked "
                                           "to try; no more than three quarters of the period."),
    option_of<&options::indirect_probes>("indirect_probes", between(0, 16).with_unit("peers"),
                                         "Asked to ping in this node's place."),
    option_of<&options::suspicion_multiplier>("suspicion_multiplier", between(1, 16),
                                              "How long a suspicion lasts that others confirm: so many times "
                                              "max(1, log10 N) periods."),
    option_of<&options::gossip_interval>("gossip_interval", between(10ms, 10s),
                                         "While there is news, it is told once per interval."),
    option_of<&options::gossip_fanout>("gossip_fanout", between(1, 16).with_unit("peers"),
                                       "Random ones that it is told to."),
    option_of<&options::retransmit_multiplier>(
        "retransmit_multiplier", between(1, 16),
        "Each update is sent so many times log10(N + 1) times, rounded "
        "up, by each node that learns of it."),
    option_of<&options::max_packet_bytes>("max_packet_bytes", between(512, 65'000).with_unit("bytes"),
                                          "A packet's size, so that it is never fragmented."),
    option_of<&options::push_pull_interval>("push_pull_interval", between(1s, 1h),
                                            "A sync over a stream with one random peer this often."),
    option_of<&options::max_members>("max_members", between(2, 100'000),
                                     "Most members known at once, the dead included; one more is not seen."),
    option_of<&options::max_registration_bytes>("max_registration_bytes",
                                                between(256, 65'536).with_unit("bytes"),
                                                "Longest registration of a node, encoded."),
    option_of<&options::reconnect_timeout>("reconnect_timeout", between(1s, 24h),
                                           "How long a dead member is shown, and tried again."),
};

constexpr std::array membership_internal_table = {
    internal_option<&options::min_probe_timeout>("min_probe_timeout", between(1ms, 45s)),
    internal_option<&options::tcp_fallback_pings>("tcp_fallback_pings", any_value()),
    internal_option<&options::loss_adaptive_probing>("loss_adaptive_probing", any_value()),
    internal_option<&options::suspicion_max_timeout_multiplier>("suspicion_max_timeout_multiplier",
                                                                between(1, 16)),
    internal_option<&options::suspicion_confirmations>("suspicion_confirmations",
                                                       between(0, 16).with_unit("peers")),
    internal_option<&options::suspicion_witnesses>("suspicion_witnesses", between(0, 16).with_unit("peers")),
    internal_option<&options::death_batch_window>("death_batch_window", between(0s, 1min)),
    internal_option<&options::max_local_health_multiplier>("max_local_health_multiplier", between(0, 32)),
    internal_option<&options::nacks>("nacks", any_value()),
    internal_option<&options::notify_suspect_first>("notify_suspect_first", any_value()),
    internal_option<&options::max_reporter_health_multiplier>("max_reporter_health_multiplier",
                                                              between(0, 32)),
    internal_option<&options::max_suspicions_per_reporter>("max_suspicions_per_reporter", between(0, 1000)),
    internal_option<&options::isolation_percent>("isolation_percent", between(0, 90).with_unit("%")),
    internal_option<&options::degraded_observers>("degraded_observers", between(0, 16).with_unit("peers")),
    internal_option<&options::max_gossip_bytes>("max_gossip_bytes", between(512, 1 << 20).with_unit("bytes")),
    internal_option<&options::max_concurrent_syncs>("max_concurrent_syncs", between(1, 1024)),
    internal_option<&options::sync_bytes_per_second>(
        "sync_bytes_per_second", between(64 << 10, 1 << 30).with_unit("bytes per second")),
    internal_option<&options::join_retry_interval>("join_retry_interval", between(10ms, 1min)),
    internal_option<&options::leave_fanout>("leave_fanout", between(1, 64).with_unit("peers")),
    internal_option<&options::max_tombstones>("max_tombstones", between(2, 1'000'000)),
    internal_option<&options::partition_healing>("partition_healing", any_value()),
    internal_option<&options::digests>("digests", any_value()),
    internal_option<&options::event_interval>("event_interval", between(0s, 10s)),
};
static_assert(covers_all_members<options>(membership_option_table, membership_internal_table.size()));

}  // namespace

options options::local() {
  options chosen;
  chosen.probe_interval = 300ms;
  chosen.max_probe_timeout = 200ms;
  chosen.gossip_interval = 50ms;
  chosen.push_pull_interval = 10s;
  chosen.join_retry_interval = 200ms;
  chosen.death_batch_window = 300ms;
  return chosen;
}

options options::memberlist() {
  options chosen;
  chosen.min_probe_timeout = chosen.max_probe_timeout = 500ms;
  chosen.suspicion_multiplier = 4;
  chosen.suspicion_max_timeout_multiplier = 6;
  chosen.suspicion_confirmations = 2;  // memberlist: suspicion_multiplier - 2
  chosen.suspicion_witnesses = 0;
  chosen.death_batch_window = 0s;
  chosen.max_reporter_health_multiplier = 32;
  chosen.max_suspicions_per_reporter = 0;
  chosen.isolation_percent = 0;
  chosen.degraded_observers = 0;
  chosen.partition_healing = false;
  chosen.digests = false;
  chosen.loss_adaptive_probing = false;
  chosen.event_interval = 0s;
  return chosen;
}

options options::swim() {
  options chosen = memberlist();
  chosen.tcp_fallback_pings = false;
  chosen.suspicion_max_timeout_multiplier = 1;
  chosen.suspicion_confirmations = 0;
  chosen.max_local_health_multiplier = 0;
  chosen.nacks = false;
  chosen.notify_suspect_first = false;
  return chosen;
}

option_list<options> options::list() {
  return {"membership", membership_option_table, membership_internal_table};
}

result<void> options::validate() const {
  if (auto sound = list().check(*this); !sound) return sound;
  if (max_probe_timeout > probe_interval * 3 / 4)
    return option_error(
        "membership.max_probe_timeout", format_duration(max_probe_timeout),
        "at most three quarters of membership.probe_interval, " + format_duration(probe_interval * 3 / 4));
  if (min_probe_timeout > max_probe_timeout)
    return option_error("membership.min_probe_timeout", format_duration(min_probe_timeout),
                        "at most membership.max_probe_timeout, " + format_duration(max_probe_timeout));
  return {};
}

}  // namespace troupe::membership
