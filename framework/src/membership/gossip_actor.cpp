#include "membership/gossip_actor.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/hash.hpp>

#include "membership/codec/gossip_codec.hpp"
#include "membership/event_log.hpp"
#include "runtime/clock.hpp"

namespace troupe::membership {

namespace {

constexpr duration look_period = std::chrono::milliseconds(500);
/// How often an observer fetches the member list.
constexpr duration observe_period = std::chrono::milliseconds(500);
constexpr duration first_observe_pause = std::chrono::milliseconds(10);
/// An observer has lost contact when every member that it knows, or this many in a row, did not respond.
constexpr std::size_t unanswered_observations_max = 8;
/// For a look at the cluster before entering it. Whoever finds no seed enters, and asks again from there.
constexpr duration enter_within = std::chrono::milliseconds(500);

/// What leaves room for the seal.
membership::options core_options(const gossip_options& options) {
  auto settings = options.core;
  if (!options.keys.empty()) settings.max_packet_bytes -= security::sealed_overhead_bytes;
  return settings;
}

/// Once, where it stays the same. Whoever only connects is told, and may have an answer to it.
void complain(const std::string& problem, std::string& last, role as, spdlog::logger& log) {
  if (problem != std::exchange(last, problem))
    log.log(as == role::observer ? spdlog::level::info : spdlog::level::warn, problem);
}

time_point next_resolve(const seed_list& seeds, const gossip_options& options) {
  return seeds.schedule.next(options.core.join_retry_interval, options.periods.resolve_interval);
}

time_point silent_from(const runtime::node_context& shared, time_point heard) {
  return heard + shared.keep_alive.interval + shared.keep_alive.timeout;
}

std::vector<membership::member> filtered(const gossip_actor::collaborators& collaborators,
                                         std::vector<membership::member> members) {
  if (collaborators.filter_services)
    for (auto& member : members) collaborators.filter_services(member);
  return members;
}

}  // namespace

gossip_actor::gossip_actor(caf::actor_config& config, caf::execution_unit* where,
                           const runtime::node_context& shared, const gossip_options& options,
                           net::owned_fd udp, collaborators others)
    : runtime::pinned_actor(config, where, "gossip"),
      shared_(shared),
      options_(options),
      others_(std::move(others)),
      loop_(shared.engine.loop()),
      cluster_name_(shared.cluster),
      cluster_(membership::cluster_hash(shared.cluster)),
      keys_(shared, options, posting()),
      seal_(keys_.seal()),
      core_(core_options(options), shared.self, shared.name, shared.address, mix(shared.self.epoch().value),
            runtime::now()),
      join_handshake_(shared, options.core.max_members),
      streams_(shared, seal_, cluster_, *this),
      seeds_(options.seeds, options.resolve, posting(),
             [this](const seed_list::resolution& outcome) { seeds_resolved(outcome); }) {
  if (options_.role == role::member)
    socket_ = std::make_unique<net::datagram_socket>(
        loop_, std::move(udp),
        [this](std::span<const std::byte> packet, const endpoint& from) { receive(packet, from); });
  timer_ = std::make_unique<net::timer>(loop_, [this] { ring(); });
}

gossip_actor::~gossip_actor() = default;

void gossip_actor::begin() {
  if (socket_) {
    keys_.announce();
    socket_->start();
  }
  timer_->start();
  if (options_.role == role::member) due_.set(deadline::look, runtime::now() + look_period);
  if (seeds_.empty())
    join_handshake_.open();
  else
    seeds_.resolve();
  settle(runtime::now());
}

void gossip_actor::turn() {
  settle(runtime::now());
  loop_.flush();
}

// --- Packets ---------------------------------------------------------------------------------------

void gossip_actor::receive(std::span<const std::byte> packet, const endpoint& from) {
  const auto now = runtime::now();
  const auto opened = seal_.open(packet, from, now);
  if (!opened) {
    tell_rings();
    return meet_stranger(now);
  }
  auto what = membership::decode_packet(opened->packet, cluster_);
  if (!what) {
    const auto foreign = what.error().code == code::permission_denied;
    // Once: somebody who sends rubbish should not fill the log as well.
    if (++(foreign ? ignored_packets_.foreign : ignored_packets_.bad) == 1)
      shared_.log->warn("ignored a packet from {}: {}", to_string(from), what.error().message);
    return;
  }
  const bool only_away = seal_.settle_rings(*opened, what->from, from, now);
  tell_rings();
  if (only_away) return;
  if (opened->whom == security::meant_for::earlier_life) {
    // Maybe a replay. Who pings an earlier life of this node hears of this one, and that is all.
    if (what->kind != membership::packet_kind::ping) return;
    what->updates.clear();
  }
  core_.receive(*what, from, now, actions_);
  settle(now);
}

void gossip_actor::send_packet(const membership::actions::send& what) {
  if (!socket_) return;
  auto packet = membership::encode(what.what, cluster_);
  if (options_.plainly_too && seal_.on()) socket_->send(packet, what.to);
  auto sealed = seal_.seal(std::move(packet), what.what.receiver);
  if (!sealed.empty()) socket_->send(std::move(sealed), what.to);
}

/// After a split in which both parts changed keys, neither reads the other's packets. A stream tries every
/// key.
void gossip_actor::meet_stranger(time_point now) {
  const auto who = seal_.take_stranger();
  if (!who) return;
  const auto& known = core_.members();
  if (std::none_of(known.begin(), known.end(), [&](const auto& one) { return one.who->address == *who; }))
    return;
  actions_.syncs.push_back(*who);
  settle(now);
}

void gossip_actor::tell_rings() {
  if (!socket_) return;
  for (auto& ring : seal_.take_outgoing()) socket_->send(std::move(ring.packet), ring.to);
  socket_->flush();
}

void gossip_actor::settle(time_point now) {
  std::vector<membership::member> changes;
  // Syncs that cannot even begin are reported back, which may want more.
  while (!actions_.packets.empty() || !actions_.syncs.empty() || !actions_.events.empty() ||
         !actions_.notes.empty() || !actions_.stream_pings.empty() || actions_.renewed ||
         !actions_.end.empty()) {
    auto wanted = std::exchange(actions_, {});
    if (wanted.renewed) {
      shared_.log->warn(
          "others know a later life of this node, or that it has left: it goes on as the one after that");
      seal_.renew(*wanted.renewed);
      others_.renewed(wanted.renewed->epoch);
    }
    if (!wanted.end.empty()) bar({code::aborted, std::move(wanted.end)});
    for (const auto& packet : wanted.packets) send_packet(packet);
    for (const auto& note : wanted.notes) shared_.log->warn("{}", note);
    for (const auto& event : wanted.events) {
      log_event(*shared_.log, event);
      const auto accuser = core_.find(event.subject.reporter);
      history_.note(event, accuser ? accuser->name : std::string(), now);
      if (event.kind != membership::event_kind::forgotten) changes.push_back(event.subject);
    }
    for (const auto& ping : wanted.stream_pings) streams_.ping(ping.who, ping.at);
    for (const auto& with : wanted.syncs) streams_.dial(with);
  }
  if (socket_) socket_->flush();
  if (!changes.empty()) others_.members_changed(filtered(others_, std::move(changes)));
  if (is_ready_ && has_joined()) {
    is_ready_ = false;
    shared_.log->info("node {} is ready", shared_.name);
  }
  if (options_.role == role::member)
    seeds_.schedule.set_contact(core_.members().live() > 1 && !core_.isolated(), now);
  if (left_ && core_.leave_done()) std::exchange(left_, nullptr)();
  arm();
}

// --- Streams ---------------------------------------------------------------------------------------

void gossip_actor::exchange(std::uint64_t stream, const std::optional<principal>& shown,
                            std::vector<std::byte> message, sync_streams::reply answer) {
  post([this, stream, shown, message = std::move(message), answer = std::move(answer)] {
    streams_.serve(stream, shown, message, answer);
  });
}

void gossip_actor::exchange_cut(std::uint64_t stream) {
  post([this, stream] { streams_.cut(stream); });
}

membership::sync_session gossip_actor::begin_sync(endpoint with, membership::sync_message& opening) {
  if (!observes()) return core_.begin_sync(with, opening);
  auto session = join_handshake_.seen.begin(with, opening);
  session.observes = true;
  return session;
}

result<membership::sync_session> gossip_actor::serve_sync() {
  if (options_.role == role::observer)
    return error{code::failed_precondition, "node " + shared_.name + " is an observer: ask a member"};
  return core_.serve_sync();
}

result<std::optional<membership::sync_message>> gossip_actor::receive_sync(
    membership::sync_session& session, const membership::sync_message& what) {
  const auto now = runtime::now();
  if (!session.observes) return core_.receive_sync(session, what, now, actions_);
  if (options_.role == role::observer) {
    observations_.unanswered = 0;
    seeds_.schedule.set_contact(true, now);
  }
  std::vector<membership::member> changed;
  auto answer = join_handshake_.seen.receive(session, what, now, changed);
  for (const auto& [id, who] : join_handshake_.seen.members())
    if (who.address == session.with() && who.state == membership::state::alive)
      join_handshake_.seen.heard_from(who.id, silent_from(shared_, now));
  if (!changed.empty() && options_.role == role::observer)
    others_.members_changed(filtered(others_, std::move(changed)));
  return answer;
}

void gossip_actor::end_sync(membership::sync_session& session) {
  if (!session.observes) return core_.end_sync(session);
  if (options_.role == role::observer || !join_handshake_.is_looking() || !join_handshake_.seen.made())
    return;
  if (const auto namesake = join_handshake_.find_namesake())
    streams_.ping(namesake->id, namesake->address);
  else
    enter();
}

void gossip_actor::exchange_failed() {
  if (!observes()) core_.sync_failed();
}

void gossip_actor::sync_refused(const endpoint& with, const error& why) {
  seeds_.failed(with, why);
  if (has_joined()) return;
  const auto problem = seeds_.problem();
  if (!problem) {
    if (options_.role == role::observer) observe_again(runtime::now());  // the next one
    return;
  }
  complain("this node is alone as yet: " + problem->message, last_problem_, options_.role, *shared_.log);
  // Silence may end; a refusal by all of them does not.
  if (problem->code != code::unavailable) return bar(*problem);
  if (join_handshake_.is_looking() && options_.role == role::member) enter();
}

void gossip_actor::welcomed(const std::string& cluster) {
  if (!cluster_name_.empty() || cluster.empty()) return;
  cluster_name_ = cluster;
  cluster_ = membership::cluster_hash(cluster);
  seal_.name_cluster(cluster);
}

membership::sync_message gossip_actor::ask_presence(identity who) { return core_.ask_presence(who); }

void gossip_actor::stream_pinged(identity who, answered how) {
  if (join_handshake_.is_open()) {
    if (how == answered::yes) core_.stream_answered(who, runtime::now(), actions_);
  } else if (how == answered::yes) {
    bar(join_handshake_.taken());
  } else {
    core_.outlive(who.epoch, actions_);  // an earlier life of this node, whose clock may have been ahead
    enter();
  }
}

void gossip_actor::settle() { settle(runtime::now()); }

// --- Entering --------------------------------------------------------------------------------------

void gossip_actor::look_around(time_point now) {
  due_.set(deadline::enter, now + enter_within);
  bool asks = false;
  for (const auto& seed : seeds_.addresses()) {
    if (seed == shared_.address) continue;
    streams_.dial(seed);
    asks = true;
  }
  if (!asks) enter();
}

void gossip_actor::enter() {
  join_handshake_.open();
  due_.clear(deadline::enter);
  core_.join(seeds_.addresses(), runtime::now(), actions_);
}

void gossip_actor::bar(error why) {
  if (join_handshake_.bar(std::move(why))) others_.barred(join_handshake_.barred()->message);
}

// --- Observing -------------------------------------------------------------------------------------

/// Often at first: who comes to a cluster that is just starting wants what starts a moment later.
void gossip_actor::observe_again(time_point now) {
  const auto doublings = std::min<std::size_t>(observations_.count, 10);
  due_.set(deadline::observe, now + std::min(observe_period, first_observe_pause * (1 << doublings)));
  // Seeds first, then everyone they named: an observer outlives its seed.
  auto candidates = seeds_.addresses();
  for (const auto& [id, who] : join_handshake_.seen.members())
    if (who.state == membership::state::alive &&
        std::find(candidates.begin(), candidates.end(), who.address) == candidates.end())
      candidates.push_back(who.address);
  if (observations_.unanswered++ > std::min(candidates.size(), unanswered_observations_max))
    seeds_.schedule.set_contact(false, now);
  if (!candidates.empty()) streams_.dial(candidates[observations_.count++ % candidates.size()]);
}

// --- Seeds -----------------------------------------------------------------------------------------

void gossip_actor::join(std::vector<std::string> seeds) {
  post([this, seeds = std::move(seeds)] {
    seeds_.add(seeds);
    greeting_ = true;
    seeds_.resolve();
  });
}

/// Names are looked up again for as long as there are any: their addresses change while nodes come and go,
/// and who is alone one day needs those of that day. Sooner while there is nobody to ask.
void gossip_actor::seeds_resolved(const seed_list::resolution& outcome) {
  const auto now = runtime::now();
  for (const auto& problem : outcome.problems) complain(problem, last_problem_, options_.role, *shared_.log);
  if (seeds_.has_names()) seeds_.schedule.lookup_finished(has_joined(), now);
  // An observer starts again with the new seeds, instead of trying all lost members first.
  if (outcome.changed && seeds_.schedule.has_lost_contact()) observations_.count = 0;
  // Who was told to join others while among some asks them as well: both parts learn of each other by that.
  if (std::exchange(greeting_, false) && options_.role == role::member)
    for (const auto& seed : outcome.found)
      if (seed != shared_.address) actions_.syncs.push_back(seed);
  if (options_.role == role::observer)
    observe_again(now);
  else if (join_handshake_.is_open() && !outcome.found.empty())
    core_.join(outcome.found, now, actions_);
  else if (!outcome.found.empty() && !due_.is_set(deadline::enter))
    look_around(now);
  settle(now);
}

// --- This node -------------------------------------------------------------------------------------

void gossip_actor::set_mode(membership::mode mode) {
  post([this, mode] {
    if (options_.role == role::observer) return;
    core_.set_mode(mode, runtime::now(), actions_);
    is_ready_ = mode == membership::mode::ready;
  });
}

void gossip_actor::heard_from(std::vector<identity> peers) {
  post([this, peers = std::move(peers)] {
    const auto now = runtime::now();
    for (const auto& peer : peers)
      observes() ? join_handshake_.seen.heard_from(peer, silent_from(shared_, now))
                 : core_.heard_from(peer, now);
  });
}

void gossip_actor::leave(std::function<void()> left) {
  post([this, left = std::move(left)]() mutable {
    if (options_.role == role::observer) return left();
    left_ = std::move(left);
    const auto now = runtime::now();
    core_.leave(now, actions_);
    settle(now);
  });
}

/// The core knows of seeds only when their names have been resolved.
bool gossip_actor::has_joined() const {
  if (options_.role == role::observer) return join_handshake_.seen.made();
  return join_handshake_.is_open() && core_.joined() && (seeds_.empty() || !seeds_.addresses().empty());
}

void gossip_actor::history(std::uint64_t after, std::function<void(past)> take) {
  post([this, after, take = std::move(take)] { take({history_.after(after), history_.last()}); });
}

void gossip_actor::inspect(std::function<void(report)> take) {
  post([this, take = std::move(take)] {
    report now;
    if (options_.role == role::observer)
      for (const auto& [id, who] : join_handshake_.seen.members()) now.members.push_back(who);
    else
      core_.for_each([&](const membership::member& who) { now.members.push_back(who); });
    std::sort(now.members.begin(), now.members.end(),
              [](const auto& one, const auto& other) { return one.id.node < other.id.node; });
    now.members = filtered(others_, std::move(now.members));
    now.joined = has_joined();
    now.isolated = core_.isolated();
    now.cluster = cluster_name_;
    now.seeds_failed = seeds_.failures();
    if (!now.joined) now.problem = join_handshake_.barred() ? join_handshake_.barred() : seeds_.problem();
    const auto counted = core_.counted();
    now.counted = {{"gossip_pings", counted.pings},
                   {"gossip_acks", counted.acks},
                   {"gossip_indirect_pings", counted.indirect},
                   {"gossip_suspicions", counted.suspicions},
                   {"gossip_refutations", counted.refutations},
                   {"gossip_deaths", counted.deaths},
                   {"gossip_ignored_packets", counted.ignored_packets},
                   {"gossip_foreign_packets", ignored_packets_.foreign},
                   {"gossip_bad_packets", ignored_packets_.bad},
                   {"gossip_syncs", counted.syncs},
                   {"gossip_sync_bytes", counted.sync_bytes},
                   {"gossip_rejected_syncs", counted.rejected_syncs},
                   {"gossip_dropped_members", counted.dropped_members},
                   {"gossip_dropped_broadcasts", counted.dropped_broadcasts},
                   {"gossip_dropped_indirect_pings", counted.dropped_indirect_pings},
                   {"gossip_suspicions_rate_limited", counted.suspicions_rate_limited},
                   {"gossip_suspicions_untrusted", counted.suspicions_untrusted},
                   {"gossip_stalls", counted.stalls},
                   {"gossip_isolations", counted.isolations},
                   {"gossip_deferred_deaths", counted.deferred_deaths},
                   {"gossip_tcp_fallback_pings", counted.tcp_fallback_pings},
                   {"gossip_tcp_fallback_acks", counted.tcp_fallback_acks}};
    streams_.count(now.counted);
    seal_.count(now.counted);
    take(std::move(now));
  });
}

void gossip_actor::order_keys(std::vector<std::byte> order, std::function<void(result<std::string>)> take) {
  post([this, order = std::move(order), take = std::move(take)] { take(keys_.obey(order)); });
}

void gossip_actor::inspect_keys(std::function<void(keyring_manager::report)> take) {
  post([this, take = std::move(take)] { take(keys_.inspect()); });
}

void gossip_actor::stop(std::function<void()> ended) {
  post([this, ended = std::move(ended)] {
    commands()->close();
    streams_.close_all("the node is stopping");
    if (socket_) socket_->stop();
    timer_->stop();
    loop_.dispose(std::move(socket_));
    loop_.dispose(std::move(timer_));
    ended();
    quit(caf::exit_reason::user_shutdown);
  });
}

// --- Time ------------------------------------------------------------------------------------------

void gossip_actor::ring() {
  const auto now = runtime::now();
  if (options_.role == role::member) core_.tick(now, actions_);
  streams_.tick(now);
  if (due_.due(deadline::look, now)) look_at_workers(now);
  keys_.look_at_age();
  if (next_resolve(seeds_, options_) <= now) seeds_.resolve();
  if (due_.due(deadline::enter, now) && join_handshake_.is_looking()) enter();
  if (due_.due(deadline::observe, now)) observe_again(now);
  settle(now);
}

/// How late this very look is tells how late the event loop is. Twice in a row: once, and a process that was
/// frozen would tell everybody what is over.
void gossip_actor::look_at_workers(time_point now) {
  const auto late = now - due_.at(deadline::look);
  const auto loop = std::min(late, std::exchange(loop_late_, late));
  due_.set(deadline::look, now + look_period);
  const auto before = lag_.now();
  const auto level = lag_.note(std::max(loop, shared_.engine.workers().look(now)), now);
  if (level == before) return;
  shared_.log->warn("the workers of this node are {}",
                    level == 0 ? "free again" : "busy: work waits for them");
  core_.set_worker_lag(level, now, actions_);
}

void gossip_actor::arm() {
  if (!timer_) return;
  auto next = std::min({due_.next(), streams_.next_deadline(), next_resolve(seeds_, options_)});
  if (options_.role == role::member) next = std::min(next, core_.next_deadline());
  timer_->ring_by(next);
}

}  // namespace troupe::membership
