// Tests for `interface_view`, which describes an interface from its schema alone, without generated code.
#include <doctest/doctest.h>

#include <troupe/actor_key.hpp>
#include <troupe/reflection/interface_view.hpp>
#include <troupe/reflection/json.hpp>

#include "components/reflection/schema_helpers.hpp"
#include "desk.capnp.h"
#include "reflection/schema_text.hpp"

using namespace troupe;

TEST_CASE("a loaded interface has its own and inherited methods with their annotations") {
  const auto view = described::desk_service();
  REQUIRE(view.methods().size() == 3);
  const auto* put = view.find("put");
  const auto* open = view.find("open");
  const auto* shut = view.find("shut");
  REQUIRE((put && open && shut));
  CHECK(view.find("close") == nullptr);

  CHECK(put->signature() == "put (sheet :Sheet, owner :UInt64) -> ()");
  CHECK(open->signature() == "open (key :Data, gently :Bool) -> (sheets :List(Sheet))");
  CHECK(put->info.traits.idempotency == rpc::idempotency::none);
  CHECK(put->info.traits.timeout == std::chrono::milliseconds(40));
  CHECK(open->info.traits.idempotency == rpc::idempotency::read_only);
  CHECK(open->info.traits.timeout == std::chrono::seconds(2));
  CHECK(shut->info.traits.idempotency == rpc::idempotency::idempotent);
  CHECK(shut->info.ordinal == 1);
  CHECK(open->info.interface_id == capnp::typeId<desk::zero_copy::Drawer>());
  CHECK(put->info.interface_id == capnp::typeId<desk::zero_copy::Desk>());
  CHECK(open->info.service == "test.Desk");
  CHECK(view.policy() == "");
  CHECK(described::load_interface<desk::zero_copy::Clerk>("test.Clerk").policy() == "consistent_hash");
}

TEST_CASE("an invalid schema gives an error that names the service") {
  capnp::MallocMessageBuilder message;
  auto description = message.initRoot<troupe::admin::Admin::DescribeResults>();
  const auto view = reflection::interface_view::load("test.Desk", 7, description.asReader().getNodes());
  REQUIRE_FALSE(view);
  CHECK(view.error().code == code::data_loss);
  CHECK(view.error().message.find("invalid schema for service test.Desk") == 0);
}

TEST_CASE("the affinity key has the same hash as in a generated stub") {
  const auto view = described::desk_service();
  described::params put(*view.find("put"), R"({"owner": 77})");
  CHECK(affinity_key(*view.find("put"), put.builder.asReader()) == affinity_of(std::uint64_t{77}));
  described::params open(*view.find("open"), R"({"key": [1, 2, 255]})");
  const kj::byte bytes[] = {1, 2, 255};
  CHECK(affinity_key(*view.find("open"), open.builder.asReader()) ==
        affinity_of(capnp::Data::Reader(bytes, sizeof bytes)));
  described::params shut(*view.find("shut"), "{}");
  CHECK_FALSE(affinity_key(*view.find("shut"), shut.builder.asReader()));
}

TEST_CASE("the affinity key can be a field of a struct parameter") {
  const auto view = described::load_interface<desk::zero_copy::Packer>("test.Packer");
  const auto& send = *view.find("send");
  CHECK(affinity_name(send) == "parcel.to.street.town");
  described::params params(send, R"({"parcel": {"to": {"street": {"town": "Ulm"}}}})");
  CHECK(affinity_key(send, params.builder.asReader()) == affinity_of("Ulm"_kj));
  CHECK(affinity_name(*view.find("wrap")).empty());
}

TEST_CASE("each use of a generic struct has its own type arguments") {
  const auto view = described::load_interface<desk::zero_copy::Packer>("test.Packer");
  const auto& wrap = *view.find("wrap");
  CHECK(wrap.signature() == "wrap (sheet :Wrapped(Sheet), box :Wrapped(Box)) -> (both :List(Wrapped(Text)))");
  described::params params(wrap,
                           R"({"sheet": {"content": {"lines": ["a"]}}, "box": {"content": {"title": "b"}}})");
  REQUIRE_MESSAGE(params.outcome, params.outcome.error().message);
  const auto typed = params.message.getRoot<desk::zero_copy::Packer::WrapParams>().asReader();
  CHECK(typed.getSheet().getContent().getLines()[0] == "a");
  CHECK(typed.getBox().getContent().getTitle() == "b");
}

TEST_CASE("each type of a method is listed once and the example JSON is valid input") {
  const auto view = described::desk_service();
  const auto& put = *view.find("put");
  const auto types = reflection::types_text({put.params, put.results});
  REQUIRE(types.size() == 2);
  CHECK(types[0] ==
        "Sheet (paper :Paper, lines :List(Text), at :group (row :UInt16, column :Int64), blank :Void, ink "
        ":Float32)");
  CHECK(types[1] == "Paper plain | lined");
  const auto example = reflection::example_json(put.params);
  CHECK(
      example ==
      R"({"sheet": {"paper": "plain", "lines": [""], "at": {"row": 0, "column": 0}, "blank": null}, "owner": 0})");
  CHECK(described::params(put, example).outcome);
  const auto clerk = described::load_interface<desk::zero_copy::Clerk>("test.Clerk");
  const auto& pack = *clerk.find("pack");  // The parameter of `pack` has a recursive type.
  const described::params filled(pack, reflection::example_json(pack.params));
  CHECK_MESSAGE(filled.outcome, filled.outcome.error().message);
}

TEST_CASE("the signature of a streaming method shows the item type") {
  const auto post = described::load_interface<desk::zero_copy::Post>("test.Post");
  const auto& letters = *post.find("letters");
  CHECK(letters.signature() == "letters (to :Text) -> (count :UInt32, letters :Stream(Sheet))");
  REQUIRE(letters.result_item_type);
  REQUIRE(letters.result_item_type->isStruct());
  CHECK(reflection::types_text({letters.results})[0].starts_with("Sheet (paper :Paper"));
  capnp::MallocMessageBuilder message;
  message.initRoot<desk::zero_copy::Sheet>().setInk(2);
  const auto line =
      reflection::to_json_line(message.getRoot<capnp::AnyPointer>().asReader(), *letters.result_item_type);
  REQUIRE(line);
  CHECK(line->starts_with(R"({"paper":"plain",)"));
  CHECK_FALSE(described::desk_service().find("shut")->result_item_type);
}

TEST_CASE("a schema with a malformed name is rejected") {
  capnp::MallocMessageBuilder message;
  auto nodes = message.initRoot<capnp::schema::CodeGeneratorRequest>().initNodes(1);
  nodes[0].setId(7);
  auto name = nodes[0].initStruct().initFields(1)[0].initName(1);
  *name.end() = 'x';  // Overwrite the terminating NUL.
  CHECK(!troupe::reflection::interface_view::load("a.B", 7, nodes.asReader()));
}
