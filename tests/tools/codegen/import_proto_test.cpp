// Tests the program that troupe_add_idl runs for .proto files. tests/components/gateway/protobuf tests the
// importer itself.
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include <doctest/doctest.h>

#include "import_proto/schema_parser.hpp"
#include "support/contains.hpp"
#include "support/scratch_directory.hpp"

namespace import_proto_test {

struct project : scratch_directory {
  void write_proto(const std::string& fields) const {
    std::ofstream(path() / "shop.proto") << "syntax = 'proto3'; message Order {" << fields << "}";
  }
  /// Returns the error message, which is empty on success.
  std::string run_importer(const std::string& output) const {
    const auto command = "cd '" + path().string() +
                         "' && '" IMPORT_PROTO_PATH "' shop.proto --write shop.proto --out " + output +
                         " 2>errors";
    const bool has_succeeded = std::system(command.c_str()) == 0;
    CHECK(has_succeeded == read("errors").empty());
    return read("errors");
  }
  std::string read(const std::string& name) const {
    return troupe::idl::read_from_disk(path() / name).value();
  }
};

TEST_CASE_FIXTURE(project, "a build uses the schema beside a .proto file, and fails if it is out of date") {
  write_proto("string b = 2;");
  CHECK(run_importer("build") == "");
  auto kept = read("build/shop.capnp");
  REQUIRE(kept.ends_with("$Proto.uncommitted;\n"));
  kept.erase(kept.rfind('$'));
  std::ofstream(path() / "shop.capnp") << kept;
  CHECK(run_importer("build") == "");
  CHECK(read("build/shop.capnp") == kept);
  write_proto("string a = 1; string b = 2;");
  CHECK(contains(run_importer("build"),
                 "shop.capnp is out of date; run\n  troupe idl import shop.proto --out '.'"));
  CHECK(read("shop.capnp") == kept);
}

TEST_CASE_FIXTURE(project, "a hand-written schema beside a .proto file is neither used nor overwritten") {
  write_proto("");
  std::ofstream(path() / "shop.capnp") << "mine";
  CHECK(run_importer("build") == "");
  CHECK(contains(run_importer("."), "refusing to overwrite shop.capnp"));
  CHECK(read("shop.capnp") == "mine");
}

}  // namespace import_proto_test
