// Runs the Cap'n Proto compiler with the capnpc-troupe plugin. The code for data/cart.capnp is compared with
// golden files, and error messages with the .expected files in data/rejected/. generated_code_test.cpp and
// tests/core/wire/values check how generated code behaves.
//
// Set TROUPE_UPDATE_GOLDEN=1 in the environment to regenerate the golden files, and review the diff before
// committing it.
#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>
#include <sys/wait.h>
#include <unistd.h>

#include "support/scratch_directory.hpp"

namespace fs = std::filesystem;

namespace {

const fs::path data_dir = TEST_DATA_DIR;

bool should_update_goldens() {
  const char* value = std::getenv("TROUPE_UPDATE_GOLDEN");
  return value != nullptr && std::string_view(value) == "1";
}

std::string read_file(const fs::path& path) {
  std::ifstream stream(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(stream), {}};
}

void write_file(const fs::path& path, std::string_view text) {
  fs::create_directories(path.parent_path());
  std::ofstream(path, std::ios::binary) << text;
}

/// A temporary directory for the plugin's output.
struct output_directory : scratch_directory {
  fs::path out() const { return path() / "out"; }

  std::set<std::string> written_files() const {
    std::set<std::string> names;
    for (const auto& entry : fs::recursive_directory_iterator(out()))
      if (entry.is_regular_file()) names.insert(fs::relative(entry.path(), out()).string());
    return names;
  }
};

struct compile_result {
  int exit_code;
  std::string errors;  // the plugin's stderr, without the compiler's final "plugin failed" line
};

int exit_code_of(int status) { return WIFEXITED(status) ? WEXITSTATUS(status) : -1; }

/// Compiles `schemas`, a space-separated list of paths relative to `directory`, into `scratch`.
compile_result compile(const output_directory& scratch, const fs::path& directory, std::string_view schemas) {
  fs::create_directories(scratch.out());
  const auto log = scratch.path() / "errors";
  const auto command = "cd '" + directory.string() +
                       "' && capnp compile -I '" TROUPE_IDL_DIR "' -I '" CAPNP_INCLUDE_DIRECTORY
                       "' -o'" CAPNPC_TROUPE_PATH "':'" +
                       scratch.out().string() + "' " + std::string(schemas) + " 2> '" + log.string() + "'";
  compile_result compiled;
  compiled.exit_code = exit_code_of(std::system(command.c_str()));
  compiled.errors = read_file(log);
  const auto trailer = compiled.errors.find(CAPNPC_TROUPE_PATH ": plugin failed");
  compiled.errors.resize(std::min(compiled.errors.size(), trailer));
  return compiled;
}

/// Compares `text` with the golden file, or overwrites the file if TROUPE_UPDATE_GOLDEN=1.
void check_golden(const fs::path& golden, const std::string& text) {
  if (should_update_goldens()) return write_file(golden, text);
  INFO("golden: ", golden.string(), "; set TROUPE_UPDATE_GOLDEN=1 to regenerate it");
  REQUIRE(fs::exists(golden));
  CHECK(text == read_file(golden));
}

/// Compiles a cart.capnp that consists of a file ID, the standard imports and `text`.
compile_result compile_text(const output_directory& scratch, std::string_view text) {
  write_file(scratch.path() / "in" / "cart.capnp",
             "@0xd5b1e7a2f0c34981;\n"
             "using Troupe = import \"/troupe/annotations.capnp\";\n"
             "using Cxx = import \"/capnp/c++.capnp\";\n" +
                 std::string(text));
  return compile(scratch, scratch.path() / "in", "cart.capnp");
}

}  // namespace

TEST_CASE("the generated code matches the golden files") {
  const output_directory scratch;
  REQUIRE(compile(scratch, data_dir, "cart.capnp").errors == "");
  for (const auto* const name : {"cart.troupe.hpp", "cart.troupe.cpp"})
    check_golden(data_dir / name, read_file(scratch.out() / name));
}

TEST_CASE("each schema gets four files, even if it declares no service") {
  const output_directory scratch;
  const auto compiled = compile(scratch, data_dir, "lib/base.capnp plain.capnp");
  CHECK(compiled.errors == "");
  CHECK(compiled.exit_code == 0);
  const std::set<std::string> expected = {"lib/base.capnp.c++",  "lib/base.capnp.h", "lib/base.troupe.cpp",
                                          "lib/base.troupe.hpp", "plain.capnp.c++",  "plain.capnp.h",
                                          "plain.troupe.cpp",    "plain.troupe.hpp"};
  CHECK(scratch.written_files() == expected);
}

TEST_CASE("a schema can keep Cap'n Proto's class names without an annotation") {
  const output_directory scratch;
  ::setenv("TROUPE_ZERO_COPY_ONLY", "d5b1e7a2f0c34981,", 1);
  CHECK(compile_text(scratch, R"($Cxx.namespace("shop"); struct Item {})").errors == "");
  ::unsetenv("TROUPE_ZERO_COPY_ONLY");
  const auto classes = read_file(scratch.out() / "cart.capnp.h");
  CHECK(classes.find("namespace shop") != std::string::npos);
  CHECK(classes.find("zero_copy") == std::string::npos);
  CHECK(read_file(scratch.out() / "cart.troupe.hpp").find("Item") == std::string::npos);
}

TEST_CASE("a log can retain its items for days") {
  const output_directory scratch;
  CHECK(compile_text(scratch, R"(interface Cart $Troupe.service("c") $Troupe.virtualActor {
    get @0 (key :Text $Troupe.affinityKey);
    struct State { log @0 :Troupe.StateLog(Text) $Troupe.retention(maxAge = "30d"); } })")
            .errors == "");
  CHECK(read_file(scratch.out() / "cart.troupe.hpp").find("duration(2592000000000000)") != std::string::npos);
}

TEST_CASE("an invalid schema is rejected with one line per error and no files are written") {
  std::vector<fs::path> schemas;
  for (const auto& entry : fs::directory_iterator(data_dir / "rejected"))
    if (entry.path().extension() == ".capnp") schemas.push_back(entry.path());
  REQUIRE(schemas.size() >= 11);
  for (const auto& schema : schemas) {
    CAPTURE(schema.filename().string());
    const output_directory scratch;
    const auto rejected = compile(scratch, data_dir / "rejected", schema.filename().string());
    CHECK(rejected.exit_code == 1);
    CHECK(rejected.errors != "");
    CHECK(scratch.written_files().empty());
    check_golden(fs::path(schema).replace_extension(".expected"), rejected.errors);
  }
}

TEST_CASE("one invalid schema prevents the output of all schemas in the same run") {
  const output_directory scratch;
  const auto rejected = compile(scratch, data_dir, "cart.capnp rejected/streaming.capnp");
  CHECK(rejected.exit_code == 1);
  CHECK(rejected.errors ==
        "rejected/streaming.capnp: Feed.push: '-> stream' is not supported; use a parameter or result of "
        "type Troupe.Stream\n");
  CHECK(scratch.written_files().empty());
}

TEST_CASE("a method annotation overrides the interface annotation and both override the default") {
  const output_directory scratch;
  const auto compiled = compile_text(scratch, R"(
interface Cart $Troupe.service("c") $Troupe.timeout("2m") $Troupe.idempotency(idempotent)
    $Troupe.criticality(sheddable) $Troupe.hedge(true) {
  inherits @0 ();
  differs @1 () $Troupe.timeout("250us") $Troupe.idempotency(none) $Troupe.criticality(critical)
      $Troupe.hedge(false);
}
interface Silent $Troupe.service("s") { silent @0 (); }
)");
  REQUIRE(compiled.errors == "");
  const auto header = read_file(scratch.out() / "cart.troupe.hpp");
  CHECK(header.find("/// inherits @0, idempotency idempotent, timeout 2 m\n") != header.npos);
  CHECK(header.find("/// differs @1, idempotency none, timeout 250 us\n") != header.npos);
  CHECK(header.find("/// silent @0, idempotency none, timeout 1 s\n") != header.npos);
  const auto source = read_file(scratch.out() / "cart.troupe.cpp");
  CHECK(source.find(R"(.name = "inherits",
     .traits = [] {
       ::troupe::rpc::method_traits traits;
       traits.idempotency = ::troupe::rpc::idempotency::idempotent;
       traits.hedge = ::troupe::rpc::hedging::on;
       traits.criticality = ::troupe::rpc::criticality::sheddable;
       traits.timeout = ::std::chrono::seconds(120);
       return traits;
)") != source.npos);
  CHECK(source.find(R"(.name = "differs",
     .traits = [] {
       ::troupe::rpc::method_traits traits;
       traits.criticality = ::troupe::rpc::criticality::critical;
       traits.timeout = ::std::chrono::microseconds(250);
       return traits;
)") != source.npos);
  CHECK(source.find(".name = \"silent\"}") != source.npos);
}

TEST_CASE("an unknown policy annotation is rejected with a list of the valid policies") {
  const output_directory scratch;
  const auto rejected = compile_text(
      scratch, R"(interface Cart $Troupe.service("c") $Troupe.policy("fastest") { get @0 (); })");
  CHECK(rejected.exit_code == 1);
  CHECK(
      rejected.errors.starts_with("cart.capnp: Cart: $Troupe.policy: unknown balancing policy \"fastest\"; "
                                  "valid policies: dynamic_score, "));
}

TEST_CASE("an inherited method keeps the annotations of the interface that declares it") {
  const output_directory scratch;
  const auto compiled = compile_text(scratch, R"(
interface Base $Troupe.timeout("5s") { base @0 (); }
interface Heir extends(Base) $Troupe.service("h") $Troupe.timeout("7s") $Troupe.idempotency(readOnly) {
  own @0 ();
}
)");
  REQUIRE(compiled.errors == "");
  const auto header = read_file(scratch.out() / "cart.troupe.hpp");
  CHECK(header.find("/// base @0, idempotency none, timeout 5 s\n") != header.npos);
  CHECK(header.find("/// own @0, idempotency readOnly, timeout 7 s\n") != header.npos);
}

TEST_CASE("a nested interface that is not a service gets no base class") {
  const output_directory scratch;
  const auto compiled = compile_text(scratch, R"(
interface Cart $Troupe.service("c") {
  get @0 ();
  interface Other(T) { any @0 (what :T) -> stream; }
}
)");
  CHECK(compiled.errors == "");
  CHECK(compiled.exit_code == 0);
  const auto header = read_file(scratch.out() / "cart.troupe.hpp");
  CHECK(header.find("class CartService") != header.npos);
  CHECK(header.find("OtherService") == header.npos);
}

TEST_CASE("input that is not a CodeGeneratorRequest is rejected") {
  const output_directory scratch;
  const auto run = [&](const std::string& input) {
    const auto log = scratch.path() / "errors";
    const auto command = input + " | '" CAPNPC_TROUPE_PATH "' 2> '" + log.string() + "'";
    const auto status = exit_code_of(std::system(command.c_str()));
    return std::pair(status, read_file(log));
  };
  for (const std::string input :
       {"printf ''", "printf 'no schema at all, but long enough for a frame'", "head -c 4096 /dev/zero"}) {
    CAPTURE(input);
    const auto [status, errors] = run(input);
    CHECK(status == 1);
    CHECK(errors.starts_with("capnpc-troupe: standard input is not a valid CodeGeneratorRequest: "));
  }
}

TEST_CASE("a schema with thousands of structs and methods compiles" * doctest::test_suite("slow")) {
  constexpr int interfaces = 300;
  std::string text;
  for (int i = 0; i < interfaces; ++i) {
    const auto number = std::to_string(i);
    for (int part = 0; part < 10; ++part)
      text += "struct S" + number + "x" + std::to_string(part) + " { text @0 :Text; }\n";
    text += "interface I" + number + " $Troupe.service(\"big.I" + number + "\") {\n";
    for (int method = 0; method < 12; ++method) {
      const auto ordinal = std::to_string(method);
      text += "  m" + ordinal + " @" + ordinal + " (a :S" + number + "x" + std::to_string(method % 10) +
              ") -> ();\n";
    }
    text += "}\n";
  }
  const output_directory scratch;
  const auto compiled = compile_text(scratch, text);
  CHECK(compiled.errors == "");
  CHECK(compiled.exit_code == 0);
}
