// The importer: its output, changes to a .proto file, and what it rejects.
#include "components/gateway/protobuf/imported_service.hpp"
#include "components/gateway/protobuf/mapped_service.hpp"
#include "gateway/protobuf/published_files.hpp"
#include "idl_check/changes.hpp"
#include "proto_layout/layout.hpp"

namespace protobuf_test {
namespace {

namespace idl = troupe::idl;
using troupe::protobuf::published_files;

/// Returns a file in which the method `Get` takes and returns a message `M` with the `fields`.
std::string proto_with(const std::string& fields, const std::string& methods = "",
                       const std::string& types = "") {
  return "syntax = 'proto3'; package t; service S {" + methods + " rpc Get(M) returns (M); } message M {" +
         fields + "}" + types;
}

/// Returns the schema of `proto`, or the error message.
std::string import_text(const std::string& proto, const std::string& previous = "",
                        const idl::import_options& options = {}) {
  file_texts files{{"t.proto", proto}};
  if (!previous.empty()) files["t.capnp"] = previous;
  const auto protos = idl::parse_protos({"t.proto"}, source_of(files));
  if (!protos) return protos.error().message;
  const auto imported = idl::import_protos(*protos, options);
  return imported ? imported->files.front().content : imported.error().message;
}

std::string replace_once(std::string text, const std::string& part, const std::string& replacement) {
  REQUIRE_MESSAGE(contains(text, part), part, " is not in\n", text);
  return text.replace(text.find(part), part.size(), replacement);
}

void check_parts(const std::string& text, std::initializer_list<std::string> parts) {
  for (const auto& part : parts) CHECK_MESSAGE(contains(text, part), part, " is not in\n", text);
}

TEST_CASE("the example of the import reference gives the schema that the reference shows") {
  const auto proto = idl::read_from_disk(PROTOS_DIR "/example.proto").value();
  const auto imported =
      idl::import_protos(idl::parse_protos({"example.proto"}, source_of({{"example.proto", proto}})).value())
          .value();
  CHECK(imported.files.at(0).content == idl::read_from_disk(EXAMPLE_DIR "/imported_example.capnp").value());
  CHECK(imported.files.at(1).path == "example.binpb");
}

TEST_CASE("a second import changes nothing") {
  for (const std::string name : {"everything.proto", "legacy.proto", "names.proto"}) {
    const auto first = idl::import_protos(imported_services(name).protos).value();
    file_texts files;
    for (const auto& file : first.files) {
      files[file.path] = file.content;
      files[file.proto_name] = idl::read_from_disk(PROTOS_DIR "/" + file.proto_name).value_or("");
    }
    std::erase_if(files, [](const auto& file) { return file.second.empty(); });
    files["shared/all.proto"] = idl::read_from_disk(PROTOS_DIR "/shared/all.proto").value();
    const auto second = idl::import_protos(idl::parse_protos({name}, source_of(files)).value()).value();
    for (const auto& file : second.files)
      CHECK_MESSAGE((file.previous_directory && file.content == files.at(file.path)), file.path);
  }
}

TEST_CASE("an import keeps the ordinals of the previous schema") {
  const auto first = import_text(proto_with(
      "string a = 1; int32 b = 5; oneof o { M c = 7; } oneof p { bool d = 8; }", "rpc Old(M) returns (M);"));
  const auto changed = proto_with("int32 renamed = 5; int64 added = 2; oneof q { M c = 7; bool e = 3; }",
                                  "rpc New(M) returns (M);");
  const auto second = import_text(changed, first);
  check_parts(second,
              {"removed1 @1 :AnyPointer $Proto.number(1) $Proto.removed;", "renamed @2 :Int32",
               "q :union {\n    unset @3", "c @4 :M", "removedOneof :union $Proto.removed", "added @7 :Int64",
               "e @8 :Bool", R"(removed0 @0 () -> () $Proto.name("Old") $Proto.removed;)", "get @1 M -> M",
               "new @2 M -> M"});
  CHECK(import_text(changed, second) == second);
  check_parts(import_text(proto_with("string a = 1;", "rpc Old(M) returns (M);"), second),
              {"a @1 :Text", "old @0 M -> M"});
}

TEST_CASE("the access rules of a previous schema apply, or the import fails") {
  const auto proto = proto_with("string a = 1;");
  const auto guarded = replace_once(import_text(proto), R"("Get");)", R"("Get") $Troupe.allow("role:a");)");
  const auto licensed = "# SPDX-License-Identifier: MIT\n\n" + guarded;
  CHECK(import_text(proto, licensed) == licensed);
  CHECK(import_text(proto, guarded.substr(guarded.find("@0x"))) == guarded);
  check_parts(import_text(proto, guarded.substr(0, 100)), {"t.capnp is not a schema that"});
  CHECK(import_text(proto, "@0xa3d85e1c7b90f462; struct Unrelated {}") == import_text(proto));

  check_parts(import_text(replace_once(proto, "Get", "Fetch"), guarded),
              {"access to t.S.Get", "Fetch is new"});
  const auto renamed = replace_once(proto, "service S", "service R");
  check_parts(import_text(renamed, guarded), {"restricts access to t.S", "t.R is new"});
  check_parts(import_text(renamed, replace_once(guarded, R"("t.S")", R"("t.R")")), {"role:a"});

  const auto error_with = [&](file_texts files) {
    files["t.proto"] = proto;
    const auto imported = idl::import_protos(idl::parse_protos({"t.proto"}, source_of(files)).value(), {},
                                             {.directories = {"out"}});
    return imported ? "" : imported.error().message;
  };
  check_parts(error_with({{"t.capnp", guarded}, {"out/t.capnp", import_text(proto)}}), {"would hide"});
  CHECK(error_with({{"t.capnp", guarded}, {"out/t.capnp", guarded}}) == "");
  check_parts(error_with({{"t.capnp", guarded.substr(0, guarded.find("interface"))}, {"t.binpb", ""}}),
              {"has lost its services"});
}

TEST_CASE("a very long chain of messages is rejected") {
  std::string types = "message T0 {}";
  for (int i = 1; i <= 1000; ++i)
    types += "message T" + std::to_string(i) + " { T" + std::to_string(i - 1) + " next = 1; }";
  check_parts(import_text(proto_with("", "", types)), {"a chain of more than 1000 messages"});

  std::string rings = "message R0x399 {}";  // Each ring enters the previous one at its last message.
  for (int ring = 1; ring <= 3; ++ring)
    for (int i = 0; i < 400; ++i) {
      const auto name = [](int index, int member) {
        return "R" + std::to_string(index) + "x" + std::to_string(member);
      };
      rings += "message " + name(ring, i) + " { " + name(ring, (i + 1) % 400) + " next = 1;";
      rings += i == 398 ? name(ring - 1, 399) + " exit = 2; }" : "}";
    }
  check_parts(import_text(proto_with("", "", rings)), {"a chain of more than 1000 messages"});
}

TEST_CASE("a running service can be the previous schema") {
  const auto parse = [](const std::string& fields) {
    return idl::parse_protos({"t.proto"}, source_of({{"t.proto", proto_with(fields)}})).value();
  };
  const auto running = idl::import_protos(parse("string b = 2; string c = 3;"), {.expose = true}).value();
  const auto replica = idl::load_services(running).value();
  for (const bool keeps_annotations : {false, true}) {
    const auto services =
        idl::load_services(idl::import_protos(parse("string a = 1; string c = 3;"), {},
                                              {.services = {replica[0].schema()},
                                               .keeps_service_annotations = keeps_annotations})
                               .value())
            .value();
    CHECK(troupe::proto_layout::layouts_agree(replica[0].methods()[0].info.layout,
                                              services[0].methods()[0].info.layout));
    CHECK(services[0].methods()[0].expose.has_value() == keeps_annotations);
    CHECK(services[0].methods()[0].signature().starts_with("get (c :Text, a :Text)"));
  }
}

TEST_CASE("an import keeps the user's annotations, but not an idempotency that the file has dropped") {
  const std::string put = "rpc Put(M) returns (M) { option idempotency_level = IDEMPOTENT; }";
  auto schema = import_text(proto_with("string a = 1; oneof o { bool b = 2; }", put));
  schema =
      replace_once(schema, "$Proto.number(1);", "$Proto.number(1) $Troupe.affinityKey $Troupe.cost(2.5);");
  schema = replace_once(schema, "o :union", "o :union $Troupe.secret");
  schema =
      replace_once(schema, R"("Get");)", R"("Get") $Troupe.criticality(critical) $Troupe.allow("role:a");)");
  schema =
      replace_once(replace_once(schema, R"("1m")", R"("5s")"), R"(namespace("t"))", R"(namespace("mine"))");
  CHECK(import_text(proto_with("string a = 1; oneof o { bool b = 2; }", put), schema) == schema);
  CHECK(contains(schema, "$Troupe.idempotency(idempotent)"));
  CHECK_FALSE(
      contains(import_text(proto_with("string a = 1;", "rpc Put(M) returns (M);"), schema), "idempotency"));
}

TEST_CASE("names get the style of a schema") {
  check_parts(
      import_text(proto_with("int32 TTL = 1; order_line user_id = 2;", "rpc get_order(URL) returns (URL);",
                             "message order_line {} message URL {} enum State { STATE_ON_HOLD = 0; }")),
      {"getOrder @0 Url -> Url", "ttl @1", "userId @2 :OrderLine", "onHold @1"});
}

TEST_CASE("options become annotations") {
  check_parts(import_text(proto_with(""), "",
                          {.expose = true, .idempotent = {"t.S.G*"}, .timeout = std::chrono::seconds(5)}),
              {R"($Troupe.timeout("5s") $Troupe.expose(true) {)", "$Troupe.idempotency(idempotent);"});
  check_parts(import_text(proto_with(""), "", {.idempotent = {"S.Get"}}), {"no method matches 'S.Get'"});
}

TEST_CASE("an option of a later version of protobuf is ignored") {
  check_parts(import_text(proto_with("string a = 1 [debug_redact = true, deprecated = true];")),
              {"a @1 :Text"});
}

TEST_CASE("an import rejects by name what it cannot map") {
  check_parts(import_text("syntax = 'proto2'; message M { optional group Part = 1 {} }"),
              {"t.proto: M.part is a group"});
  check_parts(import_text("// A comment\nedition = '2023';"), {"t.proto uses protobuf editions"});
  check_parts(import_text("syntax = 'proto3';\nmessage M { Missing a = 1; }"),
              {"t.proto:2:13: \"Missing\" is not defined"});
  check_parts(import_text("syntax = 'proto3'; import 'other.proto';"), {"other.proto: not found"});

  const auto change = [](const std::string& before, const std::string& after) {
    return import_text(proto_with(after), import_text(proto_with(before)));
  };
  check_parts(change("int32 a = 1;", "int64 a = 1;"), {"t.M.a (field 1) has changed from Int32 to Int64"});
  check_parts(change("int32 a = 1;", "optional int32 a = 1;"), {"from Int32 to Troupe.Int32Value"});
  check_parts(change("M a = 1;", "repeated M a = 1;"), {"from message to List(message)"});
  check_parts(change("M a = 1;", "oneof o { M a = 1; }"), {"has moved into a oneof"});
  check_parts(change("oneof o { M a = 1; M b = 2; }", "oneof o { M a = 1; } oneof p { M b = 2; }"),
              {"t.M.b (field 2) has moved to another oneof"});
  check_parts(change("A a = 1; message A { int32 x = 1; }", "B a = 1; message B { int32 x = 2; }"),
              {"t.S.Get now uses a message"});
  const auto schema = import_text(proto_with("", "rpc Put(M) returns (M);"));
  check_parts(import_text(proto_with("", "rpc Put(stream M) returns (M);"), schema),
              {"t.S.Put has gained or lost a stream"});
  check_parts(import_text(proto_with(""), schema + "struct Mine {}"),
              {"t.capnp:Mine: an import would lose this declaration"});
  check_parts(
      import_text(proto_with(""), replace_once(schema, "  unknownFields", "mine @1 :Text; unknownFields")),
      {"would lose the field mine"});
}

TEST_CASE("descriptors give the same layout as files, and may lack the well-known types") {
  const imported_services from_files("everything.proto");
  auto descriptors = from_files.mappings[0]->file_descriptors();
  std::ranges::reverse(descriptors);
  const auto erase_file = [&](const std::string& name) {
    std::erase_if(descriptors, [&](const std::string& file) { return file.substr(2).starts_with(name); });
  };
  erase_file("google/protobuf/");
  const imported_services from_descriptors(idl::load_descriptors(descriptors).value());
  CHECK(from_descriptors.views.at(0).methods()[0].info.layout ==
        from_files.views[0].methods()[0].info.layout);
  erase_file("shared/common.proto");
  check_parts(idl::import_protos(idl::load_descriptors(descriptors).value()).error().message,
              {"the descriptors lack the file"});
  CHECK_FALSE(idl::load_descriptors(std::vector<std::string>{"\xff"}));
}

TEST_CASE("clients see only the mapped methods of services that share a file, and their types") {
  const imported_services all("everything.proto");
  const auto vault = service_mapping::create("lab.Vault", std::span(all.views[1].methods()).first(1)).value();
  const published_files files(std::array{all.mappings[0].get(), vault.get()});
  CHECK(files.services() == std::vector<std::string>{"grpc.health.v1.Health", "lab.Mirror", "lab.Vault"});
  CHECK(files.file_defining("lab.Vault.Open") == "everything.proto");
  CHECK(files.file_defining("lab.shared.Color") == "shared/common.proto");
  CHECK_FALSE(contains(files.descriptors_of("everything.proto").front(), "Purge"));
  check_parts(files.texts_of("everything.proto").at("everything.proto"),
              {"rpc talk_back(stream .lab.Everything)", "rpc Open("});
  const auto only_vault = published_files(std::array{vault.get()}).texts_of("everything.proto");
  CHECK_FALSE(contains(only_vault.at("everything.proto"), "Scalars"));
  check_parts(only_vault.at("shared/common.proto"), {"message Stamp"});
}

TEST_CASE("idl check compares .proto files") {
  const auto changes = [](const std::string& before, const std::string& after, bool keeps_schema) {
    const auto schema = keeps_schema ? import_text(before) : "";
    const auto read = [&](const std::string& proto) {
      return troupe::idl_check::read_release(
                 {"t.proto"}, source_of({{"t.proto", proto}, {keeps_schema ? "t.capnp" : "unused", schema}}))
          .value();
    };
    std::string lines;
    for (const auto& change : changes_between(read(before), read(after)).value())
      if (change.breaks != troupe::idl_check::breaks::nothing)
        lines += change.location + ": " + change.description + "\n";
    return lines;
  };
  const auto before = proto_with("string a = 1; sint32 b = 3; E e = 4;", "", "enum E { X = 0; Y = 2; }");
  const auto added =
      replace_once(replace_once(before, "sint32", "string c = 2; sint32"), "Y = 2", "Z = 1; Y = 2");
  CHECK(changes(before, added, true) == "");
  check_parts(changes(before, added, false), {"t.S.get: imported with another layout"});
  CHECK(changes(before, replace_once(before, "string a = 1;", ""), true) ==
        "M.a: removed from the .proto file; its ordinal stays reserved\n");
  check_parts(changes(before, replace_once(before, "sint32", "int32"), true),
              {"M.b: changed from sint32 to int32"});
  check_parts(changes(before, replace_once(before, "Y = 2", "Y = 3"), true),
              {"E.y: number changed from 2 to 3"});
}

TEST_CASE("a hand-written service can use imported structs, and an edited import is not mapped") {
  const auto proto = proto_with("fixed64 a = 7;");
  const auto imported =
      idl::import_protos(idl::parse_protos({"t.proto"}, source_of({{"t.proto", proto}})).value()).value();
  file_texts files{{"t.capnp", imported.files[0].content},
                   {"t.binpb", imported.files[1].content},
                   {"mine.capnp", R"(@0xd3a1c5e7f9b20468; using Troupe = import "/troupe/annotations.capnp";
                      interface Mine $Troupe.service("Mine") { m @0 (m :import "t.capnp".M); })"}};
  const auto map = [&](const char* file) {
    const auto release = troupe::idl_check::read_release({file}, source_of(files)).value();
    const auto mapping =
        service_mapping::create(release.services[0].service(), release.services[0].methods());
    return mapping ? (*mapping)->proto_text() : mapping.error().message;
  };
  check_parts(map("mine.capnp"), {"message M {\n    uint64 a = 2;\n  }"});
  files["t.capnp"] = replace_once(files["t.capnp"], "UInt64", "Text");
  check_parts(map("t.capnp"), {"t.M.a differs between the schema and its descriptors"});
}

}  // namespace
}  // namespace protobuf_test
