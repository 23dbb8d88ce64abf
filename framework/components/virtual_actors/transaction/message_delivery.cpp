#include "virtual_actors/transaction/message_delivery.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include <troupe/ids.hpp>
#include <troupe/timer.hpp>

#include "base/escape.hpp"

namespace troupe::virtual_actors {

namespace {

constexpr std::uint32_t messages_per_page = 128;
constexpr duration overload_backoff = 100ms, min_timeout = 1s;
/// A message that this node rejects so often is postponed, in case other messages would be accepted.
constexpr int max_refusals = 50;

std::string hold_name(std::uint64_t sender) { return entry_name(entry_kind::hold, encode_number(sender)); }

/// A delayed message that has failed holds back no other. This entry only makes it count as stuck.
std::string marker_name(const durable_message& message) { return message.name_as(entry_kind::hold); }

/// Returns true if a handler's error rejects the message itself, so that another attempt would fail too. A
/// denial does not, because it depends on rules and credentials that the next deployment can repair.
bool is_permanent(code status) {
  return status == code::invalid_argument || status == code::not_found || status == code::already_exists ||
         status == code::failed_precondition || status == code::aborted || status == code::out_of_range;
}

/// Returns true if a call whose handler has not started failed only because this node is busy or not ready.
bool is_transient(const call_error& failure) {
  return failure.code == code::unavailable || failure.code == code::deadline_exceeded ||
         failure.code == code::cancelled ||
         (failure.code == code::resource_exhausted && !failure.attempts.empty());
}

}  // namespace

void remove_message(actor_storage& stored, const located_message& found) {
  auto& changes = stored.stage();
  (found.is_in_inbox ? changes.inbox : changes.own).erase(name_range::only(found.name));
  if (found.message.retry.failures > 0) changes.own.erase(name_range::only(marker_name(found.message)));
  if (found.message.holds_sender)
    changes.own.put(hold_name(found.message.sender),
                    {stored.runtime().store_time(), encode_number(found.message.number)});
}

void report_dead_letter(actor_storage& stored, const std::string& subject, const retry_state& retry) {
  stored.stage().on_durable.emplace_back([&stored, subject, retry] {
    ++stored.counters().dead_letters;
    const auto attempt = retry.attempts > 0 ? " after attempt " + std::to_string(retry.attempts) : "";
    stored.runtime().log_incident(subject + " of " + stored.name() + " is a dead letter" + attempt + ": " +
                                  escape_control_characters(retry.last_error));
  });
}

void message_delivery::on_sealed(const staged_changes& changes) {
  if (delivery_) {
    const auto& place = delivery_->is_in_inbox ? changes.inbox : changes.own;
    delivery_->is_removed |= place.touches(delivery_->name) && place.find(delivery_->name) == nullptr;
  }
  if (changes.inbox.empty()) return;
  has_changed_ = true;
  std::erase_if(page_, [&](const storage::entry& waiting) { return changes.inbox.touches(waiting.name); });
}

bool message_delivery::has_work() const {
  if (delivery_) return delivery_->has_ended || delivery_->is_removed;
  return !page_.empty() || (may_have_messages_ && (!last_change_ || !last_change_->is_pending()));
}

task<> message_delivery::advance() {
  if (delivery_) co_await settle();
  if (page_.empty() && may_have_messages_) {
    // Waiting for the commit also limits the messages that a crash can interrupt to one page.
    if (std::exchange(has_changed_, false)) last_change_ = stored_.gate();
    if (last_change_ && last_change_->is_pending()) co_return;
    last_change_ = nullptr;
    may_have_messages_ = false;
    read_at_ = stored_.runtime().store_time();
    storage::entry_query query{.order = storage::entry_order::by_due, .limit = messages_per_page};
    auto page = co_await stored_.read_inbox(std::move(query));
    may_have_messages_ |= page.is_full;
    page_bytes_ = size_of(page);
    std::ranges::move(page.entries, std::back_inserter(page_));
    pages_read_ += !page_.empty();
  }
  if (!page_.empty()) co_await start_next();
}

// --- Starting a delivery -------------------------------------------------------------------------------

std::optional<located_message> message_delivery::parse(storage::entry entry, bool is_in_inbox) {
  auto message = durable_message::parse(entry.bytes);
  if (message) return located_message{std::move(*message), std::move(entry.name), is_in_inbox};
  remove_message(stored_, {{}, entry.name, is_in_inbox});
  stored_.stage().own.put(entry_name(entry_kind::dead_letter, entry.name.substr(1)),
                          {dead_letter_due, entry.bytes});
  stored_.stage().head.may_have_entries = true;
  report_dead_letter(stored_, "a message", {.last_error = message.error().message});
  return std::nullopt;
}

task<> message_delivery::start_next() {
  auto found = parse(std::move(page_.front()), true);
  page_.pop_front();
  if (!found) co_return;
  const bool may_run = co_await passes_hold(*found);
  if (!may_run) co_return;
  // No earlier activation can have started a message beyond the first page.
  const auto due_since = pages_read_ == 1 ? found->message.number : read_at_;
  co_await start(std::move(*found), due_since);
}

task<bool> message_delivery::passes_hold(const located_message& found) {
  if (stored_.head().held_senders == 0) co_return true;
  const auto hold = co_await stored_.get(hold_name(found.message.sender));
  if (!hold || found.message.number <= decode_number(*hold)) co_return true;
  remove_message(stored_, found);
  stored_.stage().own.put(found.message.name_as(entry_kind::waiting_message),
                          {waiting_due, found.message.serialize()});
  co_return false;
}

task<> message_delivery::run_due(storage::entry due) {
  if (kind_of_entry(due.name) == entry_kind::hold) co_return co_await release_hold(due);
  const auto due_since = due.due;
  auto found = parse(std::move(due), false);
  if (found) co_await start(std::move(*found), due_since);
}

void message_delivery::update_in_place(const located_message& found) {
  const auto& message = found.message;
  if (found.is_in_inbox)
    stored_.stage().inbox.put(found.name, {message.number, message.serialize()});
  else
    stored_.stage().own.put(found.name, {message.retry.not_before, message.serialize()});
}

task<> message_delivery::start(located_message found, std::uint64_t due_since) {
  const auto& runtime = stored_.runtime();
  const bool may_run =
      co_await begin_retry(stored_, found.message.retry, found.message.describe(), due_since);
  if (!may_run) co_return co_await set_aside(std::move(found));
  const auto seen_at = found.is_in_inbox ? read_at_ : runtime.store_time();
  const auto deadline = seen_at + found.message.target().getTimeout() + to_micros(max_lateness);
  const auto token = mix(found.message.id() ^ mix(runtime.wall_micros())) | 1;
  delivery_ = std::make_unique<delivery>(delivery{std::move(found), token, deadline});
  (delivery_->call = run_call(*delivery_)).start();
}

task<> message_delivery::run_call(delivery& current) {
  const auto& runtime = stored_.runtime();
  // Unlike the inbox, the actor's own entries can show a change that is not durable yet.
  if (!current.is_in_inbox) co_await wait_for_gate(stored_.gate());
  for (int round = 1; !stored_.failure() && !current.is_removed; ++round) {
    router::call_ptr outgoing;
    const auto decoded = wire::catch_kj_errors("the stored message is corrupt",
                                               [&] { outgoing = current.message.to_call(current.token); });
    if (!decoded) {
      current.failure = decoded.error();
      break;
    }
    outgoing->spec.pinned_node = runtime.self;
    outgoing->key_text = stored_.key().text;
    outgoing->spec.traits.timeout = std::max(outgoing->spec.traits.timeout, min_timeout);
    call<capnp::AnyPointer> attempt({std::move(outgoing), runtime.channel});
    const auto reply = co_await std::move(attempt).result();
    if (reply) break;
    current.is_refused = !current.has_started && is_transient(reply.error());
    // Until the handler has its parameters, an error of any code may be a mistake of this release.
    current.is_rejected =
        current.has_started && reply.error().may_have_executed && is_permanent(reply.error().code);
    if (!current.is_refused || round == max_refusals) {
      current.failure = error{reply.error().code, reply.error().message};
      break;
    }
    co_await sleep(overload_backoff);
  }
  current.has_ended = true;
  on_ready_();
}

// --- The handler's turn --------------------------------------------------------------------------------

std::uint64_t message_delivery::accept(std::uint64_t token) {
  if (!delivery_ || delivery_->token != token || delivery_->is_removed ||
      delivery_->message.retry.has_committed)
    return 0;
  delivery_->has_started = true;
  return delivery_->deadline;
}

void message_delivery::record_early_commit() {
  delivery_->message.retry.has_committed = true;
  update_in_place(*delivery_);
}

void message_delivery::record_success() {
  remove_message(stored_, *delivery_);
  clear_suspicion();
  stored_.stage().on_durable.emplace_back(
      [&counters = stored_.counters()] { ++counters.messages_delivered; });
}

// --- After a delivery ----------------------------------------------------------------------------------

void message_delivery::clear_suspicion() {
  if (!stored_.head().suspects.empty()) clear_suspect(stored_, describe_delivery());
}

task<> message_delivery::record_failure(const error& failure) {
  const auto& runtime = stored_.runtime();
  auto& retry = delivery_->message.retry;
  const auto reason = to_string(failure.code) + ": " + failure.message;
  if (delivery_->is_refused && !delivery_->has_started)
    retry.postpone(reason, runtime.store_time());
  else if (delivery_->is_rejected)
    retry.give_up(reason);
  else
    retry.fail_attempt(reason, runtime.store_time(), runtime.options);
  clear_suspicion();
  co_await set_aside(*delivery_);
  stored_.seal();
  delivery_->is_removed = true;
}

task<> message_delivery::settle() {
  stored_.require_usable();
  if (!delivery_->is_removed && delivery_->failure) co_await record_failure(*delivery_->failure);
  if (!delivery_->is_removed) record_success();  // an interceptor has responded in place of the handler
  clear_suspicion();                             // an operator may have removed the message
  stored_.seal();
  delivery_.reset();
}

task<> message_delivery::set_aside(located_message found) {
  auto& message = found.message;
  if (!message.retry.is_dead)
    stored_.runtime().log_error(message.describe() + " of " + stored_.name() +
                                " is retried later: " + escape_control_characters(message.retry.last_error));
  if (!message.retry.is_dead && !found.is_in_inbox) {
    if (!message.holds_sender && message.retry.failures == 1)
      stored_.stage().own.put(marker_name(message),
                              {held_due + stored_.runtime().store_time(), encode_number(0)});
    co_return update_in_place(found);
  }
  remove_message(stored_, found);
  message.holds_sender = !message.retry.is_dead;
  if (message.retry.is_dead) {
    stored_.stage().own.put(message.name_as(entry_kind::dead_letter), {dead_letter_due, message.serialize()});
    stored_.stage().head.may_have_entries = true;
    co_return report_dead_letter(stored_, message.describe(), message.retry);
  }
  const auto name = hold_name(message.sender);
  const auto hold = co_await stored_.get(name);
  auto& changes = stored_.stage();
  changes.head.held_senders += !hold;
  changes.own.put(name, {held_due + message.number, encode_number(message.number)});
  changes.own.put(found.name, {message.retry.not_before, message.serialize()});
}

task<> message_delivery::release_hold(const storage::entry& hold) {
  auto names = name_range::starting_with(entry_name(entry_kind::waiting_message, hold.name.substr(1)));
  auto query = names.query(messages_per_page);
  auto page = co_await stored_.read(std::move(query), 1);
  auto& changes = stored_.stage();
  auto released_number = decode_number(hold.bytes);
  if (page.is_full) names.end = page.entries.back().name + '\0';
  for (auto& waiting : page.entries) {
    const auto found = parse(std::move(waiting), false);
    if (!found) continue;
    released_number = found->message.number;
    update_in_place({found->message, found->message.name_as(entry_kind::message), true});
  }
  changes.own.erase(names);
  if (page.is_full) {
    changes.own.put(hold.name, {stored_.runtime().store_time(), encode_number(released_number)});
  } else {
    changes.own.erase(name_range::only(hold.name));
    changes.head.held_senders -= changes.head.held_senders > 0;
  }
  page_.clear();  // its messages must not overtake the released ones
  may_have_messages_ = true;
}

}  // namespace troupe::virtual_actors
