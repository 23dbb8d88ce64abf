#include "server/server_actor.hpp"

#include <algorithm>
#include <utility>

#include "runtime/clock.hpp"

namespace troupe::server {

namespace {

constexpr duration check_interval = admission::stuck_detector::interval;
// Links do not tell when they have sent all: a drain looks so often.
constexpr duration sending_interval = 2ms;

}  // namespace

server_actor::server_actor(caf::actor_config& config, caf::execution_unit* where,
                           const runtime::node_context& shared, const server_options& options,
                           net::owned_fd listening, collaborators others)
    : runtime::pinned_actor(config, where, "server"),
      loop_(shared.engine.loop()),
      timer_(std::make_unique<net::timer>(loop_, [this] { on_timer(); })),
      supervisor_(*this, shared),
      dispatcher_(shared, options,
                  {.local_answer = std::move(others.local_answer),
                   .wake_by = [this](time_point at) { timer_->ring_by(at); }}),
      ingress_(shared, options, std::move(listening), supervisor_.services(), dispatcher_,
               std::move(others.membership)),
      stuck_after_(options.stuck_timeout),
      on_stuck_changed_(std::move(others.on_stuck_changed)),
      last_check_(runtime::now()) {}

server_actor::~server_actor() = default;

void server_actor::begin() {
  set_down_handler([this](caf::scheduled_actor*, caf::down_msg& what) {
    supervisor_.ended(what.source, what.reason);
    if (ended_) return finish_stopping();
    arm();
  });
  dispatcher_.open(waker(), [this] { note_drained(); });
  ingress_.start(waker());
  timer_->start();
  due_.set(deadline::check_links, runtime::now() + check_interval);
  arm();
}

void server_actor::turn() {
  ingress_.read_local(runtime::now());
  dispatcher_.answer_returned();
  note_drained();
  loop_.flush();
}

// --- Services ------------------------------------------------------------------------------------------

void server_actor::host(service_spec what, std::function<void(result<void>)> ready) {
  post([this, what = std::move(what), ready = std::move(ready)]() mutable {
    supervisor_.host(std::move(what), std::move(ready));
  });
}

void server_actor::set_fault(std::string service, admission::injected_fault fault,
                             std::function<void(result<void>)> applied) {
  post([this, service = std::move(service), fault, applied = std::move(applied)] {
    applied(supervisor_.set_fault(service, fault));
  });
}

// --- Time ----------------------------------------------------------------------------------------------

void server_actor::on_timer() {
  const auto now = runtime::now();
  supervisor_.restart_due(now);
  dispatcher_.deliver_due(now);
  ingress_.keep_waiting_links_alive(now);
  if (due_.take(deadline::check_links, now)) {
    due_.set(deadline::check_links, now + check_interval);
    ingress_.close_overdue(now);
    ingress_.look_at_requests(now);
    supervisor_.detect_stuck_services(now, stuck_after_, on_stuck_changed_);
    last_check_ = now;
  }
  note_drained();
  arm();
}

time_point server_actor::stuck_at() const { return last_check_.load() + check_interval + stuck_after_; }

void server_actor::arm() {
  timer_->ring_by(std::min({due_.next(), supervisor_.next_restart(), dispatcher_.next_delivery()}));
}

// --- The end -------------------------------------------------------------------------------------------

void server_actor::drain(std::string why, duration limit, std::function<void(std::size_t)> idle) {
  post([this, why = std::move(why), limit, idle = std::move(idle)]() mutable {
    const auto end = runtime::now() + limit;
    dispatcher_.drain(end);
    ingress_.say_go_away(why);
    loop_.flush();
    idle_ = std::move(idle);
    due_.set(deadline::end_drain, end);
    arm();
  });
}

void server_actor::note_drained() {
  if (!idle_) return;
  const auto now = runtime::now();
  if (!dispatcher_.drained(now)) return;
  const auto sending = ingress_.still_sending();
  if (sending > 0 && !due_.due(deadline::end_drain, now)) return timer_->ring_by(now + sending_interval);
  due_.clear(deadline::end_drain);
  std::exchange(idle_, nullptr)(dispatcher_.in_flight() + sending);
}

void server_actor::hang_up() {
  post([this] {
    ingress_.stop_accepting();
    ingress_.close("the node is stopping");
  });
}

void server_actor::stop(std::function<void()> ended) {
  post([this, ended = std::move(ended)]() mutable {
    ended_ = std::move(ended);
    idle_ = nullptr;
    due_.clear(deadline::end_drain);
    dispatcher_.drain(never);
    dispatcher_.deliver_due(never);
    ingress_.stop_accepting();
    supervisor_.stop();
    finish_stopping();
  });
}

void server_actor::finish_stopping() {
  if (!ended_ || !supervisor_.all_ended()) return;
  turn();  // the answers of the services that have just ended
  dispatcher_.close();
  ingress_.close("the node is stopping");
  supervisor_.forget_all();
  timer_->stop();
  loop_.dispose(std::move(timer_));
  std::exchange(ended_, nullptr)();
  quit(caf::exit_reason::user_shutdown);
}

// --- What is told of it --------------------------------------------------------------------------------

void server_actor::show_requests(std::weak_ptr<request_observer> to) {
  post([this, to = std::move(to)] { dispatcher_.show_requests(to); });
}

void server_actor::remember() {
  post([this] { dispatcher_.remember(); });
}

void server_actor::recall(std::uint64_t since, std::size_t most,
                          std::function<void(std::vector<served_request>)> take) {
  post([this, since, most, take = std::move(take)] {
    const auto* const kept = dispatcher_.remembered();
    take(kept != nullptr ? kept->since(since, most) : std::vector<served_request>());
  });
}

void server_actor::inspect(std::function<void(report)> take) {
  post([this, take = std::move(take)] {
    report now;
    supervisor_.collect_stats(now.services, runtime::now());
    ingress_.collect_stats(now.links, now.counted);
    take(std::move(now));
  });
}

}  // namespace troupe::server
