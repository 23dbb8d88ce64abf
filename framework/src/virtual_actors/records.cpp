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

constexpr std::size_t record_bytes_max = 16u << 20;
constexpr std::size_t record_words_max = record_bytes_max / sizeof(capnp::word);
// Lists of empty structs count as if each took a word.
constexpr capnp::ReaderOptions record_limits{.traversalLimitInWords = 2 * record_words_max};

template <class Reader>
kj::Array<capnp::word> flat_copy(Reader of) {
  const auto size = of.totalSize();
  auto words = kj::heapArray<capnp::word>(size.wordCount + 1);
  std::memset(words.asBytes().begin(), 0, words.asBytes().size());
  capnp::copyToUnchecked(of, words);
  return words;
}

/// `take` gets the root, and may throw kj::Exception.
template <class Root, class Take>
result<void> read_flat(std::string_view bytes, Take take) {
  auto aligned = kj::heapArray<capnp::word>(bytes.size() / sizeof(capnp::word));
  std::copy_n(bytes.begin(), aligned.asChars().size(), aligned.asChars().begin());
  const kj::ArrayPtr<const capnp::word> segment = aligned;
  const auto whole = wire::catching_kj("its row in the store is damaged", [&] {
    capnp::SegmentArrayMessageReader message({&segment, 1}, record_limits);
    KJ_REQUIRE(message.getRoot<Root>().totalSize().wordCount < aligned.size(), "its parts overlap");
    take(message.getRoot<Root>());
  });
  return whole ? whole : error{code::data_loss, whole.error().message};
}

/// Rounded up: a lease must not be waited for too briefly.
std::uint32_t whole_micros(duration of) { return static_cast<std::uint32_t>(to_micros(of + 999ns)); }

}  // namespace

// --- Actors --------------------------------------------------------------------------------------------

actor_record::actor_record(stored::Actor::Reader copied) : words_(flat_copy(copied)) {}

result<actor_record> actor_record::read(std::string_view bytes) {
  actor_record made;
  const auto whole = read_flat<stored::Actor>(bytes, [&](auto root) {
    for (const auto each : root.getReminders()) KJ_REQUIRE(each.hasName(), "a reminder has no name");
    made = actor_record(root);
    // What is of another type shows now.
    (void)made.reminders();
    (void)made.get().getState().getAs<capnp::AnyStruct>();
  });
  if (!whole) return whole.error();
  return made;
}

result<actor_record> actor_record::of(capnp::MessageBuilder& built) {
  const auto words = built.getRoot<stored::Actor>().totalSize().wordCount;
  if (words >= record_words_max)
    return error{code::resource_exhausted, "a state of " + format_bytes(words * sizeof(capnp::word)) +
                                               " cannot be saved, as " + format_bytes(record_bytes_max) +
                                               " are the most: share it among several actors"};
  actor_record made;
  const auto whole = wire::catching_kj("this state could not be read again", [&] {
    capnp::SegmentArrayMessageReader message(built.getSegmentsForOutput(), record_limits);
    made = actor_record(message.getRoot<stored::Actor>());
  });
  if (!whole) return error{code::resource_exhausted, whole.error().message};
  return made;
}

stored::Actor::Reader actor_record::get() const {
  return words_ != nullptr ? capnp::readMessageUnchecked<stored::Actor>(words_.begin())
                           : stored::Actor::Reader();
}

timer_set actor_record::reminders() const {
  timer_set all;
  for (const auto each : get().getReminders())
    all.by_name[wire::text_of(each.getName())] = {each.getDue(), each.getPeriod(),
                                                  static_cast<missed_policy>(each.getMissedPolicy())};
  return all;
}

result<void> actor_record::check_type(capnp::StructSchema wanted) const {
  if (!get().hasState() || get().getSchemaId() == wanted.getProto().getId()) return {};
  const std::string name = wanted.getShortDisplayName().cStr();
  return error{code::failed_precondition, "its state was saved as another struct than " + name +
                                              "; if that was only renamed, give it its old id: struct " +
                                              name + " @0x" + to_hex(get().getSchemaId())};
}

void write(stored::Actor::Builder to, const timer_set& reminders) {
  auto list = to.initReminders(static_cast<capnp::uint>(reminders.by_name.size()));
  capnp::uint place = 0;
  for (const auto& [name, when] : reminders.by_name) {
    auto one = list[place++];
    wire::fill(one.initName(wire::size_of(name)), name);
    one.setDue(when.due);
    one.setPeriod(when.every);
    one.setMissedPolicy(static_cast<std::uint8_t>(when.missed));
  }
}

std::uint64_t first_due(stored::Actor::Reader of) {
  std::uint64_t first = 0;
  for (const auto each : of.getReminders())
    if (first == 0 || each.getDue() < first) first = each.getDue();
  return first;
}

// --- Directories ---------------------------------------------------------------------------------------

std::string bytes_of(const sharding::directory& what) {
  capnp::MallocMessageBuilder message;
  auto root = message.initRoot<stored::Directory>();
  wire::fill(root.initCluster(wire::size_of(what.cluster)), what.cluster);
  auto replicas = root.initReplicas(static_cast<capnp::uint>(what.replicas.size()));
  for (capnp::uint i = 0; i < replicas.size(); ++i) {
    const auto& from = what.replicas[i];
    auto to = replicas[i];
    to.setNode(from.self.node.value);
    to.setEpoch(from.self.epoch.value);
    to.setGeneration(from.life);
    wire::fill(to.initName(wire::size_of(from.name)), from.name);
    to.setWeight(from.weight);
    to.setLease(whole_micros(from.lease));
  }
  auto shards = root.initShards(static_cast<capnp::uint>(what.shards.size()));
  for (capnp::uint i = 0; i < shards.size(); ++i) {
    const auto& from = what.shards[i];
    auto to = shards[i];
    to.setOwner(from.holder.value);
    to.setPreviousOwner(from.former.value);
    to.setTerm(from.term);
    to.setLeaseRemaining(whole_micros(from.unexpired));
  }
  const auto words = flat_copy(root.asReader());
  return {words.asChars().begin(), words.asChars().size()};
}

result<sharding::directory> read_directory(std::string_view bytes, std::uint32_t shards) {
  using std::chrono::microseconds;
  const auto replicas_max = bytes.size() / sizeof(capnp::word);
  sharding::directory made;
  const auto whole = read_flat<stored::Directory>(bytes, [&](auto root) {
    if (root.getShards().size() != shards || root.getReplicas().size() > replicas_max) return;
    made.cluster = wire::text_of(root.getCluster());
    for (const auto each : root.getReplicas())
      made.replicas.push_back({{{each.getNode()}, {each.getEpoch()}},
                               each.getGeneration(),
                               wire::text_of(each.getName()),
                               each.getWeight(),
                               microseconds(each.getLease())});
    for (const auto each : root.getShards())
      made.shards.push_back({{each.getOwner()},
                             {each.getPreviousOwner()},
                             each.getTerm(),
                             microseconds(each.getLeaseRemaining())});
  });
  if (!whole) return whole.error();
  const auto is_sound = [&](const auto& each) { return !each.holder || made.find(each.holder) != nullptr; };
  if (made.shards.empty() || !std::all_of(made.shards.begin(), made.shards.end(), is_sound))
    return error{code::data_loss, "its row in the store is damaged: it does not say who holds each shard"};
  return made;
}

}  // namespace troupe::virtual_actors
