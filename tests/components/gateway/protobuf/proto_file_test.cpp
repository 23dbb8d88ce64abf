// The rules by which a schema becomes a .proto file. Every `mapped_service` also checks that protoc compiles
// the text to the descriptor.
#include <array>
#include <set>

#include <troupe/reflection/interface_view.hpp>

#include "components/gateway/protobuf/mapped_service.hpp"
#include "gateway/protobuf/published_files.hpp"
#include "idl_check/release.hpp"

namespace protobuf_test {
namespace {

bool defines(const service_mapping& mapping, std::string_view symbol) {
  return troupe::protobuf::published_files(std::array{&mapping}).file_defining(symbol) == mapping.file_name();
}

TEST_CASE("the example of the reference maps to the file that the reference shows") {
  const auto release = troupe::idl_check::read_release({EXAMPLE_DIR "/example.capnp"}).value();
  const auto mapping = service_mapping::create("shop.Orders", release.services.at(0).methods()).value();
  const auto text =
      mapping->proto_text([&](auto id, auto member) { return release.doc_comment(id, member); });
  CHECK(text == troupe::idl::read_from_disk(EXAMPLE_DIR "/example.proto").value());
  CHECK(mapping->file_name() == "shop/orders.proto");
  for (const auto* symbol :
       {"shop.Orders", "shop.Orders.Find", "shop.OrdersRpc.FindRequest", "shop.OrdersRpc.FindResponse",
        "shop.OrdersTypes.Order.ParcelGroup", "shop.OrdersTypes.Order", "shop.OrdersTypes.Order.State"})
    CHECK(defines(*mapping, symbol));
  for (const auto* symbol : {"", "shop", "shop.Orders.find", "shop.Order"})
    CHECK_FALSE(defines(*mapping, symbol));
  CHECK(mapping->find("Find")->method().info.name == "find");
  CHECK(mapping->find("find") == nullptr);
}

TEST_CASE("each primitive type has a protobuf type") {
  echo_service(R"(a @0 :Void; b @1 :Bool; c @2 :Int8; d @3 :Int16; e @4 :Int32; f @5 :Int64; g @6 :UInt8;
                  h @7 :UInt16; i @8 :UInt32; j @9 :UInt64; k @10 :Float32; l @11 :Float64; m @12 :Text; n @13 :Data;)")
      .check_text({"  LabTypes.Void a = 1;", "  bool b = 2;", "  int32 c = 3;", "  int32 d = 4;",
                   "  int32 e = 5;", "  int64 f = 6;", "  uint32 g = 7;", "  uint32 h = 8;",
                   "  uint32 i = 9;", "  uint64 j = 10;", "  float k = 11;", "  double l = 12;",
                   "  string m = 13;", "  bytes n = 14;"});
}

TEST_CASE("a group keeps its number when it gains members") {
  echo_service("a @0 :Bool; g :group { u :union { x @3 :Bool; y @1 :Bool; } z @4 :Bool; } b @2 :Bool;")
      .check_text({"GGroup g = 2;", "UGroup u = 2;", "bool y = 2;", "bool x = 4;", "bool b = 3;"});
}

TEST_CASE("field numbers skip the range that protobuf reserves") {
  // Compiling 19,000 fields is slow, so this changes the ordinals in the compiled schema.
  const auto compiled = compile("m @0 (a :Bool, b :Bool, c :Bool);");
  capnp::MallocMessageBuilder message;
  auto nodes = message.initRoot<capnp::schema::CodeGeneratorRequest>().initNodes(3);
  nodes.setWithCaveats(0, compiled.schema().getProto());
  nodes.setWithCaveats(1, compiled.methods()[0].params.getProto());
  nodes.setWithCaveats(2, compiled.methods()[0].results.getProto());
  const std::array<std::uint16_t, 3> ordinals = {18'998, 18'999, 65'535};
  for (capnp::uint i = 0; i < 3; ++i)
    nodes[1].getStruct().getFields()[i].getOrdinal().setExplicit(ordinals[i]);
  const auto view = interface_view::load("Lab", nodes[0].getId(), nodes.asReader()).value();
  const auto text = service_mapping::create("Lab", view.methods()).value()->proto_text();
  CHECK(contains(text, "bool a = 18999;\n    bool b = 20000;\n    bool c = 66536;"));
}

TEST_CASE("a list is wrapped if it is nested or needs presence") {
  echo_service(R"(plain @0 :List(Void); nested @1 :List(List(Int8)); preset @2 :List(Text) = ["a"];
                  union { none @3 :Void; some @4 :List(Text); } empty @5 :List(Text) = [];)")
      .check_text({"repeated LabTypes.Void plain = 1;", "repeated LabTypes.ListOfInt8 nested = 2;",
                   "  LabTypes.ListOfText preset = 3;", "  LabTypes.ListOfText some = 5;",
                   "repeated string empty = 6;", "message ListOfText {\n    repeated string values = 1;"});
}

TEST_CASE("each instantiation of a generic struct is a message") {
  echo_service("a @0 :Box(Text); b @1 :Map(Text, Box(List(Data))); c @2 :Box(Text);",
               R"(struct Box(T) { value @0 :T; next @1 :Box(T); }
                  struct Map(K, V) { entries @0 :List(Entry); struct Entry { key @0 :K; value @1 :V; } })")
      .check_text({"LabTypes.BoxOfText a = 1;", "LabTypes.BoxOfText c = 3;", "  BoxOfText next = 2;",
                   "message MapOfTextAndBoxOfListOfData {\n    repeated Entry entries = 1;",
                   "repeated bytes value = 1;"});
}

TEST_CASE("names follow protobuf style, and JSON names follow the schema") {
  echo_service(R"(httpURLPath @0 :Bool; sha256Sum @1 :Bool $Json.name("a \"sum\""); message @2 :Bool;
                  option @3 :HTTPMode; class @4 :Nothing;)",
               "enum HTTPMode { keepAlive @0; } enum Nothing {}")
      .check_text({R"(bool http_url_path = 1 [json_name = "httpURLPath"];)",
                   R"(sha256_sum = 2 [json_name = "a \"sum\""];)", "bool message = 3;",
                   "HTTP_MODE_KEEP_ALIVE = 0;", "NOTHING_UNSPECIFIED = 0;"});
}

TEST_CASE("in a collision of members, the older member keeps its name") {
  echo_service(R"(userId @0 :Color; userID @1 :ColorDark; a @2 :Bool $Json.name("user_id"); which @3 :Bool;
                  union { x @4 :Void; y @5 :Void; })",
               "enum Color { darkRed @0; darkRED @1; } enum ColorDark { red @0; }")
      .check_text({" user_id = 1;", R"( user_id_2 = 2 [json_name = "userID"];)", "bool a = 3;",
                   "oneof which_oneof {", "COLOR_DARK_RED = 0;", "COLOR_DARK_RED_1 = 1;",
                   "COLOR_DARK_RED_0 = 0;"});
}

TEST_CASE("types of the same name get their ids as suffixes") {
  echo_service(R"(a @0 :Item; b @1 :import "other.capnp".Item;)", "struct Item @0xaaaaaaaa11111111 {}")
      .check_text({"Item_11111111 a = 1;", "Item_22222222 b = 2;"});
}

TEST_CASE("a type can have the name of a method's message or of an enclosing scope") {
  mapped_service("m @0 (a :MRequest);",
                 "struct MRequest { a @0 :LabTypes; b @1 :Item; c @2 : .Item; struct LabTypes {} struct Item "
                 "{} } struct Item {}")
      .check_text({"LabTypes.MRequest a = 1;", "  Item b = 2;", "  .test.LabTypes.Item c = 3;"});
}

TEST_CASE("services of one package load together although they share types") {
  pb::DescriptorPool pool;
  for (const auto* name : {"shop.Order", "shop.OrderHistory", "Order"}) {
    const auto view = compile("get @0 (a :History); historyGet @1 ();", "enum History { none @0; }", name);
    load_file(*service_mapping::create(name, view.methods()).value(), pool);
  }
}

TEST_CASE("only the given methods and their types are mapped") {
  const auto view = compile("a @0 (x :Shown); b @1 (x :Hidden);", "struct Shown {} struct Hidden {}");
  const auto mapping = service_mapping::create("Lab", std::span(view.methods()).first(1)).value();
  CHECK(defines(*mapping, "LabTypes.Shown"));
  CHECK(mapping->find("B") == nullptr);
  CHECK_FALSE(contains(mapping->file_descriptors().front(), "Hidden"));
}

TEST_CASE("methods have their streams and their idempotency") {
  mapped_service(R"(m @0 (name :Text, parts :Troupe.Stream(Data)) -> () $Troupe.idempotency(idempotent);
                    both @1 (rows :Troupe.Stream(List(Bool))) -> (lines :Troupe.Stream(Text));)")
      .check_text({("rpc M(stream LabRpc.MRequest) returns (LabRpc.MResponse) {\n"
                    "    option idempotency_level = IDEMPOTENT;"),
                   "rpc Both(stream LabRpc.BothRequest) returns (stream LabRpc.BothResponse);",
                   "optional bytes parts = 2;", "  LabTypes.ListOfBool rows = 1;",
                   "optional string lines = 1;"});
}

TEST_CASE("inherited methods are mapped, and whatever is left out is reported") {
  const auto view = random_schema::compile_service(R"(@0xd3a1c5e7f9b20468;
    using Troupe = import "/troupe/annotations.capnp";
    struct Box(T) { value @0 :T; }
    interface Base(T) { get @0 () -> (value :T); put @1 (); }
    interface Service extends(Base(Text)) {
      put @0 (box :Box, owner :Service) -> (anything :List(Service));
      tail @1 () -> (items :Troupe.Stream(AnyPointer));
    })");
  const auto mapping = service_mapping::create("Lab", view.methods()).value();
  std::set<std::string> names;
  for (const auto& element : mapping->unmapped()) names.insert(element.name);
  CHECK(names ==
        std::set<std::string>{"Box.value", "Lab.put", "Lab.put(owner)", "Lab.put -> (anything)", "Lab.tail"});
  CHECK(mapping->find("Tail") == nullptr);
  CHECK(mapping->find("Put")->method().params.getFields().size() == 2);
  CHECK(contains(mapping->proto_text(), "message GetResponse {\n    string value = 1;"));
}

TEST_CASE("a service name must be valid in a .proto file") {
  for (const auto* name : {"", "my-shop.Cart", "shop..Cart", "shop.", "shop.2Cart"}) {
    const auto mapping = service_mapping::create(name, {});
    REQUIRE_FALSE(mapping);
    CHECK(contains(mapping.error().message, "change the name in $Troupe.service"));
  }
  CHECK(service_mapping::create("a.b_1.ShoppingCart", {}).value()->file_name() ==
        "a/b_1/shopping_cart.proto");
}

}  // namespace
}  // namespace protobuf_test
