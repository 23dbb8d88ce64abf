#include "virtual_actors/records.hpp"

#include <algorithm>
#include <cstring>

#include <capnp/schema.h>
#include <kj/debug.h>

#include <troupe/detail/wire/kj_errors.hpp>

#include "base/format_bytes.hpp"
#include "wire/text.hpp"

namespace troupe::virtual_actors {

namespace {

constexpr std::size_t max_record_bytes = 16u << 20;
constexpr std::size_t max_record_words = max_record_bytes / sizeof(capnp::word);
// The traversal limit is doubled because Cap'n Proto counts one word for each element of a list of empty
// structs.
constexpr capnp::ReaderOptions record_limits{.traversalLimitInWords = 2 * max_record_words};

template <class Reader>
kj::Array<capnp::word> flat_copy(Reader reader) {
  const auto size = reader.totalSize();
  auto words = kj::heapArray<capnp::word>(size.wordCount + 1);
  std::memset(words.asBytes().begin(), 0, words.asBytes().size());
  capnp::copyToUnchecked(reader, words);
  return words;
}

/// Validates the single-segment message in `bytes` and passes its root to `consume`, which may throw
/// `kj::Exception`. Any failure is returned as `data_loss`.
template <class Root, class Consume>
result<void> read_flat(std::string_view bytes, Consume consume) {
  auto aligned = kj::heapArray<capnp::word>(bytes.size() / sizeof(capnp::word));
  std::copy_n(bytes.begin(), aligned.asChars().size(), aligned.asChars().begin());
  const kj::ArrayPtr<const capnp::word> segment = aligned;
  const auto status = wire::catch_kj_errors("the stored row is corrupt", [&] {
    capnp::SegmentArrayMessageReader message({&segment, 1}, record_limits);
    KJ_REQUIRE(message.getRoot<Root>().totalSize().wordCount < aligned.size(),
               "objects in the message overlap");
    consume(message.getRoot<Root>());
  });
  return status ? status : error{code::data_loss, status.error().message};
}

/// Converts a lease duration to microseconds. Rounds up, because a shard's next owner must wait for at least
/// the previous owner's full lease.
std::uint32_t ceil_micros(duration value) { return static_cast<std::uint32_t>(to_micros(value + 999ns)); }

}  // namespace

// --- Actors --------------------------------------------------------------------------------------------

actor_record::actor_record(stored::Actor::Reader source) : words_(flat_copy(source)) {}

result<actor_record> actor_record::parse(std::string_view bytes) {
  actor_record record;
  const auto status = read_flat<stored::Actor>(bytes, [&](auto root) {
    for (const auto reminder : root.getReminders()) KJ_REQUIRE(reminder.hasName(), "a reminder has no name");
    record = actor_record(root);
    // Access the fields once, so that a pointer of the wrong kind fails here and not in a later unchecked
    // read.
    (void)record.reminders();
    (void)record.get().getState().getAs<capnp::AnyStruct>();
  });
  if (!status) return status.error();
  return record;
}

result<actor_record> actor_record::from_builder(capnp::MessageBuilder& builder) {
  const auto words = builder.getRoot<stored::Actor>().totalSize().wordCount;
  if (words >= max_record_words)
    return error{code::resource_exhausted,
                 "cannot save a state of " + format_bytes(words * sizeof(capnp::word)) + "; the limit is " +
                     format_bytes(max_record_bytes) + ", so split it across several actors"};
  actor_record record;
  const auto status =
      wire::catch_kj_errors("cannot save the actor's state, because it would fail to load later", [&] {
        capnp::SegmentArrayMessageReader message(builder.getSegmentsForOutput(), record_limits);
        record = actor_record(message.getRoot<stored::Actor>());
      });
  if (!status) return error{code::resource_exhausted, status.error().message};
  return record;
}

stored::Actor::Reader actor_record::get() const {
  return words_ != nullptr ? capnp::readMessageUnchecked<stored::Actor>(words_.begin())
                           : stored::Actor::Reader();
}

timer_set actor_record::reminders() const {
  timer_set timers;
  for (const auto reminder : get().getReminders())
    timers.by_name[wire::text_of(reminder.getName())] = {
        reminder.getDue(), reminder.getPeriod(), static_cast<missed_policy>(reminder.getMissedPolicy())};
  return timers;
}

result<void> actor_record::check_type(capnp::StructSchema expected) const {
  if (!get().hasState() || get().getSchemaId() == expected.getProto().getId()) return {};
  const std::string name = expected.getShortDisplayName().cStr();
  return error{code::failed_precondition,
               "the stored state has a different struct type than " + name +
                   "; if the struct was only renamed, give it its old ID: struct " + name + " @0x" +
                   to_hex(get().getSchemaId())};
}

void write_reminders(stored::Actor::Builder builder, const timer_set& reminders) {
  auto list = builder.initReminders(static_cast<capnp::uint>(reminders.by_name.size()));
  capnp::uint index = 0;
  for (const auto& [name, reminder] : reminders.by_name) {
    auto entry = list[index++];
    wire::fill(entry.initName(wire::size_of(name)), name);
    entry.setDue(reminder.due);
    entry.setPeriod(reminder.period);
    entry.setMissedPolicy(static_cast<std::uint8_t>(reminder.missed));
  }
}

std::uint64_t earliest_reminder(stored::Actor::Reader actor) {
  std::uint64_t earliest = 0;
  for (const auto reminder : actor.getReminders())
    if (earliest == 0 || reminder.getDue() < earliest) earliest = reminder.getDue();
  return earliest;
}

// --- Directories ---------------------------------------------------------------------------------------

std::string serialize_directory(const sharding::directory& shard_directory) {
  capnp::MallocMessageBuilder message;
  auto root = message.initRoot<stored::Directory>();
  wire::fill(root.initCluster(wire::size_of(shard_directory.cluster)), shard_directory.cluster);
  auto replicas = root.initReplicas(static_cast<capnp::uint>(shard_directory.replicas.size()));
  for (capnp::uint i = 0; i < replicas.size(); ++i) {
    const auto& source = shard_directory.replicas[i];
    auto entry = replicas[i];
    entry.setNode(source.id.node.value);
    entry.setEpoch(source.id.epoch.value);
    entry.setGeneration(source.generation);
    wire::fill(entry.initName(wire::size_of(source.name)), source.name);
    entry.setWeight(source.weight);
    entry.setLease(ceil_micros(source.lease));
  }
  auto shards = root.initShards(static_cast<capnp::uint>(shard_directory.shards.size()));
  for (capnp::uint i = 0; i < shards.size(); ++i) {
    const auto& source = shard_directory.shards[i];
    auto entry = shards[i];
    entry.setOwner(source.owner.value);
    entry.setPreviousOwner(source.previous_owner.value);
    entry.setTerm(source.term);
    entry.setLeaseRemaining(ceil_micros(source.lease_remaining));
  }
  const auto words = flat_copy(root.asReader());
  return {words.asChars().begin(), words.asChars().size()};
}

result<sharding::directory> parse_directory(std::string_view bytes, std::uint32_t shards) {
  using std::chrono::microseconds;
  const auto max_replicas = bytes.size() / sizeof(capnp::word);
  sharding::directory parsed;
  const auto status = read_flat<stored::Directory>(bytes, [&](auto root) {
    if (root.getShards().size() != shards || root.getReplicas().size() > max_replicas) return;
    parsed.cluster = wire::text_of(root.getCluster());
    for (const auto entry : root.getReplicas())
      parsed.replicas.push_back({{{entry.getNode()}, {entry.getEpoch()}},
                                 entry.getGeneration(),
                                 wire::text_of(entry.getName()),
                                 entry.getWeight(),
                                 microseconds(entry.getLease())});
    for (const auto entry : root.getShards())
      parsed.shards.push_back({{entry.getOwner()},
                               {entry.getPreviousOwner()},
                               entry.getTerm(),
                               microseconds(entry.getLeaseRemaining())});
  });
  if (!status) return status.error();
  const auto has_valid_owner = [&](const auto& assignment) {
    return !assignment.owner || parsed.find(assignment.owner) != nullptr;
  };
  if (parsed.shards.empty() || !std::all_of(parsed.shards.begin(), parsed.shards.end(), has_valid_owner))
    return error{code::data_loss,
                 "the stored row is corrupt: it does not assign every shard to a known replica"};
  return parsed;
}

}  // namespace troupe::virtual_actors
