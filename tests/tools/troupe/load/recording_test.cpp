// Tests writing and reading recording files, including damaged ones.
#include "load/recording.hpp"

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include <doctest/doctest.h>

#include <troupe/reflection/json.hpp>

#include "components/reflection/vault.hpp"
#include "support/scratch_directory.hpp"

using namespace troupe;

namespace {

struct recording_fixture {
  recording_fixture() {
    auto file = traffic::recording_writer::create(path, vault::view(), 10, {"one"});
    for (const unsigned number : {3u, 1u, 3u, 2u}) {
      capnp::MallocMessageBuilder message;
      auto entry = message.initRoot<admin::RecordedCall>();
      entry.setCall(number);
      entry.setArrivedNanos(number * 1000);
      entry.setInterfaceId(capnp::typeId<vault::zero_copy::Vault>());
      entry.getParams().initAs<vault::zero_copy::Vault::OpenParams>().initOwner().setName(
          std::to_string(number));
      entry.getParams().getAs<vault::zero_copy::Vault::OpenParams>().setPassword("sesame");
      file->add(entry, 0);
    }
    REQUIRE(file->flush());
  }

  scratch_directory scratch;
  std::string path = scratch.path() / "calls";
};

}  // namespace

TEST_CASE_FIXTURE(recording_fixture, "recorded calls are sorted by arrival time and deduplicated") {
  const auto loaded = traffic::read_recording(path).value();
  CHECK(loaded.warnings.empty());
  CHECK(loaded.sample_one_in == 10);
  REQUIRE(loaded.calls.size() == 3);
  CHECK(loaded.calls[2].arrived == 2us);
  CHECK(loaded.calls[2]
            .metadata()
            .getParams()
            .getAs<vault::zero_copy::Vault::OpenParams>()
            .getOwner()
            .getName() == "3");
}

TEST_CASE_FIXTURE(recording_fixture, "a recording is accessible only to its owner and is never overwritten") {
  using std::filesystem::perms;
  CHECK(std::filesystem::status(path).permissions() == (perms::owner_read | perms::owner_write));
  CHECK(traffic::recording_writer::create(path, vault::view(), 1, {}).error().code == code::already_exists);
}

TEST_CASE_FIXTURE(recording_fixture, "a secret field sent by a replica with an older schema is not written") {
  std::ifstream file(path);
  CHECK(std::string(std::istreambuf_iterator<char>(file), {}).find("sesame") == std::string::npos);
}

TEST_CASE_FIXTURE(recording_fixture, "a truncated recording yields its complete calls and a warning") {
  std::filesystem::resize_file(path, std::filesystem::file_size(path) - 5);
  const auto loaded = traffic::read_recording(path).value();
  CHECK(loaded.calls.size() == 2);
  CHECK(loaded.warnings.size() == 1);
}

TEST_CASE_FIXTURE(
    recording_fixture,
    "the calls loaded from a recording are usable no matter which of its last bytes is corrupt") {
  std::ifstream file(path);
  const std::string contents(std::istreambuf_iterator<char>(file), {});
  for (auto offset = contents.size() - 200; offset < contents.size(); ++offset) {
    auto damaged = contents;
    damaged[offset] ^= 0x11;
    const auto loaded = traffic::read_recording(scratch.write("damaged", damaged)).value();
    for (const auto& entry : loaded.calls) {
      CHECK(reflection::to_json_text(entry.params()));
      CHECK(entry.metadata().getReplica() == 0);
    }
  }
  CHECK_FALSE(traffic::read_recording(scratch.write("text", "no recording at all")));
  CHECK_FALSE(traffic::read_recording(scratch.path()));
}
