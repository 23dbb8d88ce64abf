// The changes that `troupe idl check` reports as breaking protobuf clients.
#include "idl_check/changes.hpp"

#include "protobuf/mapped_service.hpp"

namespace protobuf_test {
namespace {

/// Compares two versions of the body of an interface, and returns one line for each `protobuf` change.
std::string protobuf_breakage(const std::string& before, const std::string& after) {
  troupe::idl_check::release old_release, new_release;
  old_release.services.push_back(compile(before));
  new_release.services.push_back(compile(after));
  std::string lines;
  const auto changes = changes_between(old_release, new_release).value();
  for (const auto& change : changes)
    if (change.breaks == troupe::idl_check::breaks::protobuf)
      lines += change.location + ": " + change.description + "\n";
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

TEST_CASE("idl check reports no protobuf change if clients keep working") {
  CHECK(struct_breakage("g :group { a @0 :S; }", "g :group { a @0 :S; b @2 :Text; } c @1 :E;") == "");
  CHECK(struct_breakage("a @0 :Text;", "union { a @0 :Text; b @1 :Void; }") == "");
  CHECK(struct_breakage("a @0 :Text;", R"(b @0 :Text $Json.name("a");)") == "");
  CHECK(protobuf_breakage("m @0 (a :A); struct A {}", "m @0 (a :B); struct B {}") == "");
  CHECK(protobuf_breakage("m @0 () -> (s :Troupe.Stream(Text));",
                          "m @0 () -> (s :Troupe.Stream(Text), error :Troupe.Error(A)); struct A {}") == "");
  CHECK(protobuf_breakage("m @0 () $Troupe.expose(false);", "n @0 () $Troupe.expose(false);") == "");
}

TEST_CASE("idl check does not repeat a wire change as a protobuf change") {
  CHECK(struct_breakage("a @0 :Text; b @1 :Text;", "a @0 :Data;") == "");
}

}  // namespace
}  // namespace protobuf_test
