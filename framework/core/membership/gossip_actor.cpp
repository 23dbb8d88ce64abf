#include "membership/gossip_actor.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <troupe/ids.hpp>

#include "membership/codec/gossip_codec.hpp"
#include "runtime/clock.hpp"

namespace troupe::membership {

namespace {

constexpr duration lag_check_interval = std::chrono::milliseconds(500);
/// How long to wait for a seed node's member list, which shows whether this node's name is taken. After the
/// timeout, the node tries to join anyway.
constexpr duration join_check_timeout = std::chrono::milliseconds(500);
/// How long seeds that run but do not respond can keep a node from starting a cluster.
constexpr duration slow_seed_timeout = std::chrono::seconds(15);
/// Keeps hundreds of nodes that start at once from overloading each other with handshakes.
constexpr std::size_t max_retried_seeds = 16;
constexpr duration rejection_retry_interval = std::chrono::seconds(5);
constexpr duration rejection_lifetime = 3 * rejection_retry_interval;

/// Returns the SWIM options, with the packet size limit lowered by the encryption overhead, if any.
membership::options swim_options(const gossip_options& options) {
  auto settings = options.protocol;
  if (!options.keys.empty()) settings.max_packet_bytes -= security::sealed_overhead_bytes;
  return settings;
}

/// Logs `message` as a warning unless it equals `previous`. A client that only observes the cluster logs at
/// info level, because the error is also returned to the application.
void log_once(const std::string& message, std::string& previous, node_role own_role, spdlog::logger& log) {
  if (message != std::exchange(previous, message))
    log.log(own_role == node_role::observer ? spdlog::level::info : spdlog::level::warn, message);
}

void log_event(spdlog::logger& log, const event& change) {
  const auto& subject = change.subject;
  const auto address = to_string(subject.address);
  switch (change.kind) {
    case event_kind::joined:
      return log.info("node {} at {} has joined", subject.name, address);
    case event_kind::changed:
      return log.debug("node {} at {} is {}, with {} services", subject.name, address,
                       to_string(subject.mode), subject.registration.services.size());
    case event_kind::suspected:
      return log.warn("node {} at {} is suspected of having failed", subject.name, address);
    case event_kind::refuted:
      return log.info("node {} at {} is alive after all", subject.name, address);
    case event_kind::died:
      return log.warn("node {} at {} is dead", subject.name, address);
    case event_kind::left:
      return log.info("node {} at {} has left", subject.name, address);
    case event_kind::forgotten:
      return log.debug("node {} at {} was removed from the member list", subject.name, address);
  }
}

time_point next_resolve(const seed_list& seeds, const gossip_options& options) {
  return seeds.schedule.next(options.protocol.join_retry_interval, options.discovery.resolve_interval);
}

}  // namespace

gossip_actor::gossip_actor(const runtime::node_context& shared, const gossip_options& options,
                           net::owned_fd udp_fd, collaborators callbacks)
    : runtime::pinned_actor("gossip"),
      shared_(shared),
      options_(options),
      callbacks_(std::move(callbacks)),
      loop_(shared.engine.loop()),
      cluster_name_(shared.cluster),
      cluster_hash_(cluster_hash(shared.cluster)),
      keyring_(shared, options),
      encryption_(keyring_.encryption()),
      swim_(swim_options(options), shared.self, shared.name, shared.address, mix(shared.self.epoch().value),
            runtime::now(), options.value),
      subscriber_(std::in_place, options.protocol.max_members, shared.seed_for(loop_)),
      inbound_(swim_, encryption_, cluster_hash_),
      outbound_(shared, swim_, actions_, encryption_, cluster_hash_, *this),
      seeds_(options.seeds, options.resolve,
             [this](const seed_list::resolution& outcome) { on_seeds_resolved(outcome); }) {
  if (options_.role == node_role::member)
    socket_ = std::make_unique<net::datagram_socket>(
        loop_, std::move(udp_fd),
        [this](std::span<const std::byte> packet, const endpoint& source) { on_packet(packet, source); });
  if (options_.requires_certificates) swim_.verify_successors();
  timer_ = std::make_unique<net::timer>(loop_, [this] { on_timer(); });
}

void gossip_actor::begin() {
  if (socket_) {
    keyring_.log_security_status();
    socket_->start();
  }
  timer_->start();
  if (options_.role == node_role::observer) {
    subscriber_->view().copy_value_to(options_.value);
    awaits_full_list_until_ = runtime::now() + slow_seed_timeout;
  }
  if (options_.role == node_role::member)
    deadlines_.set(deadline::check_lag, runtime::now() + lag_check_interval);
  if (options_.role == node_role::member && !seeds_.empty())
    deadlines_.set(deadline::forget_rejection, runtime::now() + rejection_lifetime);
  if (!seeds_.empty())
    resolve_seeds();
  else if (options_.role == node_role::member)
    join_cluster();
  publish_version_label();
}

void gossip_actor::run_batch() {
  flush_actions();
  loop_.flush();
}

void gossip_actor::on_packet(std::span<const std::byte> datagram, const endpoint& source) {
  const auto now = runtime::now();
  const auto decrypted = encryption_.decrypt(datagram, source, now);
  if (!decrypted) {
    send_keyring_updates();
    return negotiate_key();
  }
  auto message = decode_packet(decrypted->packet, cluster_hash_);
  if (!message) {
    const auto is_foreign = message.error().code == code::permission_denied;
    // Log only the first invalid packet of each kind, so that a flood of them cannot fill the log.
    if (++(is_foreign ? ignored_packets_.foreign : ignored_packets_.malformed) == 1)
      shared_.log->warn("ignored a packet from {}: {}", to_string(source), message.error().message);
    return;
  }
  const bool must_drop = encryption_.reconcile_keyring(*decrypted, message->from, source, now);
  send_keyring_updates();
  if (must_drop) return;
  if (decrypted->target == security::target_epoch::earlier) {
    // The packet is for an earlier run of this node and may be a replay. Only acknowledge pings, so that the
    // sender learns the id (epoch) of the current run.
    if (message->kind != packet_kind::ping) return;
    message->updates.clear();
  }
  swim_.receive(*message, source, now, actions_);
  flush_actions();
}

void gossip_actor::send_packet(const actions::outgoing_packet& action) {
  if (!socket_) return;
  auto packet = encode(action.payload, cluster_hash_);
  if (options_.allow_plaintext && encryption_.is_enabled()) socket_->send(packet, action.destination);
  auto encrypted = encryption_.encrypt(std::move(packet), action.payload.receiver);
  if (!encrypted.empty()) socket_->send(std::move(encrypted), action.destination);
}

/// Starts a full state exchange (sync) with a member whose packet used an unknown key. A sync tries every
/// key, so it can find a shared one even if both sides of a partition have rotated their keys.
void gossip_actor::negotiate_key() {
  const auto sender_address = encryption_.take_unknown_key_sender();
  if (!sender_address) return;
  const auto& members = swim_.members();
  if (std::none_of(members.begin(), members.end(),
                   [&](const auto& entry) { return entry.attributes->address == *sender_address; }))
    return;
  actions_.syncs.push_back(*sender_address);
  flush_actions();
}

/// Queues the keyring updates that gossip encryption has produced, and sends all queued packets.
void gossip_actor::send_keyring_updates() {
  if (!socket_) return;
  for (auto& outgoing : encryption_.take_outgoing())
    socket_->send(std::move(outgoing.packet), outgoing.destination);
  socket_->flush();
}

void gossip_actor::perform(actions batch, time_point now, std::vector<member>& changes) {
  if (batch.new_identity) {
    shared_.log->warn(
        "using a new epoch (start time), because peers know a later one or believe that this node left");
    encryption_.set_identity(*batch.new_identity);
    callbacks_.on_new_epoch(batch.new_identity->epoch);
    inbound_.record(event_kind::changed, batch.new_identity->node);
  }
  if (!batch.stop_reason.empty()) fail({code::aborted, std::move(batch.stop_reason)});
  for (const auto& packet : batch.packets) send_packet(packet);
  for (const auto& note : batch.warnings) shared_.log->warn("{}", note);
  for (const auto& event : batch.events) {
    log_event(*shared_.log, event);
    const auto reporter = swim_.find(event.subject.reporter);
    history_.record(event, reporter ? reporter->name : std::string(), now);
    inbound_.record(event.kind, event.subject.id.node);
    if (event.kind != event_kind::forgotten) changes.push_back(event.subject);
  }
  for (const auto& ping : batch.tcp_pings) outbound_.start_ping(ping.target, ping.address);
  for (const auto& ping : batch.address_checks) outbound_.start_address_check(ping.target, ping.address);
  for (const auto& peer : batch.syncs) outbound_.start_sync(peer);
}

void gossip_actor::flush_actions() {
  const auto now = runtime::now();
  std::vector<member> changes;
  if (deadlines_.take_if_due(deadline::forget_rejection, now)) rejecting_peers_.clear();
  peak_live_count_ = std::max<std::size_t>(peak_live_count_, swim_.members().live_count());
  if (peak_live_count_ > rejecting_peers_.size()) rejection_.reset();
  // Loop, because a connection that fails immediately may cause more actions.
  do {
    while (!actions_.empty()) perform(std::exchange(actions_, {}), now, changes);
  } while (!outbound_.set_subscriptions(subscriber_ ? subscriber_->addresses() : std::set<endpoint>()));
  update_seed_wait(now);
  inbound_.flush(has_joined(), now);
  send_keyring_updates();
  if (!changes.empty()) report_changes(std::move(changes));
  if (callbacks_.on_joined && has_joined()) std::exchange(callbacks_.on_joined, nullptr)();
  if (ready_log_pending_ && has_joined()) {
    ready_log_pending_ = false;
    shared_.log->info("node {} has started", shared_.name);
  }
  seeds_.schedule.set_contact(options_.role == node_role::observer
                                  ? subscriber_->has_source()
                                  : swim_.members().live_count() > 1 && !swim_.is_isolated(),
                              now);
  if (on_left_ && swim_.is_leave_done()) std::exchange(on_left_, nullptr)();
  arm_timer();
}

void gossip_actor::receive_sync(std::uint64_t stream_id, const std::optional<principal>& peer,
                                const std::vector<std::byte>& message,
                                const inbound_streams::responder& respond) {
  if (options_.role == node_role::observer)
    return respond({}, "node " + shared_.name +
                           " is an observer (it only makes calls); use a cluster member as the seed");
  inbound_.on_message(stream_id, peer, message, respond, runtime::now(), actions_);
}

void gossip_actor::on_sync_settled(const endpoint& peer, bool has_peer_joined) {
  if (has_peer_joined) awaits_seeds_ = false;
  if (awaits_seeds_) settled_seeds_.insert(peer);
}

void gossip_actor::on_sync_failed(const endpoint& peer, const error& reason) {
  seeds_.record_failure(peer, reason);
  if (has_joined()) return;
  const auto problem = seeds_.join_error();
  if (!problem) return;
  if (!swim_.address_error())  // that error has been logged, and explains this one
    log_once("cannot join yet: " + problem->message, last_warning_, options_.role, *shared_.log);
  // Keep retrying while a seed node is merely unreachable. Give up if all of them rejected this node.
  if (problem->code != code::unavailable) return fail(*problem);
  if (name_check_ == name_check::fetching && options_.role == node_role::member) join_cluster();
}

/// New nodes with a wrong key must not form a second cluster, either alone or with each other. A starting
/// node therefore counts as joined only if its cluster has had more members than there are peers that reject
/// it. Later rejections only cause a warning, so that misconfigured new nodes cannot take a running one out
/// of service.
void gossip_actor::on_rejected(const endpoint& peer, const error& reason) {
  const bool is_starting = deadlines_.is_set(deadline::forget_rejection);
  if (is_starting) rejecting_peers_.insert(peer);
  if (is_starting ? peak_live_count_ > rejecting_peers_.size() : swim_.members().live_count() > 1) return;
  const error rejection{code::unavailable, to_string(peer) + " does not accept this node: " + reason.message};
  if ((rejection_ || may_join()) && !std::exchange(has_logged_rejection_, true))
    shared_.log->warn("{}", rejection.message);
  if (!is_starting) return;
  deadlines_.set_no_later_than(deadline::retry_rejection, runtime::now() + rejection_retry_interval);
  deadlines_.set(deadline::forget_rejection, runtime::now() + rejection_lifetime);
  rejection_ = rejection;
}

void gossip_actor::on_member_list(const endpoint& peer, const sync_message& message) {
  if (!subscriber_) return;
  const auto now = runtime::now();
  std::vector<member> changed;
  subscriber_->receive(peer, message, now, changed);
  report_observed(std::move(changed), now);
  if (message.member_count > 0 && !message.more) awaits_full_list_until_ = now;
  if (options_.role == node_role::observer) return;
  // A node that is its own seed can count as joined without a sync, so it takes the value from here.
  swim_.merge_value(message.value.entries, now, actions_);
  if (!subscriber_->view().is_initialized()) return;
  const auto& members = subscriber_->view().members();
  const auto duplicate = members.find(shared_.self.node());
  if (duplicate == members.end() || !is_live(duplicate->second.state) ||
      duplicate->second.address == shared_.address)
    return join_cluster();
  name_check_ = name_check::pinging;
  duplicate_address_ = duplicate->second.address;
  actions_.tcp_pings.push_back({duplicate->second.id, duplicate_address_});
  subscriber_.reset();
}

void gossip_actor::on_subscription_ended(const endpoint& peer, const error& reason) {
  if (!subscriber_) return;
  subscriber_->on_ended(peer);
  on_sync_failed(peer, reason);
}

/// Passes the changes of an observer's member list to the history and the router.
void gossip_actor::report_observed(std::vector<member> changed, time_point now) {
  if (changed.empty() || options_.role != node_role::observer) return;
  const auto& members = subscriber_->view().members();
  for (const auto& member : changed) {
    const auto reporter = members.find(member.reporter);
    history_.record_observed(member, reporter != members.end() ? reporter->second.name : "", now);
  }
  report_changes(std::move(changed));
}

void gossip_actor::report_changes(std::vector<member> changed) {
  const auto members = apply_filter(std::move(changed));
  callbacks_.on_members_changed(members);
  std::erase_if(listeners_, [&](const member_listener& listener) { return !listener(members); });
}

void gossip_actor::on_handshake(const std::string& cluster) {
  if (!cluster_name_.empty() || cluster.empty()) return;
  cluster_name_ = cluster;
  cluster_hash_ = cluster_hash(cluster);
  encryption_.set_cluster_name(cluster);
}

void gossip_actor::on_ping_result(identity peer, bool is_acked) {
  if (peer.node != shared_.self.node()) {
    if (is_acked) swim_.on_tcp_ping_ack(peer, runtime::now(), actions_);
    return;
  }
  swim_.on_successor_pinged(peer, is_acked, runtime::now(), actions_);
  if (name_check_ != name_check::pinging) return;
  if (is_acked) {
    fail({code::already_exists, "a node named '" + shared_.name + "' is already running in cluster " +
                                    shared_.cluster + " at " + to_string(duplicate_address_) +
                                    "; choose another name, or stop that node first"});
  } else {
    // The silent member with this node's name is an earlier run of this node. Supersede its start time.
    swim_.advance_epoch_past(peer.epoch, runtime::now(), actions_);
    join_cluster();
  }
}

void gossip_actor::start_address_check(identity target, std::function<void(bool)> on_result) {
  const auto found = swim_.find(target.node);
  if (!found) return on_result(false);
  const bool is_in_flight = address_checks_.contains(target);
  address_checks_.emplace(target, std::move(on_result));
  if (!is_in_flight) outbound_.start_address_check(target, found->address);
}

void gossip_actor::on_address_checked(identity peer, bool is_acked) {
  while (const auto check = address_checks_.extract(peer)) check.mapped()(is_acked);
  inbound_.on_address_checked(peer, is_acked, runtime::now(), actions_);
}

void gossip_actor::start_join_check(time_point now) {
  deadlines_.set_no_later_than(deadline::join_cluster, now + join_check_timeout);
  auto other_seeds = seeds_.addresses();
  std::erase(other_seeds, shared_.address);
  if (other_seeds.empty() && !seeds_.is_incomplete()) return join_cluster();
  subscriber_->set_seeds(std::move(other_seeds), now);
}

void gossip_actor::join_cluster() {
  name_check_ = name_check::complete;
  subscriber_.reset();
  deadlines_.clear(deadline::join_cluster);
  swim_.join(seeds_.addresses(), runtime::now(), actions_);
  // `join` skips the seeds if a peer has found this node first, but `on_rejected` needs their responses.
  if (swim_.members().live_count() > 1)
    for (const auto& seed : seeds_.addresses())
      if (seed != shared_.address) actions_.syncs.push_back(seed);
}

void gossip_actor::fail(error reason) {
  if (!fatal_error_) callbacks_.on_fatal_error(fatal_error_.emplace(std::move(reason)).message);
}

/// Handles the result of a periodic lookup of the seed nodes, whose addresses change as nodes come and go.
void gossip_actor::on_seeds_resolved(const seed_list::resolution& outcome) {
  const auto now = runtime::now();
  if (!outcome.error.empty()) log_once(outcome.error, last_warning_, options_.role, *shared_.log);
  if (seeds_.has_names()) seeds_.schedule.lookup_finished(has_joined(), now);
  if (options_.role == node_role::observer) {
    if (outcome.changed) subscriber_->set_seeds(seeds_.addresses(), now);
  } else if (name_check_ == name_check::complete && !seeds_.addresses().empty()) {
    // After an explicit `join`, exchange state with the new seeds even if joined, to merge the clusters.
    for (const auto& seed : outcome.added)
      if (seed != shared_.address) actions_.syncs.push_back(seed);
    swim_.join(seeds_.addresses(), now, actions_);
  } else if (outcome.changed && name_check_ == name_check::fetching) {
    start_join_check(now);
  }
  flush_actions();
}

void gossip_actor::apply_mode(mode new_mode) {
  if (options_.role == node_role::observer) return;
  swim_.set_mode(new_mode, runtime::now(), actions_);
  ready_log_pending_ = new_mode == mode::ready;
}

void gossip_actor::record_alive(const std::vector<identity>& peers) {
  const auto now = runtime::now();
  const auto alive_until = now + shared_.keepalive.interval + shared_.keepalive.timeout;
  for (const auto& peer : peers)
    subscriber_ ? subscriber_->view().keep_alive_until(peer, alive_until) : swim_.record_contact(peer, now);
}

void gossip_actor::start_leaving(std::function<void()> on_left) {
  if (options_.role == node_role::observer) return on_left();
  on_left_ = std::move(on_left);
  swim_.leave(runtime::now(), actions_);
}

std::vector<member> gossip_actor::apply_filter(std::vector<member> members) const {
  if (callbacks_.filter_services)
    for (auto& member : members) callbacks_.filter_services(member);
  return members;
}

bool gossip_actor::is_unsettled(const endpoint& seed) const {
  return seed != shared_.address && !settled_seeds_.contains(seed);
}

/// New nodes must not start a cluster next to one that is slow to accept or reject them. Unless a member of a
/// cluster accepts them, they wait until they outnumber the seeds that may belong to one.
void gossip_actor::update_seed_wait(time_point now) {
  if (awaits_seeds_ && may_join()) {
    const auto outsiders = std::ranges::count_if(seeds_.addresses(), [this](const endpoint& seed) {
      return is_unsettled(seed) || rejecting_peers_.contains(seed);
    });
    if (std::cmp_less_equal(swim_.members().live_count(), outsiders + (seeds_.is_incomplete() ? 1 : 0))) {
      deadlines_.set_no_later_than(deadline::retry_seeds, now + options_.protocol.join_retry_interval);
      deadlines_.set_no_later_than(deadline::give_up_seeds, now + slow_seed_timeout);
      if (!deadlines_.is_due(deadline::give_up_seeds, now)) return;
      shared_.log->warn("starting without the seeds that have not responded; check their load and DNS names");
    }
    awaits_seeds_ = false;
  }
  deadlines_.clear(deadline::give_up_seeds);
}

/// `swim_.has_joined()` is not enough here, as it is true even before any seed node's name has resolved.
bool gossip_actor::may_join() const {
  return name_check_ == name_check::complete && swim_.has_joined() && !rejection_ &&
         (seeds_.empty() || !seeds_.addresses().empty());
}

bool gossip_actor::has_joined() const {
  if (options_.role == node_role::observer) return subscriber_->view().is_initialized();
  return may_join() && !awaits_seeds_;
}

void gossip_actor::on_timer() {
  const auto now = runtime::now();
  if (options_.role == node_role::member) swim_.tick(now, actions_);
  outbound_.tick(now);
  if (deadlines_.is_due(deadline::check_lag, now)) check_loop_lag(now);
  encryption_.expire_keys(runtime::wall_seconds());
  if (next_resolve(seeds_, options_) <= now) resolve_seeds();
  if (deadlines_.take_if_due(deadline::join_cluster, now) && name_check_ == name_check::fetching)
    join_cluster();
  if (deadlines_.take_if_due(deadline::retry_seeds, now) && awaits_seeds_) {
    auto unsettled = seeds_.addresses();
    std::erase_if(unsettled, [this](const endpoint& seed) { return !is_unsettled(seed); });
    random_.sample(unsettled, max_retried_seeds);
    actions_.syncs.insert(actions_.syncs.end(), unsettled.begin(), unsettled.end());
  }
  if (deadlines_.take_if_due(deadline::retry_rejection, now) && rejection_)
    for (const auto& seed : seeds_.addresses())
      if (rejecting_peers_.contains(seed)) actions_.syncs.push_back(seed);
  std::vector<member> changed;
  if (subscriber_) subscriber_->tick(now, changed);
  report_observed(std::move(changed), now);
  flush_actions();
}

/// Records the longest delay of any event loop, for `report::loop_lag`. The delay of this actor's own loop is
/// the time by which this check is late.
void gossip_actor::check_loop_lag(time_point now) {
  const auto delay = now - deadlines_.at(deadline::check_lag);
  deadlines_.set(deadline::check_lag, now + lag_check_interval);
  recent_loop_lags_.add() = std::max(delay, shared_.engine.lag_monitor().sample(now));
}

void gossip_actor::arm_timer() {
  if (!timer_) return;
  auto next = std::min({deadlines_.next(), inbound_.next_deadline(), outbound_.next_deadline(),
                        next_resolve(seeds_, options_)});
  if (options_.role == node_role::member) next = std::min(next, swim_.next_deadline());
  if (subscriber_) next = std::min(next, subscriber_->next_deadline());
  timer_->fire_by(next);
}

// --- Registration --------------------------------------------------------------------------------------

void gossip_actor::publish_version_label() {
  if (options_.role != node_role::member || options_.version_label.empty()) return;
  auto updated = swim_.own_registration();
  updated.version_label = options_.version_label;
  swim_.publish(std::move(updated), runtime::now(), actions_);
}

result<void> gossip_actor::apply_value_change(const std::function<result<void>()>& change) {
  if (options_.role == node_role::observer || !has_joined() || !is_live(swim_.self().state))
    return error{code::unavailable,
                 "node " + shared_.name + " is not a member of a cluster now; use another node"};
  auto status = change();
  if (status) swim_.share_value(runtime::now(), actions_);
  return status;
}

// --- Administration ------------------------------------------------------------------------------------

metric_list gossip_actor::collect_counters() const {
  using enum metric_kind;
  const auto stats = swim_.stats();
  const auto& failures = outbound_.failures();
  metric_list rows = {
      {counter, "gossip_pings", stats.pings, "Failure detection pings"},
      {counter, "gossip_acks", stats.acks, "Acknowledgments of pings"},
      {counter, "gossip_indirect_pings", stats.indirect, "Pings through other members"},
      {counter, "gossip_suspicions", stats.suspicions, "Members suspected"},
      {counter, "gossip_refutations", stats.refutations, "Suspicions about this node that it refuted"},
      {counter, "gossip_deaths", stats.deaths, "Members declared dead"},
      {counter, "gossip_ignored_packets", stats.ignored_packets, "Invalid or misaddressed packets"},
      {counter, "gossip_foreign_packets", ignored_packets_.foreign, "Packets from another cluster"},
      {counter, "gossip_bad_packets", ignored_packets_.malformed, "Packets that could not be parsed"},
      {counter, "gossip_syncs", stats.syncs, "Push-pull syncs completed"},
      {counter, "gossip_sync_bytes", stats.sync_bytes, "Upper bound on the bytes sent in replies to syncs"},
      {counter, "gossip_rejected_syncs", stats.rejected_syncs, "Syncs rejected under load"},
      {counter, "gossip_dropped_members", stats.dropped_members, "Updates ignored by a full member table"},
      {counter, "gossip_dropped_broadcasts", stats.dropped_broadcasts, "Updates evicted from a full queue"},
      {counter, "gossip_dropped_indirect_pings", stats.dropped_indirect_pings, "Ping requests dropped"},
      {counter, "gossip_suspicions_rate_limited", stats.suspicions_rate_limited,
       "Suspicions dropped because their reporter sent too many"},
      {counter, "gossip_suspicions_untrusted", stats.suspicions_untrusted,
       "Confirmations of a suspicion by an unhealthy reporter"},
      {counter, "gossip_stalls", stats.stalls, "Long pauses of this process"},
      {counter, "gossip_isolations", stats.isolations, "Times that this node considered itself cut off"},
      {counter, "gossip_deferred_deaths", stats.deferred_deaths, "Deaths deferred for lack of evidence"},
      {counter, "gossip_tcp_fallback_pings", stats.tcp_fallback_pings, "Pings repeated over TCP"},
      {counter, "gossip_tcp_fallback_acks", stats.tcp_fallback_acks, "Probes that succeeded only over TCP"},
      {counter, "gossip_malformed_syncs", inbound_.malformed_count() + failures.malformed_messages,
       "Syncs and subscriptions with an invalid message"},
      {counter, "gossip_rejected_sync_connections", inbound_.rejected_count(), "Sync connections rejected"},
      {counter, "gossip_failed_syncs", failures.syncs, "Syncs and subscriptions that failed"},
      {counter, "gossip_failed_tcp_fallback_pings", failures.pings, "Pings over TCP that failed"}};
  encryption_.append_counters(rows);
  return rows;
}

gossip_actor::report gossip_actor::make_report() {
  report status;
  if (options_.role == node_role::observer)
    for (const auto& [id, entry] : subscriber_->view().members()) status.members.push_back(entry);
  else
    swim_.for_each([&](const member& entry) { status.members.push_back(entry); });
  std::sort(status.members.begin(), status.members.end(),
            [](const auto& a, const auto& b) { return a.id.node < b.id.node; });
  status.members = apply_filter(std::move(status.members));
  status.joined = has_joined();
  status.awaits_full_list = runtime::now() < awaits_full_list_until_;
  status.isolated = swim_.is_isolated();
  status.cluster = cluster_name_;
  status.seed_failures = seeds_.failures();
  if (!status.joined)
    status.join_error = fatal_error_            ? fatal_error_
                        : swim_.address_error() ? swim_.address_error()
                        : seeds_.join_error()   ? seeds_.join_error()
                                                : rejection_;
  recent_loop_lags_.for_each([&](duration lag) { status.loop_lag = std::max(status.loop_lag, lag); });
  status.counters = collect_counters();
  return status;
}

void gossip_actor::close() {
  outbound_.close_all("the node is stopping");
  if (socket_) socket_->stop();
  timer_->stop();
  loop_.dispose(std::move(socket_));
  loop_.dispose(std::move(timer_));
  quit();
}

}  // namespace troupe::membership
