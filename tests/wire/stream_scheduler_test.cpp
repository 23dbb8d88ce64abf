// What streams send on one link: each in its order, all of them in turn, long items among short ones.
#include "wire/stream_scheduler.hpp"

#include <algorithm>
#include <cstring>
#include <map>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/base/random.hpp>
#include <troupe/detail/wire/message.hpp>
#include <troupe/detail/wire/stream.hpp>

#include "wire/chunk_offers.hpp"

using namespace troupe;
using wire::stream_scheduler;
using wire::test::append_next;

namespace {

std::vector<std::byte> numbered(std::uint64_t stream, std::uint64_t number, std::size_t bytes) {
  wire::item_envelope made(attempt_id{stream});
  auto content = made.content().initAs<capnp::Data>(static_cast<capnp::uint>(8 + bytes));
  std::memcpy(content.begin(), &number, sizeof number);
  std::vector<std::byte> frame;
  wire::append_frame(frame, made.message());
  return frame;
}

/// The numbers of the items that arrive, by their streams.
std::map<std::uint64_t, std::vector<std::uint64_t>> read(const std::vector<std::byte>& bytes) {
  wire::frame_splitter splitter({});
  splitter.complete_handshake(wire::feature_set::all());
  std::vector<wire::frame> frames;
  for (std::size_t at = 0; at < bytes.size();) {
    const auto space = splitter.read_buffer();
    const auto size = std::min(space.size(), bytes.size() - at);
    std::memcpy(space.data(), bytes.data() + at, size);
    REQUIRE(splitter.commit(size, frames));
    at += size;
  }
  std::map<std::uint64_t, std::vector<std::uint64_t>> seen;
  for (auto& frame : frames) {
    const wire::message message(std::move(frame), {});
    const auto said = wire::read_item(message).value();
    std::uint64_t number = 0;
    std::memcpy(&number, said.content.getAs<capnp::Data>().begin(), sizeof number);
    seen[said.of.value].push_back(number);
  }
  return seen;
}

}  // namespace

TEST_CASE("each stream keeps its order, whatever the lengths of its items") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    stream_scheduler lanes;
    std::vector<std::byte> sent;
    std::map<std::uint64_t, std::uint64_t> last;
    for (int i = 0; i < 60; ++i) {
      const auto stream = 1 + random.below(1 + seed % 4);
      lanes.add(stream, numbered(stream, ++last[stream], random.below(3) == 0 ? random.below(300'000) : 10));
      if (random.below(2) == 0) append_next(lanes, sent, 1 + random.below(4), random.below(300'000));
    }
    while (!lanes.empty()) CHECK(append_next(lanes, sent) <= wire::whole_bytes_max);
    CHECK(lanes.bytes() == 0);
    const auto seen = read(sent);
    for (const auto& [stream, count] : last) {
      REQUIRE(seen.at(stream).size() == count);
      CHECK(std::is_sorted(seen.at(stream).begin(), seen.at(stream).end()));
    }
  }
}

TEST_CASE("a short item of one stream does not wait for a long one of another") {
  stream_scheduler lanes;
  std::vector<std::byte> sent;
  lanes.add(1, numbered(1, 1, 10'000'000));
  append_next(lanes, sent);
  lanes.add(2, numbered(2, 1, 10));
  append_next(lanes, sent);
  append_next(lanes, sent);
  CHECK(read(sent) == std::map<std::uint64_t, std::vector<std::uint64_t>>{{2, {1}}});
}

TEST_CASE("several chunks of a stream leave at once only where no other stream waits") {
  for (const std::size_t bytes : {std::size_t{60'000}, std::size_t{1'000'000}}) {
    CAPTURE(bytes);
    stream_scheduler lanes;
    std::vector<std::byte> sent;
    for (std::uint64_t number = 1; number <= 8; ++number) lanes.add(1, numbered(1, number, bytes));
    CHECK(append_next(lanes, sent, 4) > 3 * wire::chunk_bytes);
    lanes.add(2, numbered(2, 1, 10));
    CHECK(append_next(lanes, sent, 4) <= wire::chunk_bytes);
    append_next(lanes, sent, 4);
    CHECK(read(sent).contains(2));
  }
}

TEST_CASE("what is left of a stream that is dropped does not leave, and the others go on") {
  for (const int before : {0, 1, 2}) {  // chunks of its long item
    CAPTURE(before);
    stream_scheduler lanes;
    std::vector<std::byte> sent;
    lanes.add(1, numbered(1, 1, 500'000));
    lanes.add(1, numbered(1, 2, 10));
    for (int i = 0; i < before; ++i) append_next(lanes, sent);
    lanes.add(2, numbered(2, 1, 400'000));
    lanes.drop(1, sent);
    lanes.drop(3, sent);
    while (!lanes.empty()) append_next(lanes, sent);
    CHECK(lanes.bytes() == 0);
    CHECK(read(sent) == std::map<std::uint64_t, std::vector<std::uint64_t>>{{2, {1}}});
  }
}
