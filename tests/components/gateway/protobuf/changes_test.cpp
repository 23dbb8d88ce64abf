// The changes that `troupe idl check` reports as breaking protobuf clients.
#include "idl_check/changes.hpp"

#include "components/gateway/protobuf/mapped_service.hpp"

namespace protobuf_test {
namespace {

using troupe::idl_check::breaks;

/// Compares two versions of the body of an interface, and returns one line for each change of this `kind`.
std::string protobuf_breakage(const std::string& before, const std::string& after,
                              breaks kind = breaks::protobuf) {
  troupe::idl_check::release old_release, new_release;
  old_release.services.push_back(compile(before));
  new_release.services.push_back(compile(after));
  std::string lines;
  const auto changes = changes_between(old_release, new_release).value();
  for (const auto& change : changes)
    if (change.breaks == kind) lines += change.location + ": " + change.description + "\n";
  return lines;
}

/// Like `protobuf_breakage`, for the fields of a struct `S`.
std::string struct_breakage(const std::string& before, const std::string& after) {
  const std::string rest = "} m @0 (s :S); struct Row { a @0 :Text; } enum E { a @0; }";
  return protobuf_breakage("struct S {" + before + rest, "struct S {" + after + rest);
}

TEST_CASE("idl check reports changes that are legal in Cap'n Proto but break protobuf clients") {
  const auto check = [](const std::string& lines, const std::string& expected) {
    CHECK_MESSAGE(lines.starts_with(expected), lines);
  };
  check(protobuf_breakage("m @0 ();", "n @0 ();"), "test.Lab.m: gRPC method changed from M to N");
  check(protobuf_breakage("m @0 (a :Text);", "m @0 (b :Text);"),
        "test.Lab.m(a): JSON name changed from a to b");
  check(protobuf_breakage("m @0 () -> (a :Text, n :Int8);", "m @0 () -> (n :Int8, a :Text);"),
        "test.Lab.m -> (a): field number changed from 1 to 2");
  check(protobuf_breakage("m @0 () -> (s :Troupe.Stream(Text));",
                          "m @0 () -> (s :Troupe.Stream(Text), n :Int8);"),
        "test.Lab.m: the response stream now starts with a message that has no item");
  check(protobuf_breakage("m @0 (s :Troupe.Stream(Data));", "m @0 (s :Troupe.Stream(List(UInt8)));"),
        "test.Lab.m(s): changed from bytes to LabTypes.ListOfUInt8");
  check(protobuf_breakage("m @0 (e :E); enum E { a @0; }", "m @0 (e :F); enum F { a @0; }"),
        "Service.E.a: JSON name changed from E_A to F_A");
  check(protobuf_breakage("m @0 () -> (error :Troupe.Error(A)); struct A @0xaaaaaaaa11111111 {}",
                          "m @0 () -> (error :Troupe.Error(B)); struct B @0xaaaaaaaa11111111 {}"),
        "test.Lab.m: error details changed from LabTypes.Service.A to LabTypes.Service.B");
  check(struct_breakage("a @0 :Text;", "g :group { a @0 :Text; }"), "Service.S.a: no longer field 1");
  check(struct_breakage("a @0 :Text;", "u :union { a @0 :Text; b @1 :Void; }"),
        "Service.S.a: no longer field 1");
  check(struct_breakage("g :group { a @0 :Text; b @1 :Text; }", "g :group { a @0 :Text; } b @1 :Text;"),
        "Service.S.g.b: no longer field 2");
  check(struct_breakage("a @0 :List(Text);", "union { a @0 :List(Text); b @1 :Void; }"),
        "Service.S.a: changed from repeated string to LabTypes.ListOfText");
  check(struct_breakage("a @0 :List(Text);", "a @0 :List(Row);"),
        "Service.S.a: changed from repeated string to repeated");
  check(struct_breakage("a @0 :UInt16;", "a @0 :E;"),
        "Service.S.a: changed from uint32 to LabTypes.Service.E");
}

TEST_CASE("idl check reports a method that is no longer exposed") {
  const std::string exposed = "m @0 () $Troupe.expose(true);", hidden = "m @0 () $Troupe.expose(false);";
  CHECK(protobuf_breakage(exposed, hidden).starts_with("test.Lab.m: no longer exposed"));
  CHECK(protobuf_breakage("m @0 ();", hidden).starts_with("test.Lab.m: no longer exposed"));
  CHECK(contains(protobuf_breakage(exposed, "m @0 ();"), "only if gateway.expose lists it"));
  CHECK(protobuf_breakage(hidden, exposed) == "");
  CHECK(protobuf_breakage("m @0 ();", exposed) == "");
}

TEST_CASE("idl check reports a changed JSON name of an enum value") {
  const auto breakage = [](const std::string& annotation) {
    return protobuf_breakage("m @0 (e :E); enum E { a @0; }",
                             "m @0 (e :E); enum E { a @0 " + annotation + "; }", breaks::source);
  };
  CHECK(breakage(R"($Json.name("b"))").starts_with("Service.E.a: JSON name changed from a to b"));
  CHECK(breakage(R"($Json.name("a"))") == "");
}

TEST_CASE("idl check reports no protobuf change if clients keep working") {
  CHECK(struct_breakage("g :group { a @0 :S; }", "g :group { a @0 :S; b @2 :Text; } c @1 :E;") == "");
  CHECK(struct_breakage("a @0 :Text;", "union { a @0 :Text; b @1 :Void; }") == "");
  CHECK(struct_breakage("a @0 :Text;", R"(b @0 :Text $Json.name("a");)") == "");
  CHECK(protobuf_breakage("m @0 (a :A); struct A {}", "m @0 (a :B); struct B {}") == "");
  CHECK(protobuf_breakage("m @0 () -> (s :Troupe.Stream(Text));",
                          "m @0 () -> (s :Troupe.Stream(Text), error :Troupe.Error(A)); struct A {}") == "");
  CHECK(protobuf_breakage("m @0 () $Troupe.expose(false);", "n @0 () $Troupe.expose(false);") == "");
}

TEST_CASE("idl check reports changes to optional fields, wrappers and maps") {
  const auto breakage = [](breaks kind, const std::string& before, const std::string& after) {
    return protobuf_breakage("m @0 (a :" + before + ");", "m @0 (a :" + after + ");", kind);
  };
  CHECK(breakage(breaks::behaviour, "Text", "Text $Troupe.optional")
            .starts_with("test.Lab.m(a): now optional"));
  CHECK(contains(breakage(breaks::behaviour, "Troupe.BoolValue $Troupe.optional", "Troupe.BoolValue"),
                 "no longer optional"));
  CHECK(breakage(breaks::protobuf, "Text", "Text $Troupe.optional") == "");
  CHECK(contains(
      breakage(breaks::protobuf, "Troupe.Map(Text, Text)", "Troupe.Map(Text, Text) $Troupe.optional"),
      "changed from map<string, string> to LabTypes.MapOfTextAndText"));
  CHECK(breakage(breaks::wire, "Troupe.Map(Text, Text)", "Troupe.Map(Troupe.Int8Value, Text)")
            .starts_with("test.Lab.m(a): changed from Map(Text, Text) to Map(Int8Value, Text)"));
  CHECK(breakage(breaks::wire, "Troupe.Map(Text, Troupe.Int8Value)", "Troupe.Map(Text, Troupe.Int64Value)")
            .starts_with("test.Lab.m(a): changed from Map(Text, Int8Value) to Map(Text, Int64Value)"));
  CHECK(contains(breakage(breaks::protobuf, "Troupe.Map(Text, Data)", "Troupe.Map(Text, List(UInt8))"),
                 "changed from map<string, bytes> to map<string, LabTypes.ListOfUInt8>"));
  CHECK(breakage(breaks::protobuf, "List(Int32)", "List(Troupe.Int32Value)") == "");
  for (const auto kind : {breaks::wire, breaks::behaviour, breaks::protobuf, breaks::source})
    CHECK(protobuf_breakage("m @0 (a :Troupe.Map(Text, S)); struct S {}",
                            "m @0 (a :Troupe.Map(Text, S)); struct S { b @0 :Text $Troupe.optional; }",
                            kind) == "");

  const std::string plain = "m @0 (a :W); struct W { value @0 :Bool; }";
  const std::string wrapper = "m @0 (a :W); struct W $Troupe.wrapper { value @0 :Bool; }";
  CHECK(protobuf_breakage(plain, wrapper, breaks::source) ==
        "Service.W: changed from a plain struct to a wrapper, which changes its JSON\n");
  CHECK(contains(protobuf_breakage(wrapper, plain), "changed from bool to LabTypes.Service.W"));
}

TEST_CASE("idl check does not repeat a wire change as a protobuf change") {
  CHECK(struct_breakage("a @0 :Text; b @1 :Text;", "a @0 :Data;") == "");
}

}  // namespace
}  // namespace protobuf_test
