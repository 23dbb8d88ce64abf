// Fuzzes the parsers for what virtual actors keep in storage: actor records, entries, shard directories and
// schemas. The runtime does not check an actor record again after parsing it, so a parsed record must be safe
// to read with any schema.
#include "expect.hpp"
#include "reflection/stored_schema.hpp"
#include "virtual_actors/records/actor_record.hpp"
#include "virtual_actors/records/durable_message.hpp"
#include "virtual_actors/records/records.hpp"
#include "virtual_actors/records/scheduled_timer.hpp"
#include "wire/kj_errors.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe;
  using namespace troupe::virtual_actors;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const auto directory = parse_directory(bytes, 2))
    fuzz::expect(parse_directory(serialize_directory(*directory), 2).value() == *directory,
                 "a directory survives a round trip");
  if (const auto reminder = scheduled_timer::parse(bytes))
    fuzz::expect(scheduled_timer::parse(reminder->serialize()).value().serialize() == reminder->serialize(),
                 "a reminder survives a round trip");
  if (const auto message = durable_message::parse(bytes)) {
    (void)message->describe();
    (void)wire::catch_kj_errors("", [&] { (void)message->to_call(1); });
    fuzz::expect(durable_message::parse(message->serialize()).value().id() == message->id(),
                 "a message survives a round trip");
  }
  if (auto history = reflection::schema_history::parse(bytes)) {
    // A starting node calls these functions without catching exceptions.
    const auto newest = history->releases.back();
    (void)history->admit("service", newest);
    (void)history->serialize();
  }
  const auto actor = actor_record::parse(bytes);
  if (!actor) return 0;
  (void)actor->next_cleanup();
  for (const auto& sweep : actor->sweeps) (void)actor->live_items(sweep.id);
  (void)wire::catch_kj_errors(
      "", [&] { (void)actor->state.get().getAs<stored::Actor>().getCalls().totalSize(); });
  const auto written = actor->serialize();
  const auto copy = actor_record::parse(written);
  fuzz::expect(copy && copy->serialize() == written, "an actor record survives a round trip");
  return 0;
}
