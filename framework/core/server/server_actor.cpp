#include "server/server_actor.hpp"

#include <algorithm>
#include <utility>

#include "runtime/clock.hpp"
#include "server/messages.hpp"

namespace troupe::server {

namespace {

[[maybe_unused]] const bool has_server_types = caf_adapter::register_types<caf::id_block::troupe_server>();

}  // namespace

server_actor::server_actor(const runtime::node_context& shared, net::event_loop& loop,
                           const server::options& options, connection_registry& registry, node_usage& usage,
                           collaborators callbacks)
    : runtime::pinned_actor("server"),
      loop_(loop),
      timer_(std::make_unique<net::timer>(loop_, [this] { on_timer(); })),
      supervisor_(shared, loop,
                  {.on_health_changed = std::move(callbacks.on_health_changed),
                   .on_instance_exited = [this] { on_stopped_ ? check_services_stopped() : arm_timer(); }}),
      dispatcher_(shared, loop, options, usage,
                  {.send_local = std::move(callbacks.send_local),
                   .wake_by = [this](time_point time) { timer_->fire_by(time); }}),
      ingress_(shared, loop, options, registry, supervisor_.services(), dispatcher_,
               std::move(callbacks.connections)),
      on_periodic_check_(std::move(callbacks.on_periodic_check)),
      stuck_timeout_(options.stuck_timeout),
      last_check_(runtime::now()) {}

caf::behavior server_actor::make_behavior(caf::event_based_actor& self) {
  const auto own = runtime::behavior_of(
      self,  //
      [this](messages::start_accepting&) { ingress_.start_accepting(); },
      [this](messages::set_joining& message) { dispatcher_.set_joining(message.is_joining); },
      [this](messages::use_ingress& message) { message.action(ingress_); },
      [this](messages::drain& message, runtime::responder<messages::drain> respond) {
        drain(message.reason, message.timeout, std::move(respond));
      },
      [this](messages::close_connections&) {
        ingress_.stop_accepting();
        ingress_.close("the node is stopping");
      },
      [this](messages::stop_services&, runtime::responder<messages::stop_services> respond) {
        stop_services([respond = std::move(respond)] { respond({}); });
      },
      [this](messages::stop&) { stop(); },  //
      [this](messages::inspect&) { return inspect(); },
      [this](messages::enable_request_log& message) {
        dispatcher_.output().recent_requests = std::make_unique<request_log>(message.export_signal);
      },
      [this](messages::read_request_log& message) {
        const auto& log = dispatcher_.output().recent_requests;
        return log != nullptr ? log->since(message.since, message.max_count) : std::vector<served_request>();
      });
  return caf::message_handler(own.as_behavior_impl()).or_else(supervisor_.make_behavior(self));
}

void server_actor::begin() {
  dispatcher_.open(make_direct_waker(loop_), [this] { check_drained(); });
  ingress_.start(make_waker());
  timer_->start();
  deadlines_.set(deadline::periodic_check, runtime::now() + check_interval);
  arm_timer();
}

void server_actor::run_batch() {
  ingress_.read_local(runtime::now());
  dispatcher_.process_outbox();
  check_drained();
  loop_.flush();
}

// --- Timers --------------------------------------------------------------------------------------------

void server_actor::on_timer() {
  const auto now = runtime::now();
  supervisor_.restart_due(now);
  dispatcher_.deliver_due(now);
  ingress_.keep_paused_connections_alive(now);
  if (deadlines_.take_if_due(deadline::periodic_check, now)) {
    deadlines_.set(deadline::periodic_check, now + check_interval);
    ingress_.close_expired_connections(now);
    ingress_.release_overdue_slots(now);
    supervisor_.check_health(now, stuck_timeout_);
    last_check_ = now;
    if (on_periodic_check_) on_periodic_check_(now);
  }
  check_drained();
  arm_timer();
}

time_point server_actor::stuck_at() const { return last_check_.load() + check_interval + stuck_timeout_; }

void server_actor::arm_timer() {
  timer_->fire_by(std::min({deadlines_.next(), supervisor_.next_restart(), dispatcher_.next_delivery()}));
}

// --- Shutdown ------------------------------------------------------------------------------------------

void server_actor::drain(const std::string& reason, duration timeout,
                         std::function<void(std::size_t)> on_drained) {
  const auto drain_deadline = runtime::now() + timeout;
  dispatcher_.drain(drain_deadline);
  ingress_.send_go_away(reason);
  loop_.flush();
  on_drained_ = std::move(on_drained);
  deadlines_.set(deadline::end_drain, drain_deadline);
  arm_timer();
}

void server_actor::check_drained() {
  constexpr duration flush_poll_interval = 2ms;  // Connections do not signal when their output is written.
  if (!on_drained_) return;
  const auto now = runtime::now();
  if (!dispatcher_.is_drained(now)) return;
  const auto unflushed = ingress_.count_unflushed_connections();
  if (unflushed > 0 && !deadlines_.is_due(deadline::end_drain, now))
    return timer_->fire_by(now + flush_poll_interval);
  deadlines_.clear(deadline::end_drain);
  std::exchange(on_drained_, nullptr)(dispatcher_.in_flight() + unflushed);
}

void server_actor::stop_services(std::function<void()> on_stopped) {
  on_stopped_ = std::move(on_stopped);
  on_drained_ = nullptr;
  deadlines_.clear(deadline::end_drain);
  dispatcher_.drain(never);
  dispatcher_.deliver_due(never);
  ingress_.stop_accepting();
  supervisor_.stop();
  check_services_stopped();
}

void server_actor::check_services_stopped() {
  if (on_stopped_ && supervisor_.have_all_exited()) std::exchange(on_stopped_, nullptr)();
}

void server_actor::stop() {
  run_batch();  // Send the responses from the services that have just stopped.
  dispatcher_.close();
  ingress_.close("the node is stopping");
  supervisor_.remove_all();
  timer_->stop();
  loop_.dispose(std::move(timer_));
  quit();
}

// --- Introspection -------------------------------------------------------------------------------------

server_actor::report server_actor::inspect() {
  report snapshot{.traffic = loop_.total_traffic()};
  supervisor_.collect_stats(snapshot.services, runtime::now());
  ingress_.collect_stats(snapshot.connections, snapshot.counters);
  return snapshot;
}

}  // namespace troupe::server
