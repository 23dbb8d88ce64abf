#include "router/open_streams.hpp"

#include <algorithm>
#include <utility>

#include <troupe/detail/wire/kj_errors.hpp>

namespace troupe::router {

namespace {

std::string items_of(std::uint64_t count) {
  return std::to_string(count) + (count == 1 ? " item" : " items");
}

}  // namespace

// --- Items ---------------------------------------------------------------------------------------------

void open_streams::open(const call_ptr& call, attempt_id attempt, node_id from, std::size_t credit) {
  if (!call->items) return others_.withdraw(attempt, from);
  auto moved = moving_.extract(call->items.get());
  auto now = moved.empty() ? stream() : std::move(moved.mapped().what);
  if (!moved.empty() && moved.mapped().is_rebalancing) call->only = {};
  if (!call->items->begin(attempt)) return others_.withdraw(attempt, from);
  now.from = from;
  now.call = call;
  now.window = streaming::stream_window(call->items->first_credit(count()));
  now.policy.on_open({.has_position = static_cast<bool>(call->items->resume),
                      .is_repeatable = call->traits.idempotency != rpc::idempotency::none,
                      .idle_timeout = call->traits.stream_idle_timeout});
  may_be_quiet_ |= now.policy.has_idle_timeout();
  const auto sends = call->items->sends;
  if (sends) begin_sending(now, *sends, attempt, credit);
  streams_.insert_or_assign(attempt.value, std::move(now));
}

void open_streams::begin_sending(stream& which, client_stream_writer& by, attempt_id attempt,
                                 std::size_t credit) {
  if (!which.sent) {
    which.sent = std::make_unique<streaming::replay_buffer>();
    if (which.call->traits.idempotency == rpc::idempotency::none) which.sent->forget();
  }
  if (which.sent->is_whole()) {
    const auto sender = sender_of(which, attempt);
    for (auto& frame : wire::readdressed(which.sent->take_for_replay(), attempt))
      which.sent->add(std::move(frame), sender);
    which.sent->flush(sender);
  }
  by.begin(attempt, credit);
}

result<void> open_streams::take(node_id from, wire::message_ptr what) {
  if (what->kind() == wire::frame_kind::credit) return credited(from, *what);
  const auto said = wire::read_item(*what);
  if (!said) return said.error();
  const auto found = streams_.find(said->of.value);
  if (found == streams_.end() || found->second.from != from) return {};
  auto& of = found->second;
  if (!of.window.is_open())
    return error{code::invalid_argument, "it sends more of a stream than its reader has room for"};
  if (const auto admitted = of.call->items->admit(what->bytes()); !admitted) {
    cancel(said->of, admitted.error());
    return {};
  }
  of.window.sent(wire::header_bytes + what->bytes());
  of.policy.on_item();
  const auto& reader = of.call->items;
  if (reader->resume) of.last = what->whole();
  reader->add(said->of, std::move(what));
  return {};
}

bool open_streams::admit_partial(attempt_id attempt, std::size_t bytes) {
  const auto admitted = streams_.at(attempt.value).call->admit_partial(bytes);
  if (!admitted) cancel(attempt, admitted.error());
  return static_cast<bool>(admitted);
}

void open_streams::cancel(attempt_id attempt, const error& reason) {
  const auto ended = std::move(streams_.extract(attempt.value).mapped());
  break_off(ended, reason.code, reason.message);
  others_.withdraw(attempt, ended.from);
}

result<void> open_streams::credited(node_id from, const wire::message& message) {
  const auto said = wire::read_credit(message);
  if (!said) return said.error();
  const auto found = streams_.find(said->of.value);
  if (found != streams_.end() && found->second.from == from)
    if (const auto& sends = found->second.call->items->sends) sends->credited(said->bytes);
  return {};
}

void open_streams::send(const client_stream_writer& by, attempt_id of, std::vector<std::byte> frame) {
  if (const auto found = streams_.find(of.value); found != streams_.end()) {
    if (unflushed_.empty() || unflushed_.back() != of) unflushed_.push_back(of);
    return found->second.sent->add(std::move(frame), sender_of(found->second, of));
  }
  // Its reader was lost, but not this: it is for the next one, which may be there already.
  const auto is_of = [&by](const stream& one) { return one.call->items->sends.get() == &by; };
  for (const auto& [reader, waiting] : moving_)
    if (is_of(waiting.what)) return waiting.what.sent->keep(frame);
  const auto is_its = [&is_of](const auto& each) { return is_of(each.second); };
  const auto now = std::find_if(streams_.begin(), streams_.end(), is_its);
  if (now == streams_.end()) return;
  const attempt_id reader{now->first};
  for (auto& each : wire::readdressed(frame, reader)) send(by, reader, std::move(each));
}

void open_streams::flush() {
  for (const auto of : unflushed_)
    if (const auto found = streams_.find(of.value); found != streams_.end())
      found->second.sent->flush(sender_of(found->second, of));
  unflushed_.clear();
}

void open_streams::hear(stream_word said) {
  if (said.by) return send(*said.by, said.of, std::move(said.frame));
  const auto found = streams_.find(said.of.value);
  if (found == streams_.end()) return;
  const auto from = found->second.from;
  if (said.credit > 0) {
    found->second.window.credited(said.credit);
    others_.credit({said.of, static_cast<std::uint32_t>(said.credit)}, from);
  } else {
    streams_.erase(found);
    others_.withdraw(said.of, from);
  }
}

bool open_streams::is_any_from(node_id node) const {
  return std::any_of(streams_.begin(), streams_.end(),
                     [node](const auto& each) { return each.second.from == node; });
}

bool open_streams::is_open(attempt_id attempt, node_id from) const {
  const auto found = streams_.find(attempt.value);
  return found != streams_.end() && found->second.from == from;
}

void open_streams::list_attempts(node_id from, std::vector<attempt_id>& attempts) const {
  for (const auto& [attempt, each] : streams_)
    if (each.from == from) attempts.push_back({attempt});
}

// --- Ends, and who goes on -----------------------------------------------------------------------------

bool open_streams::end(node_id from, const wire::reply& last, wire::message_ptr& whole, time_point now) {
  if (streams_.empty()) return false;
  const auto found = streams_.find(last.attempt.value);
  if (found == streams_.end() || found->second.from != from) return false;
  auto ended = std::move(found->second);
  streams_.erase(found);
  if (!last.failed) {
    if (!last.results.isNull()) ended.call->items->add(last.attempt, std::move(whole));
    ended.call->items->end();
  } else if (last.failed->how == wire::ending::abandoned) {
    lose(last.attempt, std::move(ended), last.failed->code, std::string(last.failed->text), now);
  } else {
    break_off(ended, last.failed->code, std::string(last.failed->text));
  }
  return true;
}

bool open_streams::try_again(const outgoing_call& failed, code why, time_point now) {
  const auto found = moving_.find(failed.items.get());
  if (found == moving_.end()) return false;
  const bool was_rebalancing = std::exchange(found->second.is_rebalancing, false);
  const auto wait = found->second.what.policy.on_resume_failed(why, was_rebalancing, now);
  if (!wait) return false;
  auto next = failed.again();
  if (was_rebalancing) next->only = {};
  others_.call(std::move(next), *wait);
  return true;
}

std::string_view open_streams::resume_reason(const outgoing_call& call) const {
  if (!call.items || moving_.empty()) return {};
  const auto found = moving_.find(call.items.get());
  return found != moving_.end() ? std::string_view(found->second.story) : std::string_view();
}

template <class Which>
std::unordered_map<std::uint64_t, open_streams::stream> open_streams::extract(node_id from, Which which) {
  std::unordered_map<std::uint64_t, stream> found;
  for (auto each = streams_.begin(); each != streams_.end();) {
    const auto next = std::next(each);
    if (each->second.from == from && which(each->second)) found.insert(streams_.extract(each));
    each = next;
  }
  return found;
}

void open_streams::lose(node_id from, const std::string& why, time_point now) {
  for (auto& [attempt, each] : extract(from, [](const stream&) { return true; }))
    lose({attempt}, std::move(each), code::unavailable, "its link was lost: " + why, now);
}

void open_streams::lose(attempt_id attempt, node_id from, const std::string& why, time_point now) {
  if (!is_open(attempt, from)) return;
  lose(attempt, std::move(streams_.extract(attempt.value).mapped()), code::unavailable,
       "its link was lost: " + why, now);
}

void open_streams::migrate(attempt_id attempt, duration window, time_point now) {
  if (streams_.contains(attempt.value)) rebalancer_.on_connection_replaced(attempt, window, now);
}

void open_streams::spread(std::string_view service, identity to, std::uint32_t replicas, time_point now) {
  for (const auto& [attempt, each] : streams_) {
    const auto& call = *each.call;
    const bool is_free = call.items->resume && !each.sent && !call.only && !call.affinity;
    if (!is_free || call.service != service || each.from == to.node) continue;
    rebalancer_.on_replica_added({attempt}, to, replicas, now);
  }
}

time_point open_streams::next_check() const {
  constexpr duration interval = 50ms;
  return may_be_quiet_ || rebalancer_.has_moves() ? last_check_ + interval : never;
}

void open_streams::check(time_point now) {
  last_check_ = now;
  if (may_be_quiet_) lose_quiet(now);
  if (rebalancer_.has_moves()) move_planned(now);
}

void open_streams::move_planned(time_point now) {
  for (const auto& [attempt, to, due] : rebalancer_.take_due(now)) {
    const auto found = streams_.find(attempt.value);
    if (found == streams_.end() || !found->second.can_resume()) continue;
    if (to && !others_.is_served_by(*to, found->second.call->service)) continue;
    auto which = std::move(streams_.extract(found).mapped());
    others_.withdraw(attempt, which.from);
    move(attempt, std::move(which), to ? "a replica was added" : "its link was replaced", duration{0},
         to ? to->node : node_id{});
  }
}

void open_streams::lose_quiet(time_point now) {
  std::vector<attempt_id> quiet;
  may_be_quiet_ = false;
  for (auto& [attempt, each] : streams_) {
    may_be_quiet_ |= each.policy.has_idle_timeout();
    if (each.policy.check_idle(each.window.is_open(), now)) quiet.push_back({attempt});
  }
  for (const auto attempt : quiet) {
    auto which = std::move(streams_.extract(attempt.value).mapped());
    others_.withdraw(attempt, which.from);
    const auto why = "no item came for " + format_duration(which.call->traits.stream_idle_timeout);
    lose(attempt, std::move(which), code::deadline_exceeded, why, now);
  }
}

void open_streams::avoid(node_id node) {
  const auto may_go = [&](const stream& each) {
    return each.can_resume() && others_.is_served_beside(node, each.call->service);
  };
  for (auto& [attempt, each] : extract(node, may_go)) {
    others_.withdraw({attempt}, node);
    move({attempt}, std::move(each), "it leaves, or says nothing", duration{0});
  }
}

void open_streams::end_all(const std::string& why) {
  for (const auto& [attempt, each] : std::exchange(streams_, {})) break_off(each, code::unavailable, why);
  for (const auto& [reader, each] : std::exchange(moving_, {})) break_off(each.what, code::unavailable, why);
}

streaming::upload_state open_streams::stream::upload() const {
  if (!sent || !sent->is_any()) return streaming::upload_state::empty;
  return sent->is_whole() ? streaming::upload_state::buffered : streaming::upload_state::discarded;
}

void open_streams::lose(attempt_id from, stream which, code code, const std::string& why, time_point now) {
  const auto [delay, explanation] = which.policy.on_lost(which.upload(), now);
  if (delay) return move(from, std::move(which), why, *delay);
  break_off(which, code, explanation.empty() ? why : why + "; " + std::string(explanation));
}

void open_streams::move(attempt_id from, stream which, const std::string& why, duration wait, node_id to) {
  auto story = others_.name_of(from, which.from) + ", behind " + items_of(which.policy.items()) + ": " + why;
  const auto next = which.call->again();
  if (!which.last.words.empty()) {
    const auto asked = wire::catching_kj("an item that cannot be read", [&] {
      const wire::message item(which.last, {});
      next->items->resume(next->params(), wire::read_item(item).value().content);
    });
    if (!asked) return break_off(which, asked.error().code, asked.error().message);
  }
  which.last = {};  // the call says it now
  if (to) next->only = to;
  if (next->items->sends) next->items->sends->pause();
  moving_.insert_or_assign(next->items.get(),
                           moving_stream{std::move(which), std::move(story), static_cast<bool>(to)});
  others_.call(next, wait);
}

void open_streams::break_off(const stream& which, code code, const std::string& why) {
  auto problem = std::make_unique<call_error>(which.call->failure(code, why));
  const auto items = which.policy.items();
  if (!which.sent || items > 0) problem->message += " (after " + items_of(items) + ")";
  which.call->items->end(std::move(problem));
}

}  // namespace troupe::router
