// Tests of `stream_scheduler`, which multiplexes streams over one connection. It must keep the items of each
// stream in order, serve the streams round-robin, and interleave large items with small ones.
#include "wire/stream_scheduler.hpp"

#include <algorithm>
#include <cstring>
#include <map>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/random.hpp>

#include "core/wire/chunk_helpers.hpp"
#include "wire/message.hpp"
#include "wire/stream.hpp"

using namespace troupe;
using wire::stream_scheduler;
using wire::test::append_next;

namespace {

std::vector<std::byte> make_numbered_item(std::uint64_t stream, std::uint64_t number, std::size_t bytes) {
  wire::item_envelope envelope(attempt_id{stream});
  auto content = envelope.content().initAs<capnp::Data>(static_cast<capnp::uint>(8 + bytes));
  std::memcpy(content.begin(), &number, sizeof number);
  std::vector<std::byte> frame;
  wire::append_frame(frame, envelope.message());
  return frame;
}

/// Decodes `bytes` and returns the item numbers of each stream, in order of arrival.
std::map<std::uint64_t, std::vector<std::uint64_t>> decode_items(const std::vector<std::byte>& bytes) {
  wire::frame_splitter splitter({});
  splitter.complete_handshake();
  std::vector<wire::frame> frames;
  for (std::size_t offset = 0; offset < bytes.size();) {
    const auto buffer = splitter.read_buffer();
    const auto size = std::min(buffer.size(), bytes.size() - offset);
    std::memcpy(buffer.data(), bytes.data() + offset, size);
    REQUIRE(splitter.commit(size, frames));
    offset += size;
  }
  std::map<std::uint64_t, std::vector<std::uint64_t>> received;
  for (auto& frame : frames) {
    const wire::message message(std::move(frame), {});
    const auto item = wire::read_item(message).value();
    std::uint64_t number = 0;
    std::memcpy(&number, item.content.getAs<capnp::Data>().begin(), sizeof number);
    received[item.attempt.value].push_back(number);
  }
  return received;
}

}  // namespace

TEST_CASE("the items of a stream stay in order regardless of their sizes") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    stream_scheduler scheduler;
    std::vector<std::byte> sent;
    std::map<std::uint64_t, std::uint64_t> item_counts;
    for (int i = 0; i < 60; ++i) {
      const auto stream = 1 + random.below(1 + seed % 4);
      scheduler.add(stream, make_numbered_item(stream, ++item_counts[stream],
                                               random.below(3) == 0 ? random.below(300'000) : 10));
      if (random.below(2) == 0) append_next(scheduler, sent, 1 + random.below(4), random.below(300'000));
    }
    while (!scheduler.empty()) CHECK(append_next(scheduler, sent) <= wire::max_unchunked_bytes);
    CHECK(scheduler.bytes() == 0);
    const auto received = decode_items(sent);
    for (const auto& [stream, count] : item_counts) {
      REQUIRE(received.at(stream).size() == count);
      CHECK(std::is_sorted(received.at(stream).begin(), received.at(stream).end()));
    }
  }
}

TEST_CASE("a small item does not wait for a large item of another stream") {
  stream_scheduler scheduler;
  std::vector<std::byte> sent;
  scheduler.add(1, make_numbered_item(1, 1, 10'000'000));
  append_next(scheduler, sent);
  scheduler.add(2, make_numbered_item(2, 1, 10));
  append_next(scheduler, sent);
  append_next(scheduler, sent);
  CHECK(decode_items(sent) == std::map<std::uint64_t, std::vector<std::uint64_t>>{{2, {1}}});
}

TEST_CASE("the small items of many streams share a write, even if the socket accepts only part of it") {
  stream_scheduler scheduler;
  std::vector<std::byte> sent;
  for (std::uint64_t stream = 1; stream <= 1000; ++stream)
    for (std::uint64_t number = 1; number <= 2; ++number)
      scheduler.add(stream, make_numbered_item(stream, number, 100));
  const auto full_writes = scheduler.bytes() / wire::chunk_bytes;
  for (std::size_t i = 0; i <= full_writes; ++i)
    CHECK(append_next(scheduler, sent, 1, 1000) <= wire::chunk_bytes);
  CHECK(scheduler.empty());
  const auto received = decode_items(sent);
  CHECK(received.size() == 1000);
  for (const auto& [stream, numbers] : received) REQUIRE(numbers == std::vector<std::uint64_t>{1, 2});
}

TEST_CASE("several chunks of a stream are batched only if no other stream is waiting") {
  for (const std::size_t bytes : {std::size_t{60'000}, std::size_t{1'000'000}}) {
    CAPTURE(bytes);
    stream_scheduler scheduler;
    std::vector<std::byte> sent;
    for (std::uint64_t number = 1; number <= 8; ++number)
      scheduler.add(1, make_numbered_item(1, number, bytes));
    CHECK(append_next(scheduler, sent, 4) > 3 * wire::chunk_bytes);
    scheduler.add(2, make_numbered_item(2, 1, 10));
    CHECK(append_next(scheduler, sent, 4) <= wire::chunk_bytes);
    append_next(scheduler, sent, 4);
    CHECK(decode_items(sent).contains(2));
  }
}

TEST_CASE("dropping a stream discards its unsent items and does not affect other streams") {
  for (const int chunks_sent : {0, 1, 2}) {
    CAPTURE(chunks_sent);
    stream_scheduler scheduler;
    std::vector<std::byte> sent;
    scheduler.add(1, make_numbered_item(1, 1, 500'000));
    scheduler.add(1, make_numbered_item(1, 2, 10));
    for (int i = 0; i < chunks_sent; ++i) append_next(scheduler, sent);
    scheduler.add(2, make_numbered_item(2, 1, 400'000));
    scheduler.drop(1, sent);
    scheduler.drop(3, sent);
    while (!scheduler.empty()) append_next(scheduler, sent);
    CHECK(scheduler.bytes() == 0);
    CHECK(decode_items(sent) == std::map<std::uint64_t, std::vector<std::uint64_t>>{{2, {1}}});
  }
}
