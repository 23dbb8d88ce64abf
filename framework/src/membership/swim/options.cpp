#include <array>

#include <troupe/membership/swim/options.hpp>

namespace troupe::membership {

namespace {

constexpr std::array membership_option_table = {
    option_of<&options::probe_interval>("probe_interval", between(100ms, 1min),
                                        "How often a node probes one peer for failure. Raising it saves "
                                        "packets but delays failure detection."),
    option_of<&options::max_probe_timeout>(
        "max_probe_timeout", between(50ms, 45s),
        "Maximum time to wait for the ack to a direct ping before asking other peers to ping the target. At "
        "most three quarters of probe_interval."),
    option_of<&options::indirect_probes>("indirect_probes", between(0, 16).with_unit("peers"),
                                         "Number of peers asked to ping a target that did not ack a direct "
                                         "ping. Raising it tolerates more packet loss."),
    option_of<&options::suspicion_multiplier>(
        "suspicion_multiplier", between(1, 16),
        "Scales the time until a member that several peers suspect of having failed is declared dead. With N "
        "live members, the time is this value * max(1, log10 N) * probe_interval. Raising it reduces false "
        "positives but delays failure detection."),
    option_of<&options::gossip_interval>("gossip_interval", between(10ms, 10s),
                                         "Time between gossip rounds while membership updates are queued."),
    option_of<&options::gossip_fanout>("gossip_fanout", between(1, 16).with_unit("peers"),
                                       "Number of random peers that receive each gossip round."),
    option_of<&options::retransmit_multiplier>(
        "retransmit_multiplier", between(1, 16),
        "Scales how many times each node gossips a membership update. With N live members, the count is this "
        "value * log10(N + 1), rounded up. "
        "Raising it tolerates more packet loss."),
    option_of<&options::max_packet_bytes>(
        "max_packet_bytes", between(512, 2048).with_unit("bytes"),
        "Maximum size of a gossip packet. Keep it below the path MTU to avoid fragmentation."),
    option_of<&options::push_pull_interval>(
        "push_pull_interval", between(1s, 1h),
        "How often a node synchronizes its member list with one random peer over TCP."),
    option_of<&options::max_members>("max_members", between(2, 100'000),
                                     "Maximum size of the member list, including dead members. If it is full "
                                     "of live members, new ones are ignored."),
    option_of<&options::max_registration_bytes>(
        "max_registration_bytes", between(256, 65'536).with_unit("bytes"),
        "Maximum encoded size of a node's registration, which lists its services."),
    option_of<&options::reconnect_timeout>(
        "reconnect_timeout", between(1s, 24h),
        "How long a dead member stays in the member list and is contacted periodically."),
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
  options preset;
  preset.probe_interval = 300ms;
  preset.max_probe_timeout = 200ms;
  preset.gossip_interval = 50ms;
  preset.push_pull_interval = 10s;
  preset.join_retry_interval = 200ms;
  preset.death_batch_window = 300ms;
  return preset;
}

options options::memberlist() {
  options preset;
  preset.min_probe_timeout = preset.max_probe_timeout = 500ms;
  preset.suspicion_multiplier = 4;
  preset.suspicion_max_timeout_multiplier = 6;
  preset.suspicion_confirmations = 2;  // memberlist uses `suspicion_multiplier` - 2
  preset.suspicion_witnesses = 0;
  preset.death_batch_window = 0s;
  preset.max_reporter_health_multiplier = 32;
  preset.max_suspicions_per_reporter = 0;
  preset.isolation_percent = 0;
  preset.partition_healing = false;
  preset.digests = false;
  preset.loss_adaptive_probing = false;
  preset.event_interval = 0s;
  return preset;
}

options options::swim() {
  options preset = memberlist();
  preset.tcp_fallback_pings = false;
  preset.suspicion_max_timeout_multiplier = 1;
  preset.suspicion_confirmations = 0;
  preset.max_local_health_multiplier = 0;
  preset.nacks = false;
  preset.notify_suspect_first = false;
  return preset;
}

option_list<options> options::list() {
  return {"membership", membership_option_table, membership_internal_table};
}

result<void> options::validate() const {
  if (auto status = list().check(*this); !status) return status;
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
