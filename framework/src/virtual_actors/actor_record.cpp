#include "virtual_actors/actor_record.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/format_bytes.hpp"
#include "virtual_actors/stored_row.hpp"
#include "wire/text.hpp"

namespace troupe::virtual_actors {

namespace {

using stored_outcome = stored::Actor::LoggedCall::Outcome;

retry_state read_retry(stored::Actor::Retry::Reader source) {
  return {source.getAttempts(), source.getIsDead(), source.getNotBefore(),
          wire::text_of(source.getLastError())};
}

void write_retry(stored::Actor::Retry::Builder target, const retry_state& retry) {
  target.setAttempts(retry.attempts);
  target.setIsDead(retry.is_dead);
  target.setNotBefore(retry.not_before);
  if (!retry.last_error.empty())
    wire::fill(target.initLastError(wire::size_of(retry.last_error)), retry.last_error);
}

timer_set read_reminders(capnp::List<stored::Actor::Reminder>::Reader list) {
  timer_set reminders;
  for (const auto source : list) {
    KJ_REQUIRE(source.hasName(), "a reminder has no name");
    reminders.by_name[wire::text_of(source.getName())] = {
        source.getDue(), source.getPeriod(), static_cast<missed_policy>(source.getMissedPolicy()),
        std::string(wire::bytes_of(source.getPayload())), read_retry(source.getRetry())};
  }
  return reminders;
}

void write_reminders(stored::Actor::Builder root, const timer_set& reminders) {
  auto list = root.initReminders(static_cast<capnp::uint>(reminders.by_name.size()));
  capnp::uint index = 0;
  for (const auto& [name, source] : reminders.by_name) {
    auto target = list[index++];
    wire::fill(target.initName(wire::size_of(name)), name);
    target.setDue(source.due);
    target.setPeriod(source.period);
    target.setMissedPolicy(static_cast<std::uint8_t>(source.missed));
    if (!source.payload.empty()) target.setPayload(wire::data_of(source.payload));
    if (source.retry != retry_state()) write_retry(target.initRetry(), source.retry);
  }
}

call_log read_calls(capnp::List<stored::Actor::LoggedCall>::Reader list) {
  call_log calls;
  for (const auto source : list) {
    KJ_REQUIRE(source.hasCaller(), "a logged call has no caller");
    const auto outcome = source.getOutcome() == stored_outcome::COMPLETED   ? call_outcome::completed
                         : source.getOutcome() == stored_outcome::NO_EFFECT ? call_outcome::no_effect
                                                                            : call_outcome::partial;
    calls.entries.push_back(std::make_shared<const logged_call>(
        logged_call{{std::string(wire::bytes_of(source.getCaller())), source.getSequence(),
                     source.getOldestOpen(), source.getLostAttempts(), source.getKeepUntil(),
                     std::string(wire::bytes_of(source.getIdempotencyKey())), source.getFingerprint(),
                     source.getClient()},
                    outcome,
                    flat_struct::copy_of(source.getResults())}));
  }
  return calls;
}

void write_calls(stored::Actor::Builder root, const call_log& calls) {
  auto list = root.initCalls(static_cast<capnp::uint>(calls.entries.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) {
    const auto& [identity, outcome, results] = *calls.entries[i];
    auto target = list[i];
    target.setCaller(wire::data_of(identity.caller));
    target.setSequence(identity.sequence);
    target.setOldestOpen(identity.oldest_open);
    target.setLostAttempts(identity.lost_attempts);
    target.setKeepUntil(identity.keep_until);
    if (!identity.idempotency_key.empty()) target.setIdempotencyKey(wire::data_of(identity.idempotency_key));
    target.setFingerprint(identity.fingerprint);
    target.setClient(identity.client);
    if (outcome == call_outcome::partial) target.setOutcome(stored_outcome::PARTIAL);
    if (outcome != call_outcome::completed) continue;
    target.setOutcome(stored_outcome::COMPLETED);
    target.getResults().set(results.get());
  }
}

std::vector<durable_message> read_messages(capnp::List<stored::Actor::Message>::Reader list) {
  std::vector<durable_message> messages;
  for (const auto source : list) {
    KJ_REQUIRE(source.getCall().getService().size() > 0 && source.getCall().getMethod().size() > 0,
               "a message has no receiver");
    messages.push_back({source.getId(), flat_struct(source.getCall()), source.getDue(), source.getSequence(),
                        source.getExpiresAt(), read_retry(source.getRetry())});
  }
  return messages;
}

void write_messages(stored::Actor::Builder root, const std::vector<durable_message>& messages) {
  auto list = root.initOutbox(static_cast<capnp::uint>(messages.size()));
  for (capnp::uint i = 0; i < list.size(); ++i) {
    const auto& source = messages[i];
    auto target = list[i];
    target.setId(source.id);
    target.setCall(source.target());
    target.setDue(source.due);
    target.setSequence(source.sequence);
    target.setExpiresAt(source.expires_at);
    if (source.retry != retry_state()) write_retry(target.initRetry(), source.retry);
  }
}

enum class counted_results : bool { stored, all };

/// Estimates the size of `record`. It leaves out the text of errors, so that recording a failed attempt
/// cannot push a record over the size limit.
std::size_t estimate_bytes(const actor_record& record, counted_results counted) {
  constexpr std::size_t entry_overhead = 96;
  auto bytes = record.state.bytes().size();
  for (const auto& [name, timer] : record.reminders.by_name)
    bytes += entry_overhead + name.size() + timer.payload.size();
  for (const auto& message : record.outbox.messages) bytes += entry_overhead + message.call.bytes().size();
  for (const auto& entry : record.calls.entries) {
    bytes += entry_overhead + entry->identity.caller.size() + entry->identity.idempotency_key.size();
    if (counted == counted_results::all || entry->outcome == call_outcome::completed)
      bytes += entry->results.bytes().size();
  }
  return bytes;
}

}  // namespace

result<actor_record> actor_record::parse(std::string_view bytes) {
  actor_record record;
  const auto status = read_stored_row<stored::Actor>(bytes, [&](stored::Actor::Reader root) {
    record.state = flat_struct::copy_of(root.getState());
    record.schema_id = root.getSchemaId();
    record.term = root.getTerm();
    record.saved_at = root.getSavedAt();
    record.expires_at = root.getExpiresAt();
    record.reminders = read_reminders(root.getReminders());
    record.calls = read_calls(root.getCalls());
    record.outbox.messages = read_messages(root.getOutbox());
    record.outbox.last_number = root.getLastMessageNumber();
  });
  if (!status) return status.error();
  return record;
}

result<std::string> actor_record::serialize() const {
  const auto size = estimate_bytes(*this, counted_results::stored);
  if (size > max_record_bytes)
    return error{code::resource_exhausted,
                 "cannot commit " + format_bytes(size) +
                     " of state, reminders, messages and recent results; the limit is " +
                     format_bytes(max_record_bytes) + ", so split it across several actors"};
  std::string bytes;
  const auto status =
      wire::catch_kj_errors("cannot commit the actor's state, because it would fail to load later", [&] {
        capnp::MallocMessageBuilder builder(static_cast<capnp::uint>(size / sizeof(capnp::word) + 32));
        auto root = builder.initRoot<stored::Actor>();
        root.getState().set(state.get());
        root.setSchemaId(schema_id);
        root.setTerm(term);
        root.setSavedAt(saved_at);
        root.setExpiresAt(expires_at);
        root.setLastMessageNumber(outbox.last_number);
        write_reminders(root, reminders);
        write_calls(root, calls);
        write_messages(root, outbox.messages);
        capnp::SegmentArrayMessageReader checked(builder.getSegmentsForOutput(), write_limits);
        bytes = flat_struct(checked.getRoot<capnp::AnyStruct>()).bytes();
      });
  if (!status) return error{code::resource_exhausted, status.error().message};
  return bytes;
}

result<void> actor_record::check_type(capnp::StructSchema expected) const {
  if (!state || schema_id == expected.getProto().getId()) return {};
  const std::string name = expected.getShortDisplayName().cStr();
  return error{code::failed_precondition,
               "the stored state has a different struct type than " + name +
                   "; if the struct was only renamed, give it its old ID: struct " + name + " @0x" +
                   to_hex(schema_id)};
}

void actor_record::delete_actor() {
  state = {};
  reminders = {};
  expires_at = 0;
  std::erase_if(outbox.messages, [](const auto& message) { return message.retry.is_dead; });
}

std::size_t actor_record::memory_bytes() const { return estimate_bytes(*this, counted_results::all); }

std::uint64_t actor_record::next_due(message_outbox::attempts_in_flight treatment) const {
  // An empty row outlives its last save by the clock skew, because the version and the message numbers of a
  // new row start at the current time and must be higher.
  if (is_empty())
    return saved_at == 0 ? 0 : std::max(calls.keep_until(), saved_at + to_micros(max_clock_skew));
  auto due = outbox.next_due(treatment);
  const auto include = [&](std::uint64_t time) { due = std::min(due.value_or(time), time); };
  if (const auto* const earliest = reminders.earliest()) include(earliest->second.next_attempt());
  if (expires_at != 0) include(expires_at);
  return due ? std::max<std::uint64_t>(*due, 1) : 0;
}

}  // namespace troupe::virtual_actors
