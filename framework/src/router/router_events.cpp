// The router's handlers for its connection pool: node and connection changes, and incoming messages.
#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/detail/wire/call.hpp>

#include "router/router_actor.hpp"
#include "wire/control_frames.hpp"

namespace troupe::router {

namespace {

retry::attempt_outcome fate_of(wire::ending how) {
  switch (how) {
    case wire::ending::refused:
      return retry::attempt_outcome::rejected;
    case wire::ending::bounced:
      return retry::attempt_outcome::redirected;
    case wire::ending::executed:
      return retry::attempt_outcome::responded;
    case wire::ending::abandoned:
      return retry::attempt_outcome::lost;
  }
  return retry::attempt_outcome::responded;
}

}  // namespace

void router_actor::on_node_change(const router::node_view& now_known, time_point now) {
  std::vector<std::string_view> added;
  for (const auto& service : now_known.services)
    if (!core_.is_served_by(now_known.self, service.name)) added.push_back(service.name);
  core_.node_changed(now_known, now, actions_);
  run_actions();
  for (const auto service : added)
    if (core_.is_served_by(now_known.self, service))
      streams_.spread(service, now_known.self, core_.replicas_of(service), now);
  if (now_known.status == router::node_status::draining) streams_.avoid(now_known.self.node);
}

void router_actor::on_link_up(node_id to, wire::feature_set agreed, time_point now) {
  const bool answers = agreed.has(wire::feature::load_queries);
  core_.link_up(to, now, actions_, answers ? router::probes::answered : router::probes::ignored);
  run_actions();
}

void router_actor::on_link_down(node_id to, const std::string& why, time_point now) {
  core_.link_down(to, why, now, actions_);
  run_actions();
  streams_.lose(to, why, now);  // only now does the router look elsewhere
}

void router_actor::on_congestion(node_id to, net::connection::owner::congestion what, time_point now) {
  const auto begins = what == net::connection::owner::congestion::begins;
  core_.link_congested(to, begins ? router::router_core::congested::yes : router::router_core::congested::no,
                       now, actions_);
  run_actions();
}

result<void> router_actor::on_reply(node_id from, wire::message_ptr reply, time_point now) {
  const auto said = wire::read_reply(*reply);
  if (!said) return said.error();
  if (streams_.end(from, *said, reply, now)) return {};
  router::attempt_response what;
  what.load = &said->load;
  what.from = from;
  if (const auto& failed = said->failed) {
    what.outcome = fate_of(failed->how);
    what.code = failed->code;
    what.message = failed->text;
    what.owner = failed->owner;
    what.advice = answer_.advice = failed->advice;
    if (what.outcome == retry::attempt_outcome::responded)
      answer_.problem = error{what.code, std::string(what.message)};
  }
  answer_.message = std::move(reply);
  answer_.results = said->results;
  answer_.from = from;
  answer_.opens = said->opens ? said->stream_credit : 0;
  core_.answered(said->attempt, what, now, actions_);
  run_actions();
  answer_.message.reset();
  answer_.problem.reset();
  return {};
}

void router_actor::read_local(wire::frame answer, time_point now) {
  auto opened = wire::open(std::move(answer), shared_.links.frames);
  const auto self = shared_.self.node();
  const auto read = !opened                                        ? opened.error()
                    : (*opened)->kind() == wire::frame_kind::reply ? on_reply(self, std::move(*opened), now)
                                                                   : on_stream(self, std::move(*opened));
  if (!read) shared_.log->error("a local answer: {}", read.error().message);
}

void router_actor::on_load(node_id from, const wire::load_answer& said, time_point now) {
  if (const auto service = core_.find_service(said.service)) core_.load_told(from, *service, said.load, now);
}

// Decides whether a large reply or stream item is received, as soon as its first chunks have arrived. It is
// discarded if its attempt has ended, or if its call has no memory for it. The link is never paused, so other
// calls and the keep-alive are not affected.
bool router_actor::on_partial_message(node_id from, attempt_id attempt, std::size_t bytes, time_point now) {
  if (streams_.is_open(attempt, from)) return streams_.admit_partial(attempt, bytes);
  if (!core_.is_in_flight(attempt, from)) return false;
  const auto id = router::router_core::call_of(attempt);
  const auto admitted = calls_[router::router_core::slot_of(id)]->admit_partial(bytes);
  if (admitted) return true;
  // The replica did nothing wrong, so its statistics see a cancellation. The caller gets the real reason.
  core_.cancel(id, now, actions_);
  for (auto& pending : actions_)
    if (auto* const ended = std::get_if<router::finish>(&pending); ended != nullptr && ended->call == id)
      ended->failure = admitted.error();
  run_actions();
  return false;
}

// --- Replaced connections -----------------------------------------------------------------------------

std::vector<attempt_id> router_actor::attempts_on(node_id node) const {
  auto attempts = core_.attempts_on(node);
  streams_.list_attempts(node, attempts);
  return attempts;
}

bool router_actor::is_in_flight(attempt_id attempt, node_id node) const {
  return core_.is_in_flight(attempt, node) || streams_.is_open(attempt, node);
}

void router_actor::on_link_replaced(const std::set<attempt_id>& attempts, duration time_left,
                                    time_point now) {
  constexpr duration window_max = 30s;
  for (const auto attempt : attempts) streams_.migrate(attempt, std::min(time_left / 2, window_max), now);
}

void router_actor::on_attempts_lost(node_id node, const std::set<attempt_id>& attempts,
                                    const std::string& why, time_point now) {
  for (const auto attempt : attempts) core_.lose_attempt(attempt, node, why, now, actions_);
  run_actions();
  for (const auto attempt : attempts) streams_.lose(attempt, node, why, now);
}

}  // namespace troupe::router
