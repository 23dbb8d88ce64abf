#include "membership/swim/options.hpp"

#include <array>

namespace troupe::membership {

namespace {

constexpr std::array membership_option_table = {
    option_of<&membership_options::probe_interval>(
        "probe_interval", between(100ms, 1min),
        "How often a node probes one peer for failure. Raising it saves "
        "packets but delays failure detection."),
    option_of<&membership_options::max_members>(
        "max_members", between(2, 100'000),
        "Maximum size of the member list, including dead members. If it is full "
        "of live members, new ones are ignored."),
};
static_assert(covers_all_members<membership_options>(membership_option_table));

constexpr std::array membership_tuning_table = {
    internal_option<&tuning::max_probe_timeout>("max_probe_timeout", between(50ms, 45s)),
    internal_option<&tuning::indirect_probes>("indirect_probes", between(0, 16).with_unit("peers")),
    internal_option<&tuning::suspicion_multiplier>("suspicion_multiplier", between(1, 16)),
    internal_option<&tuning::gossip_interval>("gossip_interval", between(10ms, 10s)),
    internal_option<&tuning::gossip_fanout>("gossip_fanout", between(1, 16).with_unit("peers")),
    internal_option<&tuning::retransmit_multiplier>("retransmit_multiplier", between(1, 16)),
    internal_option<&tuning::max_packet_bytes>("max_packet_bytes", between(512, 2048).with_unit("bytes")),
    internal_option<&tuning::push_pull_interval>("push_pull_interval", between(1s, 1h)),
    internal_option<&tuning::max_registration_bytes>("max_registration_bytes",
                                                     between(256, 65'536).with_unit("bytes")),
    internal_option<&tuning::reconnect_timeout>("reconnect_timeout", between(1s, 24h)),
    internal_option<&tuning::min_probe_timeout>("min_probe_timeout", between(1ms, 45s)),
    internal_option<&tuning::tcp_fallback_pings>("tcp_fallback_pings", any_value()),
    internal_option<&tuning::loss_adaptive_probing>("loss_adaptive_probing", any_value()),
    internal_option<&tuning::suspicion_max_timeout_multiplier>("suspicion_max_timeout_multiplier",
                                                               between(1, 16)),
    internal_option<&tuning::suspicion_confirmations>("suspicion_confirmations",
                                                      between(0, 16).with_unit("peers")),
    internal_option<&tuning::suspicion_witnesses>("suspicion_witnesses", between(0, 16).with_unit("peers")),
    internal_option<&tuning::death_batch_window>("death_batch_window", between(0s, 1min)),
    internal_option<&tuning::max_local_health_multiplier>("max_local_health_multiplier", between(0, 32)),
    internal_option<&tuning::nacks>("nacks", any_value()),
    internal_option<&tuning::notify_suspect_first>("notify_suspect_first", any_value()),
    internal_option<&tuning::max_reporter_health_multiplier>("max_reporter_health_multiplier",
                                                             between(0, 32)),
    internal_option<&tuning::max_suspicions_per_reporter>("max_suspicions_per_reporter", between(0, 1000)),
    internal_option<&tuning::isolation_percent>("isolation_percent", between(0, 90).with_unit("%")),
    internal_option<&tuning::max_gossip_bytes>("max_gossip_bytes", between(512, 1 << 20).with_unit("bytes")),
    internal_option<&tuning::max_concurrent_syncs>("max_concurrent_syncs", between(1, 1024)),
    internal_option<&tuning::sync_bytes_per_second>("sync_bytes_per_second",
                                                    between(64 << 10, 1 << 30).with_unit("bytes per second")),
    internal_option<&tuning::join_retry_interval>("join_retry_interval", between(10ms, 1min)),
    internal_option<&tuning::leave_fanout>("leave_fanout", between(1, 64).with_unit("peers")),
    internal_option<&tuning::max_tombstones>("max_tombstones", between(2, 1'000'000)),
    internal_option<&tuning::partition_healing>("partition_healing", any_value()),
    internal_option<&tuning::digests>("digests", any_value()),
    internal_option<&tuning::event_interval>("event_interval", between(0s, 10s)),
};
static_assert(covers_all_members<tuning>(membership_tuning_table));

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

option_list<membership_options> membership_option_list() { return {"membership", membership_option_table}; }

option_list<tuning> tuning_list() { return {"membership", membership_tuning_table}; }

result<void> options::validate() const {
  if (auto status = membership_option_list().check(*this); !status) return status;
  if (auto status = tuning_list().check(*this); !status) return status;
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
