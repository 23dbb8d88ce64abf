#include "virtual_actors/activation.hpp"

#include <algorithm>
#include <utility>

#include "base/escape.hpp"

namespace troupe::virtual_actors {

activation::activation(const runtime_context& in, totals& counted, actor_key key, sharding::shard of,
                       sharding::term during)
    : in_(in), counted_(counted), key_(std::move(key)), shard_(of), term_(during) {}

activation::~activation() {
  // Tasks refer to the object, and that to all the rest.
  if (cold_) cold_->spawned.clear();
  object_.reset();
}

std::string activation::name() const { return in_.service + " '" + printable(key_.text) + "'"; }

void activation::end(std::string why) {
  if (!ending_) ending_ = std::make_unique<std::string>(std::move(why));
}

activation::extras& activation::cold_fields() {
  if (!cold_) cold_ = std::make_unique<extras>();
  return *cold_;
}

void activation::require_turn(const char* what) const {
  if (notes.is_busy) return;
  throw application_error(code::failed_precondition,
                          name() + " can " + what + " only in a handler or a hook");
}

// --- Its state -----------------------------------------------------------------------------------------

task<result<void>> activation::load() {
  storage::row wanted{in_.service, key_.text};
  const auto found = co_await in_.load(wanted);
  if (!found) co_return found.error();
  if (found->version == 0) co_return result<void>();
  auto read = actor_record::read(found->bytes);
  if (!read) co_return read.error();
  if (in_.options.consistency != consistency::none && read->get().getTerm() > term_)
    co_return error{code::unavailable, "a later owner has saved it"};
  record_ = std::move(*read);
  version_ = found->version;
  if (found->due != 0) cold_fields().reminders = record_.reminders();
  co_return record_.check_type(*in_.actors.state);
}

task<> activation::activate() {
  object_ = in_.actors.make(key_, *this);
  object_->home_ = this;
  ++counted_.activations;
  co_await object_->on_activate();
  is_active_ = true;
}

task<> activation::save(const std::function<void(capnp::AnyPointer::Builder)>& change) {
  require_turn("save");
  capnp::MallocMessageBuilder draft(static_cast<capnp::uint>(state_bytes() / sizeof(capnp::word) + 64));
  auto root = draft.initRoot<stored::Actor>();
  root.getState().set(state());
  change(root.getState());
  root.setTerm(term_);
  root.setSavedAt(in_.wall());
  root.setSchemaId(in_.actors.state->getProto().getId());
  if (cold_) write(root, cold_->reminders);
  auto next = actor_record::of(draft);
  if (!next) throw application_error(next.error().code, name() + ": " + next.error().message);
  if (cold_) cold_->reminders_changed = false;
  return commit(std::move(*next), version_);
}

task<> activation::commit(actor_record next, std::uint64_t based_on) {
  if (ending_) throw application_error(code::unavailable, *ending_);
  if (based_on != version_ || std::exchange(is_saving_, true))
    throw application_error(code::failed_precondition, name() + " saves twice at once: await each save");
  storage::row wanted{
      in_.service, key_.text, version_ + 1, shard_, first_due(next.get()), std::string(next.bytes())};
  const auto outcome = co_await in_.save(wanted);
  is_saving_ = false;
  if (!outcome || *outcome == storage::save_result::conflict) {
    ++(outcome ? counted_.save_conflicts : counted_.failed_saves);
    if (!outcome) in_.complain(outcome.error().message);
    end(outcome ? "another owner has saved it meanwhile" : outcome.error().message);
    throw application_error(code::unavailable, *ending_);
  }
  ++counted_.saves;
  ++version_;
  superseded_.push_back(std::exchange(record_, std::move(next)));
}

void activation::end_turn() {
  if (is_saving_) end("a save was not awaited to its end");
  superseded_.clear();
  if (!has_unsaved_reminders()) return;
  auto unsaved = std::exchange(cold_->reminders, record_.reminders());
  for (auto& [called, each] : cold_->reminders.by_name) each.not_before = unsaved.by_name[called].not_before;
  cold_->reminders_changed = false;
}

// --- Its alarms ----------------------------------------------------------------------------------------

void activation::set_timer(std::string_view name, std::optional<schedule> when) {
  require_turn("set a timer");
  cold_fields().timers.set(name, when, timer_clock());
}

void activation::set_reminder(std::string_view name, std::optional<schedule> when) {
  require_turn("set a reminder");
  if (!in_.actors.state)
    throw application_error(code::failed_precondition,
                            "reminders are kept with the state, and " + in_.service + " has no State");
  // It may be this very reminder that activates it, and would be put off each time.
  if (!is_active_ && when && cold_fields().reminders.by_name.contains(name)) return;
  if (cold_fields().reminders.set(name, when, in_.wall())) cold_->reminders_changed = true;
}

time_point activation::next_alarm() const {
  if (!cold_) return never;
  const auto now = in_.now();
  const auto next_of = [now](const timer_set& all, std::uint64_t clock) {
    const auto* const first = all.first();
    if (first == nullptr) return never;
    const auto left = std::max(first->second.next_try(), clock) - clock;
    return now + std::chrono::microseconds(std::min(left, to_micros(24h)));  // then it is asked again
  };
  if (!cold_->spawned.empty()) return now;
  return std::min(next_of(cold_->timers, timer_clock()), next_of(cold_->reminders, in_.wall()));
}

task<> activation::fire() {
  if (!cold_) co_return;
  if (!cold_->spawned.empty()) {
    auto next = std::move(cold_->spawned.front());
    cold_->spawned.pop_front();
    co_return co_await std::move(next);
  }
  // The later one first, so that a timer that is always due keeps no reminder from firing.
  const auto lateness = [](const timer_set& all, std::uint64_t clock) -> std::optional<std::uint64_t> {
    const auto* const first = all.first();
    if (first == nullptr || first->second.next_try() > clock) return std::nullopt;
    return clock - first->second.next_try();
  };
  const auto now = timer_clock(), wall = in_.wall();
  const auto of_timer = lateness(cold_->timers, now);
  if (lateness(cold_->reminders, wall) > of_timer) co_return co_await fire_reminder(wall);
  if (!of_timer) co_return;
  const auto due = *cold_->timers.first();
  cold_->timers.pass(due, now);
  if (due.second.fires(now)) co_await object_->on_timer(due.first);
}

task<> activation::fire_reminder(std::uint64_t wall) {
  const auto due = *cold_->reminders.first();
  try {
    if (due.second.fires(wall)) {
      ++counted_.reminders;
      co_await object_->on_reminder(due.first);
    }
  } catch (...) {
    const auto pause = std::clamp((wall - due.second.due) / 2, to_micros(1s), to_micros(1min));
    cold_->reminders.by_name[due.first].not_before = in_.wall() + pause;
    cold_->reminders_changed = true;  // back to those that are saved, at the turn's end
    throw;
  }
  if (cold_->reminders.pass(due, wall)) cold_->reminders_changed = true;
}

}  // namespace troupe::virtual_actors
