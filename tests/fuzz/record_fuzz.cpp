// Fuzzes the parsers for what virtual actors keep in storage: actor records and shard directories. The
// runtime does not check an actor record again after parsing it, so a parsed record must be safe to read with
// any schema.
#include <troupe/detail/wire/kj_errors.hpp>

#include "expect.hpp"
#include "virtual_actors/records.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe;
  using namespace troupe::virtual_actors;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const auto directory = parse_directory(bytes, 2))
    fuzz::expect(parse_directory(serialize_directory(*directory), 2).value() == *directory,
                 "a directory survives a round trip");
  const auto actor = actor_record::parse(bytes);
  if (!actor) return 0;
  const auto copy = actor_record::parse(actor->bytes());
  fuzz::expect(copy && copy->reminders().by_name == actor->reminders().by_name,
               "an actor record survives a round trip");
  (void)wire::catch_kj_errors("", [&] { earliest_reminder(actor->get().getState().getAs<stored::Actor>()); });
  return 0;
}
