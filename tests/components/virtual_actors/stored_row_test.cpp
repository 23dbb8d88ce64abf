// Tests that the parsers of stored rows accept large valid rows, and reject tiny rows that claim to be large.
#include "virtual_actors/records/stored_row.hpp"

#include <doctest/doctest.h>

#include "virtual_actors/records/actor_record.hpp"
#include "virtual_actors/records/durable_message.hpp"
#include "virtual_actors/records/records.hpp"

using namespace troupe;

namespace {

/// Makes the pointer `field` of `owner` a list of a million structs that occupy no space.
void init_empty_structs(auto owner, capnp::uint field) {
  capnp::AnyStruct::Builder(std::move(owner))
      .getPointerSection()[field]
      .initAsListOfAnyStruct(0, 0, 1'000'000);
}

bool has_empty_structs(const auto& parsed) {
  return !parsed && parsed.error().code == code::data_loss &&
         parsed.error().message.find("the elements of a list are too small") != std::string::npos;
}

}  // namespace

TEST_CASE("an actor row keeps the fields of a later release when it is written again") {
  capnp::MallocMessageBuilder message;
  auto newer = message.initRoot<capnp::AnyPointer>().initAsAnyStruct(32, 32);
  newer.getDataSection().back() = 7;
  newer.getPointerSection()[31].setAs<capnp::Text>("later");
  newer.as<stored::Actor>().setTerm(1);
  newer.as<stored::Actor>().initSweeps(1);
  auto record =
      virtual_actors::actor_record::parse(virtual_actors::flat_struct(newer.asReader()).bytes()).value();
  record.term = 2;
  record.sweeps.clear();

  const auto written = virtual_actors::parse_struct(record.serialize()).value();
  auto root = written.get().getAs<capnp::AnyStruct>();
  CHECK(root.getDataSection().back() == 7);
  CHECK(root.getPointerSection()[31].getAs<capnp::Text>() == "later");
  CHECK(root.as<stored::Actor>().getTerm() == 2);
  CHECK(root.as<stored::Actor>().getSweeps().size() == 0);
}

TEST_CASE("a stored result has the hash of its credentials, unless release 0.1.0 has written it") {
  using virtual_actors::logged_call;
  for (const auto credentials : {std::optional<std::uint64_t>(), {0}, {7}}) {
    const logged_call call{
        {.caller = std::string(17, '\0'), .idempotency_key = "1", .credentials = credentials}};
    const auto bytes =
        virtual_actors::serialize_struct<stored::LoggedCall>(0, [&](auto target) { call.write(target); });
    const auto read = virtual_actors::read_stored_row<stored::LoggedCall>(bytes, logged_call::read).value();
    CHECK(read.identity.caller == call.identity.caller);
    CHECK(read.identity.credentials == credentials);
  }
}

TEST_CASE("an entry of a kind that a later release has added is not damaged") {
  CHECK(virtual_actors::check_entry({.service = "s", .key = "ann", .name = "z1", .bytes = "?"}));
  CHECK(virtual_actors::check_entry({.service = "s/later", .key = "ann", .name = "r1", .bytes = "?"}));
  CHECK(!virtual_actors::check_entry({.service = "s", .key = "ann", .name = "r1", .bytes = "?"}));
}

TEST_CASE("a tiny actor row whose list claims a million elements is corrupt") {
  const capnp::uint calls = 1, logs = 2, suspects = 3, sweeps = 4;
  for (const auto field : {calls, logs, suspects, sweeps}) {
    CAPTURE(field);
    const auto bytes = virtual_actors::serialize_struct<stored::Actor>(
        0, [&](stored::Actor::Builder root) { init_empty_structs(root, field); });
    CHECK(has_empty_structs(virtual_actors::actor_record::parse(bytes)));
  }
}

TEST_CASE("a tiny actor row whose logged call claims a million metadata entries is corrupt") {
  const capnp::uint headers = 3, trailers = 4;
  for (const auto field : {headers, trailers}) {
    CAPTURE(field);
    const auto bytes = virtual_actors::serialize_struct<stored::Actor>(0, [&](stored::Actor::Builder root) {
      auto call = root.initCalls(1)[0];
      call.initCaller(8);
      init_empty_structs(call, field);
    });
    CHECK(has_empty_structs(virtual_actors::actor_record::parse(bytes)));
  }
}

TEST_CASE("a tiny durable message whose list claims a million elements is corrupt") {
  const capnp::uint metadata = 3, user_claims = 6;
  for (const auto field : {metadata, user_claims}) {
    CAPTURE(field);
    const auto bytes = virtual_actors::serialize_struct<stored::Message>(0, [&](auto root) {
      auto call = root.initCall();
      call.setService("test.Cell");
      call.setMethod("add");
      call.setSenderActor("test.Cell '1'");
      init_empty_structs(call, field);
    });
    CHECK(has_empty_structs(virtual_actors::durable_message::parse(bytes)));
  }
}

TEST_CASE("a tiny shard directory that claims a million replicas is corrupt") {
  const auto bytes = virtual_actors::serialize_struct<stored::Directory>(
      0, [](stored::Directory::Builder root) { init_empty_structs(root, 0); });
  CHECK(has_empty_structs(virtual_actors::parse_directory(bytes, 0)));
}

TEST_CASE("a shard directory can be loaded if none of its 250 replicas can connect to another") {
  constexpr std::uint64_t count = 250;
  sharding::directory written;
  for (std::uint64_t node = 1; node <= count; ++node) {
    auto& replica = written.replicas.emplace_back();
    replica.id = {{node}, {1}};
    for (std::uint64_t other = 1; other <= count; ++other)
      if (other != node) replica.unreachable_from.push_back({other});
  }
  const auto loaded = virtual_actors::parse_directory(virtual_actors::serialize_directory(written), 0);
  REQUIRE(loaded);
  CHECK(*loaded == written);
}
