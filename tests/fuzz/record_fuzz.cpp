// Rows from a store. An actor's is read without checks once it has been accepted, by whatever schema.
#include <troupe/detail/wire/kj_errors.hpp>

#include "expect.hpp"
#include "virtual_actors/records.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe;
  using namespace troupe::virtual_actors;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const auto directory = read_directory(bytes, 2))
    fuzz::expect(read_directory(bytes_of(*directory), 2).value() == *directory,
                 "a directory can be said again");
  const auto actor = actor_record::read(bytes);
  if (!actor) return 0;
  const auto again = actor_record::read(actor->bytes());
  fuzz::expect(again && again->reminders().by_name == actor->reminders().by_name,
               "an actor can be said again");
  (void)wire::catching_kj("", [&] { first_due(actor->get().getState().getAs<stored::Actor>()); });
  return 0;
}
