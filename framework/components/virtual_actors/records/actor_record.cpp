#include "virtual_actors/records/actor_record.hpp"

#include <algorithm>
#include <utility>

#include <capnp/dynamic.h>

#include "virtual_actors/records/stored_row.hpp"
#include "wire/text.hpp"

namespace troupe::virtual_actors {

namespace {

log_index read_log(stored::Actor::Log::Reader source) {
  KJ_REQUIRE(source.getFirst() <= source.getEnd(), "the index of a log is invalid");
  log_index log{source.getCollection(), source.getFirst(), source.getEnd()};
  for (const auto segment : checked_list(source.getSegments())) {
    KJ_REQUIRE(segment.getEnd() > log.first, "a segment of a log is empty");
    log.segments.push_back({segment.getEnd(), segment.getBytes(), segment.getExpiresAt()});
  }
  return log;
}

void write_log(stored::Actor::Log::Builder target, const log_index& log) {
  target.setCollection(log.id);
  target.setFirst(log.first);
  target.setEnd(log.end);
  auto segments = target.initSegments(count_of(log.segments));
  for (capnp::uint i = 0; i < segments.size(); ++i) {
    segments[i].setEnd(log.segments[i].end);
    segments[i].setBytes(log.segments[i].bytes);
    segments[i].setExpiresAt(log.segments[i].expires_at);
  }
}

suspect read_suspect(stored::Actor::Suspect::Reader source) {
  return {wire::text_of(source.getWork()),
          source.getPhase(),
          source.getDeaths(),
          source.getStrikes(),
          source.getLimit(),
          source.getUpdatedAt()};
}

void write_suspect(stored::Actor::Suspect::Builder target, const suspect& known) {
  wire::fill(target.initWork(wire::size_of(known.work)), known.work);
  target.setPhase(known.phase);
  target.setDeaths(known.deaths);
  target.setStrikes(known.strikes);
  target.setLimit(known.limit);
  target.setUpdatedAt(known.updated_at);
}

void write_sweep(stored::Actor::Sweep::Builder target, const collection_sweep& sweep) {
  target.setCollection(sweep.id);
  target.setGeneration(sweep.generation);
  target.setHasGarbage(sweep.has_garbage);
}

bool has_unknown_fields(capnp::AnyStruct::Reader root) {
  return root.getDataSection().size() / sizeof(capnp::word) + root.getPointerSection().size() >
         capnp::sizeInWords<stored::Actor>();
}

/// Returns a root that has only those fields of `newer_form` that this release does not know.
stored::Actor::Builder init_root(capnp::MessageBuilder& message, const flat_struct& newer_form) {
  if (!newer_form) return message.initRoot<stored::Actor>();
  message.setRoot(newer_form.get());
  auto root = message.getRoot<stored::Actor>();
  auto fields = capnp::toDynamic(root);
  for (const auto field : fields.getSchema().getFields()) fields.clear(field);
  return root;
}

}  // namespace

result<actor_record> actor_record::parse(std::string_view bytes) {
  return read_stored_row<stored::Actor>(bytes, [](stored::Actor::Reader root) {
    actor_record record;
    if (has_unknown_fields(root)) record.newer_form = flat_struct(root);
    record.state = flat_struct::copy_of(root.getState());
    record.state_version = root.getStateVersion();
    record.term = root.getTerm();
    record.saved_at = root.getSavedAt();
    record.expires_at = root.getExpiresAt();
    record.cleanup_at = root.getCleanupAt();
    record.call_entries_until = root.getCallEntriesUntil();
    record.last_message_number = root.getLastMessageNumber();
    record.held_senders = root.getHeldSenders();
    record.may_have_entries = root.getMayHaveEntries();
    record.is_purging = root.getIsPurging();
    for (const auto call : checked_list(root.getCalls()))
      record.calls.push_back(std::make_shared<const logged_call>(logged_call::read(call)));
    for (const auto log : checked_list(root.getLogs())) record.logs.push_back(read_log(log));
    for (const auto known : checked_list(root.getSuspects())) record.suspects.push_back(read_suspect(known));
    for (const auto sweep : checked_list(root.getSweeps()))
      record.sweeps.push_back({sweep.getCollection(), sweep.getGeneration(), sweep.getHasGarbage()});
    return record;
  });
}

std::string actor_record::serialize() const {
  capnp::MallocMessageBuilder message(static_cast<capnp::uint>(memory_bytes() / sizeof(capnp::word) + 32));
  auto root = init_root(message, newer_form);
  root.getState().set(state.get());
  root.setStateVersion(state_version);
  root.setTerm(term);
  root.setSavedAt(saved_at);
  root.setExpiresAt(expires_at);
  root.setCleanupAt(cleanup_at);
  root.setCallEntriesUntil(call_entries_until);
  root.setLastMessageNumber(last_message_number);
  root.setHeldSenders(held_senders);
  root.setMayHaveEntries(may_have_entries);
  root.setIsPurging(is_purging);
  if (!calls.empty()) root.initCalls(count_of(calls));
  for (capnp::uint i = 0; i < calls.size(); ++i) calls[i]->write(root.getCalls()[i]);
  if (!logs.empty()) root.initLogs(count_of(logs));
  for (capnp::uint i = 0; i < logs.size(); ++i) write_log(root.getLogs()[i], logs[i]);
  if (!sweeps.empty()) root.initSweeps(count_of(sweeps));
  for (capnp::uint i = 0; i < sweeps.size(); ++i) write_sweep(root.getSweeps()[i], sweeps[i]);
  if (!suspects.empty()) root.initSuspects(count_of(suspects));
  for (capnp::uint i = 0; i < suspects.size(); ++i) write_suspect(root.getSuspects()[i], suspects[i]);
  return std::string(flat_struct(root.asReader()).bytes());
}

std::size_t actor_record::memory_bytes() const {
  auto bytes = state.bytes().size() + newer_form.bytes().size() + suspects.size() * sizeof(suspect);
  for (const auto& call : calls) bytes += call->bytes();
  for (const auto& log : logs) bytes += sizeof(log) + log.segments.size() * sizeof(log_index::segment);
  return bytes;
}

void actor_record::delete_contents() {
  state = {};
  logs.clear();
  sweeps.clear();
  expires_at = 0;
  is_purging |= std::exchange(may_have_entries, false);
}

std::uint64_t actor_record::removal_time() const {
  if (state || expires_at != 0 || !logs.empty() || !suspects.empty()) return 0;
  // The row outlives its last save in order to fence late commits, and because the version and the message
  // numbers of a new row start at the current time and must be higher.
  auto time = saved_at + to_micros(max_lateness);
  for (const auto& call : calls) time = std::max(time, call->identity.keep_until);
  return time;
}

std::uint64_t actor_record::next_cleanup() const {
  if (is_purging) return 1;
  auto time = expires_at;
  for (const auto& known : suspects) time = earlier_of(time, known.expires_at());
  for (const auto& log : logs)
    for (const auto& segment : log.segments) time = earlier_of(time, segment.expires_at);
  return time;
}

std::string actor_record::item_prefix(detail::collection_id collection) const {
  const auto sweep = std::ranges::find(sweeps, collection, &collection_sweep::id);
  auto generation = encode_number(sweep != sweeps.end() ? sweep->generation : 0);
  generation.erase(0, generation.find_first_not_of('\0'));
  return collection_prefix(collection) + static_cast<char>(generation.size()) + generation;
}

name_range actor_record::live_items(detail::collection_id collection) const {
  auto names = name_range::starting_with(item_prefix(collection));
  if (const auto log = std::ranges::find(logs, collection, &log_index::id); log != logs.end())
    names.first += encode_number(log->first);
  return names;
}

}  // namespace troupe::virtual_actors
