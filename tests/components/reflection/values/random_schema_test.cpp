// A property-based test of capnpc-troupe and the codec. For each random seed, it generates a schema and an
// older version of it, and compiles round_trip.hpp with their value types. Cap'n Proto's dynamic API writes
// the program's input and checks its output.
//
// A seed takes about 15 s, so only one runs by default. To run more, set TROUPE_SEEDS and TROUPE_FIRST_SEED.
#include "components/reflection/random_schema.hpp"

#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "components/reflection/values/older_schema.hpp"
#include "core/wire/values/messages.hpp"
#include "support/scratch_directory.hpp"

namespace {

constexpr int values_per_schema = 100;

constexpr const char* program_text = R"(
#include "newer.troupe.cpp"
#include "older.troupe.cpp"
#include "components/reflection/values/round_trip.hpp"
int main(int argc, char** argv) { return run_round_trips<newer::Root, older::Root>(argc, argv); }
)";

std::uint64_t number_from_environment(const char* name, std::uint64_t fallback) {
  const char* const text = std::getenv(name);
  return text != nullptr ? std::stoull(text) : fallback;
}

/// Gives a schema its own file ID and C++ namespace, so that one program can contain two versions.
std::string with_identity(const std::string& schema, const std::string& id, const std::string& name) {
  return id + ";\n$import \"/capnp/c++.capnp\".namespace(\"" + name + "\");" +
         schema.substr(schema.find('\n'));
}

bool run_in(const scratch_directory& directory, const std::string& command) {
  return std::system(("cd '" + directory.path().string() + "' && " + command).c_str()) == 0;
}

std::string read_file(const std::filesystem::path& path) {
  std::ifstream stream(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(stream), {}};
}

std::string find_difference(const std::string& expected, const std::string& actual,
                            capnp::StructSchema type) {
  const auto expected_root = troupe::from_message<troupe::opaque_value>(expected);
  const auto actual_root = troupe::from_message<troupe::opaque_value>(actual);
  return random_schema::find_difference(
      expected_root.reader().getAs<capnp::DynamicStruct>(type),
      actual_root.reader().getAs<capnp::DynamicStruct>(type),
      {.in_plain_fields = false, .in_union_members = false, .of_empty_lists = false});
}

void check_seed(std::uint64_t seed) {
  const auto service =
      random_schema::generate_service(seed, {.has_opaque_fields = true, .is_for_value_types = true});
  troupe::random_source random(seed);
  const auto older = make_older_schema(service.text, random);
  INFO("seed ", seed, "\nnewer schema:\n", service.text, "\nolder schema:\n", older);
  const scratch_directory directory;
  directory.write("newer.capnp", with_identity(service.text, "@0xd5c0f3a1b2e49701", "newer"));
  directory.write("older.capnp", with_identity(older, "@0xd5c0f3a1b2e49702", "older"));
  directory.write("main.cpp", program_text);
  REQUIRE(run_in(directory, GENERATE_COMMAND " newer.capnp older.capnp"));
  REQUIRE(run_in(directory, COMPILE_COMMAND " main.cpp " LINK_ARGUMENTS " -o round_trip"));

  const auto root = service.view.methods().front().params;
  std::vector<std::string> messages;
  for (int i = 0; i < values_per_schema; ++i) {
    messages.push_back(build_message([&](capnp::AnyPointer::Builder target) {
      random_schema::fill_struct(target.initAs<capnp::DynamicStruct>(root), random);
    }));
    directory.write(std::to_string(i) + ".message", messages.back());
  }
  REQUIRE(run_in(directory, "./round_trip *.message"));
  for (int i = 0; const auto& message : messages)
    REQUIRE(find_difference(message, read_file(directory.path() / (std::to_string(i++) + ".message")),
                            root) == "");
}

}  // namespace

TEST_CASE("random values survive a round trip, also through an older version of their schema") {
  const auto first = number_from_environment("TROUPE_FIRST_SEED", 1);
  const auto end = first + number_from_environment("TROUPE_SEEDS", 1);
  for (auto seed = first; seed < end; ++seed) {
    MESSAGE("seed ", seed);
    check_seed(seed);
  }
}
