// Which pairs of versions would misread each other's messages.
#include "wire/schemas/misreads.hpp"

#include "components/gateway/protobuf/imported_service.hpp"
#include "components/gateway/protobuf/mapped_service.hpp"

namespace protobuf_test::misreads {

struct version_pair {
  std::string before, after;
  std::string finding{};  // part of the description, or empty if nothing is misread
};

/// Checks the upgrade and its rollback.
void check_pair(const version_pair& versions, const interface_view& before, const interface_view& after) {
  INFO(versions.before, " and ", versions.after);
  const auto upgrade = troupe::reflection::find_misreads(before.schema(), after.schema());
  const auto description = upgrade.empty() ? "" : upgrade.front().description;
  INFO(description);
  CHECK(upgrade.empty() == versions.finding.empty());
  CHECK(contains(description, versions.finding));
  CHECK(troupe::reflection::find_misreads(after.schema(), before.schema()).empty() == upgrade.empty());
}

TEST_CASE("a hand-written field is misread only if its bytes get another meaning") {
  const std::vector<version_pair> pairs = {
      {"a @0 :Int64;", "a @0 :Int64; b @1 :Text;"},
      {"a @0 :Int64;", "renamed @0 :Int64;"},
      {"a @0 :Text;", "union { a @0 :Text; b @1 :Int8; }"},
      {"a @0 :E; enum E { x @0; }", "a @0 :E; enum E { x @0; y @1; }"},
      {"a @0 :List(Text);", "a @0 :List(U); struct U { name @0 :Text; more @1 :Bool; }"},
      {"a @0 :U; struct U { x @0 :Int8; y @1 :Int8; }", "a @0 :U; b @1 :Text; struct U { x @0 :Int8; }"},
      {"a @0 :Int64;", "a @0 :Float64;", "T.a: changed from Int64 to Float64"},
      {"a @0 :UInt32;", "a @0 :UInt64;", "truncated"},
      {"a @0 :Int64;", "a @0 :Int64 = 1;", "T.a: default value changed"},
      {"a @0 :Int64; b @1 :Int64;", "b @0 :Int64; a @1 :Int64;", "T.a: changed from @0 to @1"},
      {"a @0 :Int64; b @1 :Text;", "b @0 :Text; c @1 :Float64;",
       "T.a: removed, and c is stored in its place"},
      {"a @0 :E; enum E { x @0; y @1; }", "a @0 :E; enum E { y @0; x @1; }", "T.E.x"},
      {"a @0 :List(List(Int8));", "a @0 :List(List(Int16));", "T.a"}};
  const auto version_with = [](const std::string& fields) {
    return compile("m @0 (value :T) -> ();", "struct T {" + fields + "}");
  };
  for (const auto& pair : pairs) check_pair(pair, version_with(pair.before), version_with(pair.after));
}

TEST_CASE("a hand-written method is misread if its ordinal or its streams change") {
  const std::vector<version_pair> pairs = {
      {"m @0 () -> ();", "renamed @0 () -> (a :Text); n @1 () -> ();"},
      {"m @0 () -> (); n @1 () -> ();", "n @0 () -> (); m @1 () -> ();", "m: changed from @0 to @1"},
      {"m @0 () -> (a :Int32);", "renamed @0 () -> (a :Text);", "m -> (a)"},
      {"m @0 () -> ();", "m @0 () -> (a :Troupe.Stream(Text));", "stream added"},
      {"m @0 () -> (a :Troupe.Stream(Text));", "m @0 () -> (a :Troupe.Stream(Data));", "m -> (a)"}};
  for (const auto& pair : pairs) check_pair(pair, compile(pair.before), compile(pair.after));
}

TEST_CASE("each method that uses a misread type is listed, and no other") {
  const std::string methods = "m @0 (a :T) -> (); n @1 (a :Text) -> (); o @2 () -> (a :List(T));";
  const auto before = compile(methods, "struct T { x @0 :Int64; }"),
             after = compile(methods, "struct T { x @0 :Text; }");
  std::string names;
  for (const auto& found : troupe::reflection::find_misreads(before.schema(), after.schema()))
    names += found.method;
  CHECK(names == "mo");
}

TEST_CASE("imported versions are compared by their field numbers") {
  const std::vector<version_pair> pairs = {
      {"string a = 1; bool b = 2;", "int64 c = 3; bool renamed = 2;"},
      {"int32 a = 1; repeated sint32 b = 2;", "optional int64 a = 1; repeated sint64 b = 2;"},
      {"string a = 1; int32 b = 2;", "bytes a = 1; E b = 2; enum E { ZERO = 0; }"},
      {"string a = 1;", "oneof o { string a = 1; bool b = 2; }"},
      {"oneof o { string a = 1; bool b = 2; }", "oneof renamed { string a = 1; bool b = 2; }"},
      {"A a = 1; message A { bytes x = 2; }", "B a = 1; message B { bool w = 1; bytes x = 2; }"},
      {"int64 a = 1;", "double a = 1;", "M.a: changed from int64 to double"},
      {"int32 a = 1;", "sint32 a = 1;", "M.a: changed from int32 to sint32"},
      {"int32 a = 1;", "uint32 a = 1;", "M.a"},
      {"fixed32 a = 1;", "float a = 1;", "M.a"},
      {"string a = 1;", "repeated string a = 1;", "M.a"},
      {"int32 a = 1;", "int32 a = 2;", "M.a: number changed from 1 to 2"},
      {"map<string, int32> a = 1;", "map<string, float> a = 1;", "map<string, float>"},
      {"bool a = 1; bool b = 2;", "oneof o { bool a = 1; bool b = 2; }", "M.b: shares a oneof"},
      {"E a = 1; enum E { Z = 0; X = 1; }", "E a = 1; enum E { Z = 0; X = 2; }", "number changed"},
      {"repeated A a = 1; message A { bool x = 1; }", "repeated A a = 1; message A { string x = 1; }",
       "A.x"}};
  const auto version_with = [](const std::string& fields) {
    const auto text =
        "syntax = 'proto3'; service S { rpc Echo(M) returns (stream M); } message M {" + fields + "}";
    return imported_services(troupe::idl::parse_protos({"t.proto"}, source_of({{"t.proto", text}})).value());
  };
  for (const auto& pair : pairs)
    check_pair(pair, version_with(pair.before).views[0], version_with(pair.after).views[0]);
}

}  // namespace protobuf_test::misreads
