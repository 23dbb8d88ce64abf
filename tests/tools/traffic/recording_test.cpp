// The file of a recording, whole and damaged.
#include "traffic/recording.hpp"

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include <doctest/doctest.h>

#include "reflection/vault.hpp"
#include "scratch_folder.hpp"

using namespace troupe;

namespace {

struct recording_fixture {
  recording_fixture() {
    auto file = traffic::recording_writer::create(path, vault::view(), 10, {"one"});
    for (const unsigned number : {3u, 1u, 3u, 2u}) {
      capnp::MallocMessageBuilder message;
      auto made = message.initRoot<admin::RecordedCall>();
      made.setCall(number);
      made.setArrivedNanos(number * 1000);
      made.setInterfaceId(capnp::typeId<vault::Vault>());
      made.getParams().initAs<vault::Vault::OpenParams>().initOwner().setName(std::to_string(number));
      made.getParams().getAs<vault::Vault::OpenParams>().setPassword("sesame");
      file->add(made, 0);
    }
    REQUIRE(file->flush());
  }

  scratch_folder folder;
  std::string path = folder.path() / "calls";
};

}  // namespace

TEST_CASE_FIXTURE(recording_fixture, "calls are read in the order of their arrival, each once") {
  const auto read = traffic::read_recording(path).value();
  CHECK(read.flaws.empty());
  CHECK(read.one_in == 10);
  REQUIRE(read.calls.size() == 3);
  CHECK(read.calls[2].arrived == 2us);
  CHECK(read.calls[2].facts().getParams().getAs<vault::Vault::OpenParams>().getOwner().getName() == "3");
}

TEST_CASE_FIXTURE(recording_fixture, "a recording is its owner's alone, and is not written over") {
  using std::filesystem::perms;
  CHECK(std::filesystem::status(path).permissions() == (perms::owner_read | perms::owner_write));
  CHECK(traffic::recording_writer::create(path, vault::view(), 1, {}).error().code == code::already_exists);
}

TEST_CASE_FIXTURE(recording_fixture, "a secret that an older replica has sent is not written") {
  std::ifstream file(path);
  CHECK(std::string(std::istreambuf_iterator<char>(file), {}).find("sesame") == std::string::npos);
}

TEST_CASE_FIXTURE(recording_fixture, "of one that is cut off the calls before are read") {
  std::filesystem::resize_file(path, std::filesystem::file_size(path) - 5);
  const auto read = traffic::read_recording(path).value();
  CHECK(read.calls.size() == 2);
  CHECK(read.flaws.size() == 1);
}

TEST_CASE_FIXTURE(recording_fixture, "whichever byte of its last call is damaged, what is read can be used") {
  std::ifstream file(path);
  const std::string whole(std::istreambuf_iterator<char>(file), {});
  for (auto at = whole.size() - 200; at < whole.size(); ++at) {
    auto damaged = whole;
    damaged[at] ^= 0x11;
    const auto read = traffic::read_recording(folder.write("damaged", damaged)).value();
    for (const auto& each : read.calls) {
      CHECK(reflection::to_json_text(each.params()));
      CHECK(each.facts().getReplica() == 0);
    }
  }
  CHECK_FALSE(traffic::read_recording(folder.write("text", "no recording at all")));
  CHECK_FALSE(traffic::read_recording(folder.path()));
}
