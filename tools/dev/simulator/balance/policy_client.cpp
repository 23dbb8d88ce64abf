#include "policy_client.hpp"

#include <algorithm>
#include <utility>

#include "server.hpp"

namespace troupe::simulator {

policy_client::policy_client(const scenario& config, std::unique_ptr<policy> balancer, client_host& host)
    : scenario_(config), policy_(std::move(balancer)), host_(host) {}

std::uint32_t policy_client::start_request(const client_request& request, time_point now) {
  std::uint32_t slot = 0;
  if (free_slots_.empty()) {
    slot = static_cast<std::uint32_t>(slots_.size());
    slots_.emplace_back();
  } else {
    slot = free_slots_.back();
    free_slots_.pop_back();
  }
  pending_request& call = slots_[slot];
  const auto generation = call.generation;
  call = {};
  call.generation = generation;
  call.request = request;
  // If earlier requests are still waiting to be sent, queue behind them to preserve arrival order.
  if (!held_.empty()) {
    call.state = pending_request::phase::held;
    held_.push_back(slot);
  } else {
    send_or_hold(slot, now);
  }
  return slot;
}

void policy_client::send_or_hold(std::uint32_t slot, time_point now) {
  if (try_send(slot, now) == send_result::sent) return;
  slots_[slot].state = pending_request::phase::held;
  held_.push_back(slot);
}

policy_client::send_result policy_client::try_send(std::uint32_t slot, time_point now) {
  pending_request& call = slots_[slot];
  call.request.pick.candidates = host_.candidates(call.request.ref);
  if (call.request.pick.candidates.empty()) return host_.wake_at(now + 10ms), send_result::held;
  const auto chosen = policy_->choose(call.request.pick, now);
  policy_->collect_probe_targets(now, probes_);
  for (const auto server : probes_) host_.send_probe(server, number_of(0));
  probes_.clear();
  call.state = pending_request::phase::in_flight;
  call.server = chosen;
  call.sent_at = now;
  ++call.attempt_count;
  const auto kind = call.attempt_count > 1 ? rpc::attempt_kind::subsequent : rpc::attempt_kind::first;
  call.current_attempt = host_.send_attempt(
      call.request.ref, call.server, slot, kind,
      call.request.pick.repick == pick_request::repick_reason::redirected ? 0
                                                                          : policy_->redirect_threshold());
  if (scenario_.attempt_timeout > duration{0}) {
    if (timers_.empty()) host_.wake_at(now + scenario_.attempt_timeout);
    timers_.push_back({now + scenario_.attempt_timeout, slot, call.generation, call.attempt_count});
  }
  return send_result::sent;
}

void policy_client::report_attempt(pending_request& call, call_status status, const rpc::load_report* load,
                                   time_point now) {
  policy_->on_attempt_finished({call.server, call.request.pick.method, call.sent_at, status, load}, now);
}

bool policy_client::can_retry(const pending_request& call, time_point now) const {
  return call.attempt_count < scenario_.attempts && now < call.request.deadline;
}

void policy_client::finish(std::uint32_t slot, call_status status) {
  pending_request& call = slots_[slot];
  host_.finish_request(call.request.ref, status, call.server);
  call.state = pending_request::phase::free;
  ++call.generation;
  free_slots_.push_back(slot);
}

void policy_client::on_response(std::uint64_t tag, server_index, const reply& response, time_point now) {
  const auto slot = static_cast<std::uint32_t>(tag);
  pending_request& call = slots_[slot];
  report_attempt(call, response.status, response.load, now);
  if (response.status == call_status::redirected) {
    call.request.pick.repick = pick_request::repick_reason::redirected;
    --call.attempt_count;
    return send_or_hold(slot, now);
  }
  if (response.status != call_status::success && can_retry(call, now)) return send_or_hold(slot, now);
  finish(slot, response.status);
}

void policy_client::on_deadline(std::uint32_t slot, time_point now) {
  pending_request& call = slots_[slot];
  if (call.state == pending_request::phase::held) {
    held_.erase(std::find(held_.begin(), held_.end(), slot));
  } else {
    report_attempt(call, call_status::timed_out, nullptr, now);
    host_.cancel_attempt(call.current_attempt);
  }
  finish(slot, call_status::timed_out);
}

void policy_client::on_server_added(server_index server, time_point now) {
  if (server >= announced_.size()) announced_.resize(server + 1);
  if (std::exchange(announced_[server], true)) return;
  policy_->on_server_added(server, now);
}

void policy_client::on_server_removed(server_index server, time_point now) {
  if (server >= announced_.size() || !std::exchange(announced_[server], false)) return;
  policy_->on_server_removed(server, now);
}

void policy_client::on_wake(time_point now) {
  while (!timers_.empty() && timers_.front().due <= now) {
    const timer expired_timer = timers_.front();
    timers_.pop_front();
    pending_request& call = slots_[expired_timer.slot];
    if (call.generation != expired_timer.generation || call.attempt_count != expired_timer.attempt_count ||
        call.state != pending_request::phase::in_flight)
      continue;
    if (!can_retry(call, now)) continue;
    report_attempt(call, call_status::timed_out, nullptr, now);
    host_.cancel_attempt(call.current_attempt);
    send_or_hold(expired_timer.slot, now);
  }
  if (!timers_.empty()) host_.wake_at(timers_.front().due);
  while (!held_.empty()) {
    if (try_send(held_.front(), now) == send_result::held) return;
    held_.pop_front();
  }
}

}  // namespace troupe::simulator
