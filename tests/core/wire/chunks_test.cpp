// Tests of splitting large messages into chunks and reassembling them, for any interleaving and segment
// layout.
#include "wire/chunks.hpp"

#include <algorithm>
#include <cstring>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/call.capnp.h>
#include <troupe/random.hpp>

#include "core/wire/chunk_helpers.hpp"
#include "core/wire/forged_message.hpp"
#include "wire/call.hpp"
#include "wire/frame.hpp"
#include "wire/message.hpp"
#include "wire/stream.hpp"

using namespace troupe;
using wire::chunk_writer;
using wire::frame;
using wire::test::append_next;
using wire::test::fixed_segments;
using wire::test::forged_request;

namespace {

// A request whose call id is `mark`, and whose parameters are `bytes` copies of `mark`.
struct test_message {
  explicit test_message(std::size_t bytes, std::uint8_t mark, capnp::uint segment = 64)
      : message(std::make_shared<forged_request>(wire::method_address{}, mark, fixed_segments(segment))) {
    auto body = message->payload().initAs<capnp::Data>(static_cast<capnp::uint>(bytes));
    std::memset(body.begin(), mark, body.size());
  }
  std::shared_ptr<forged_request> message;
};

struct message_summary {
  std::uint64_t id = 0;
  std::size_t bytes = 0;
};

/// Returns the id and payload size of a `test_message`. The size is 0 if the payload is corrupt.
message_summary summarize(const frame& received) {
  const wire::message opened(received, {});
  const auto request = wire::read_request_head(opened);
  const auto mark = request.attempt.call.value;
  const auto body = request.params.getAs<capnp::Data>();
  const bool is_intact = std::all_of(body.begin(), body.end(), [&](kj::byte value) { return value == mark; });
  return {mark, is_intact ? body.size() : 0};
}

/// The receiving end of a connection. It reassembles the bytes passed to `feed` into `frames`.
struct chunk_receiver {
  explicit chunk_receiver(const wire::frame_limits& limits = {}) : splitter(limits) {
    splitter.complete_handshake();
  }
  result<void> feed(std::span<const std::byte> bytes, std::size_t read_size = ~std::size_t{0}) {
    while (!bytes.empty()) {
      const auto buffer = splitter.read_buffer();
      const auto size = std::min({buffer.size(), bytes.size(), read_size});
      std::memcpy(buffer.data(), bytes.data(), size);
      bytes = bytes.subspan(size);
      if (auto status = splitter.commit(size, frames); !status) return status;
    }
    return {};
  }
  wire::frame_splitter splitter;
  std::vector<frame> frames;
};

std::vector<std::byte> make_chunk(std::uint32_t words, std::uint32_t number, std::uint32_t message_words,
                                  std::size_t payload) {
  const std::uint32_t header_fields[4] = {words, wire::chunk_magic, number, message_words};
  std::vector<std::byte> bytes(16 + payload);
  std::memcpy(bytes.data(), header_fields, sizeof header_fields);
  return bytes;
}

}  // namespace

TEST_CASE("the message with the fewest unsent bytes goes first and small frames go between chunks") {
  chunk_writer writer;
  std::vector<std::byte> stream;
  const test_message first(300'000, 1), second(1'000'000, 2, 100'000), third(70'000, 3);
  for (const auto* pending : {&first, &second, &third}) writer.add(*pending->message, pending->message, 0);
  CHECK(writer.bytes() > 1'370'000);
  for (std::uint8_t mark = 100; !writer.empty(); ++mark) {
    append_next(writer, stream);
    wire::append_frame(stream, *test_message(10, mark).message);
  }
  CHECK(writer.bytes() == 0);
  for (const std::size_t read_size : {std::size_t{1} << 20, std::size_t{4099}, std::size_t{7}}) {
    CAPTURE(read_size);
    chunk_receiver receiver;
    REQUIRE(receiver.feed(stream, read_size));
    std::map<std::uint64_t, std::size_t> position;
    for (const auto& received : receiver.frames) {
      const auto summary = summarize(received);
      CHECK(summary.bytes == (summary.id == 1   ? 300'000
                              : summary.id == 2 ? 1'000'000
                              : summary.id == 3 ? 70'000
                                                : 10));
      position.emplace(summary.id, position.size());
    }
    CHECK(position[100] == 0);         // The first small frame precedes all large messages.
    CHECK(position[3] < position[1]);  // Message 3 was added last, but is the smallest.
    CHECK(position[1] < position[2]);
  }
}

TEST_CASE("an endless series of smaller messages does not starve a large one") {
  chunk_writer writer;
  const test_message large(1'000'000, 1), smaller(100'000, 2);
  writer.add(*large.message, large.message, 1);
  for (std::vector<std::byte> stream; stream.size() < 8'000'000; append_next(writer, stream))
    while (smaller.message.use_count() <= 2) writer.add(*smaller.message, smaller.message, 2);
  CHECK(large.message.use_count() == 1);  // The writer has released it.
}

TEST_CASE("a smaller message overtakes a standing queue of large ones") {
  chunk_writer writer;
  const test_message large(1'000'000, 1), smaller(100'000, 2);
  std::vector<std::byte> stream;
  for (; stream.size() < 8'200'000; append_next(writer, stream))
    while (large.message.use_count() <= 4) writer.add(*large.message, large.message, 1);
  writer.add(*smaller.message, smaller.message, 2);
  for (int chunks = 0; chunks < 2; ++chunks) append_next(writer, stream);
  CHECK(smaller.message.use_count() == 1);
}

TEST_CASE("the total size of a sender's partial messages stays below that of its largest message") {
  chunk_writer writer;
  chunk_receiver receiver;
  for (std::uint64_t i = 0; i < 40 || !writer.empty(); ++i) {
    if (i < 40) {
      const test_message next(1'000'000 - i % 8 * 120'000, 1);
      writer.add(*next.message, next.message, i);
    }
    std::vector<std::byte> stream;
    for (int chunks = 0; chunks < 2 && !writer.empty(); ++chunks) append_next(writer, stream);
    REQUIRE(receiver.feed(stream, stream.size()));
    REQUIRE(receiver.splitter.partial_bytes() < 1'001'000);
  }
  CHECK(receiver.frames.size() == 40);
}

TEST_CASE("a discarded message is neither counted nor delivered and the other messages are intact") {
  chunk_writer writer;
  std::vector<std::byte> stream;
  const test_message discarded(1'000'000, 1), kept(300'000, 2);
  writer.add(*discarded.message, discarded.message, 1);
  for (int i = 0; i < 3; ++i) append_next(writer, stream);
  writer.add(*kept.message, kept.message, 2);
  for (int i = 0; i < 7; ++i) append_next(writer, stream);
  SUBCASE("the sender completes it") {
    while (!writer.empty()) append_next(writer, stream);
  }
  SUBCASE("the sender cancels it") { REQUIRE(writer.cancel(1, stream)); }
  wire::append_frame(stream, *test_message(10, 3).message);
  for (const std::size_t read_size : {std::size_t{1} << 20, std::size_t{4099}, std::size_t{7}}) {
    CAPTURE(read_size);
    chunk_receiver receiver;
    const auto start = std::span(stream).first(100'001);  // This prefix ends in the middle of a chunk.
    REQUIRE(receiver.feed(start, read_size));
    CHECK(receiver.splitter.partial_bytes() > 90'000);
    receiver.splitter.filter_partial_messages([](auto, std::size_t bytes) { return bytes < 1'000'000; });
    CHECK(receiver.splitter.partial_bytes() == 0);
    REQUIRE(receiver.feed(std::span(stream).subspan(start.size()), read_size));
    REQUIRE(receiver.frames.size() == 2);
    CHECK(summarize(receiver.frames[0]).bytes == 300'000);
    CHECK(summarize(receiver.frames[1]).bytes == 10);
    CHECK(receiver.splitter.partial_bytes() == 0);
  }
}

TEST_CASE("the attempt id of a reply or item is read from a prefix without reading past its end") {
  const auto check_prefixes = [](const wire::outgoing_message& message) {
    const auto full_frame = wire::copy_to_frame(message);
    for (std::size_t words = 0; words < 64; ++words) {
      // Copy the prefix so that AddressSanitizer detects a read past its end.
      const auto prefix = std::make_unique<capnp::word[]>(words);
      std::memcpy(static_cast<void*>(prefix.get()), full_frame.words.data(), words * sizeof(capnp::word));
      CHECK(wire::peek_attempt({prefix.get(), words}).value_or(attempt_id{42}).value == 42);
    }
    CHECK(wire::peek_attempt(full_frame.words.first(64)).has_value());
  };
  wire::reply_envelope reply;
  reply.set_attempt_id({42});
  reply.results().initAs<capnp::Data>(100'000);
  check_prefixes(reply.message());
  for (const std::size_t expected_words : {0, 20'000}) {
    wire::item_envelope item({42}, expected_words);
    item.content().initAs<capnp::Data>(100'000);
    check_prefixes(item.message());
  }
  CHECK_FALSE(wire::peek_attempt(wire::copy_to_frame(*test_message(10, 1).message).words).has_value());
}

TEST_CASE("a message slightly larger than a multiple of the chunk size needs no extra chunk") {
  const auto count_chunks = [](std::size_t bytes) {
    chunk_writer writer;
    const test_message large(bytes, 1);
    writer.add(*large.message, large.message, 0);
    int chunks = 0;
    std::vector<std::byte> stream;
    for (; !writer.empty(); ++chunks) append_next(writer, stream);
    chunk_receiver receiver;
    REQUIRE(receiver.feed(stream));
    CHECK(summarize(receiver.frames.at(0)).bytes == bytes);
    return chunks;
  };
  CHECK(count_chunks(4 * wire::chunk_bytes) == 4);
  CHECK(count_chunks(4 * wire::chunk_bytes + 5000) == 5);
}

TEST_CASE("a small frame overtakes the chunks of a batch that have not started to be written") {
  constexpr auto chunk_size = wire::chunk_bytes;
  using accepted_and_appended = std::pair<std::size_t, std::size_t>;
  for (const auto& sizes : {accepted_and_appended{0, chunk_size},
                            {7, chunk_size},
                            {chunk_size, chunk_size},
                            {chunk_size + 1, 2 * chunk_size},
                            {3 * chunk_size + 16, 4 * chunk_size},
                            {5 * chunk_size, 4 * chunk_size}}) {
    CAPTURE(sizes.first);
    chunk_writer writer;
    std::vector<std::byte> stream;
    const test_message large(1'000'000, 1);
    writer.add(*large.message, large.message, 0);
    CHECK(append_next(writer, stream, 4, sizes.first) == sizes.second);
    wire::append_frame(stream, *test_message(10, 2).message);
    while (!writer.empty()) append_next(writer, stream, 4);
    chunk_receiver receiver;
    REQUIRE(receiver.feed(stream));
    CHECK(summarize(receiver.frames.at(0)).bytes == 10);
    CHECK(summarize(receiver.frames.at(1)).bytes == 1'000'000);
  }
}

TEST_CASE("a message with very many segments arrives intact for every batch size") {
  for (std::size_t chunks = 1; chunks <= wire::write_batch::max_chunks; ++chunks) {
    const auto message = std::make_shared<forged_request>(wire::method_address{}, 1, fixed_segments(100));
    for (auto entry : message->payload().initAs<wire::idl::RequestExtension>().initMetadata(400))
      entry.setValue(std::string(700 * chunks * chunks, 'v'));
    chunk_writer writer;
    std::vector<std::byte> stream;
    writer.add(*message, message, 0);
    while (!writer.empty()) append_next(writer, stream, chunks);
    chunk_receiver receiver;
    REQUIRE(receiver.feed(stream));
    const auto received = std::as_bytes(receiver.frames.at(0).words);
    CHECK(std::ranges::equal(received, std::as_bytes(wire::copy_to_frame(*message).words)));
  }
}

TEST_CASE("a message is kept alive until it is sent and its header may change meanwhile") {
  chunk_writer writer;
  std::vector<std::byte> stream;
  test_message large(200'000, 7);
  const std::weak_ptr<forged_request> weak_message = large.message;
  writer.add(*large.message, large.message, 5);
  append_next(writer, stream);
  large.message->header.call = 8;
  large.message = nullptr;
  CHECK_FALSE(weak_message.expired());
  while (!writer.empty()) append_next(writer, stream);
  CHECK(weak_message.expired());
  chunk_receiver receiver;
  REQUIRE(receiver.feed(stream));
  REQUIRE(receiver.frames.size() == 1);
  CHECK(summarize(receiver.frames[0]).bytes == 200'000);
}

TEST_CASE("a cancelled message is not delivered and the other messages are intact") {
  chunk_writer writer;
  std::vector<std::byte> stream;
  for (std::uint8_t i = 1; i <= 20; ++i) {
    const test_message pending(100'000, i);
    writer.add(*pending.message, pending.message, i);
  }
  append_next(writer, stream);
  for (const std::uint64_t tag : {1, 12, 20}) CHECK(writer.cancel(tag, stream));
  CHECK_FALSE(writer.cancel(1, stream));
  while (!writer.empty()) append_next(writer, stream);
  chunk_receiver receiver;
  REQUIRE(receiver.feed(stream));
  CHECK(receiver.frames.size() == 17);
  for (const auto& received : receiver.frames) CHECK(summarize(received).bytes == 100'000);
}

TEST_CASE("an invalid chunk is a connection error") {
  struct invalid_chunk {
    std::vector<std::byte> bytes;
    const char* expected_error;
  };
  const invalid_chunk cases[] = {
      {make_chunk(0, 1, 100, 0), "its size is out of range or inconsistent"},
      {make_chunk(1, 1, 100, 0), "its size is out of range or inconsistent"},
      {make_chunk(12, 1, 10, 88), "its size is out of range or inconsistent"},
      {make_chunk(wire::max_unchunked_bytes / 8, 1, 1u << 20, 0), "its size is out of range or inconsistent"},
      {make_chunk(2, 1, ~std::uint32_t{0}, 8), "over the limit"},
  };
  for (const auto& test_case : cases) {
    CAPTURE(test_case.expected_error);
    chunk_receiver receiver;
    const auto status = receiver.feed(test_case.bytes);
    REQUIRE_FALSE(status);
    CHECK(status.error().message.find(test_case.expected_error) != std::string::npos);
  }
  chunk_receiver too_many_messages;
  for (std::uint32_t i = 0; i < wire::max_chunked_messages; ++i)
    REQUIRE(too_many_messages.feed(make_chunk(2, i, 10, 8)));
  CHECK(too_many_messages.feed(make_chunk(2, 3, 10, 8)));
  CHECK_FALSE(too_many_messages.feed(make_chunk(2, 99, 10, 8)));
  chunk_receiver size_changed;
  REQUIRE(size_changed.feed(make_chunk(2, 1, 10, 8)));
  CHECK_FALSE(size_changed.feed(make_chunk(2, 1, 11, 8)));
  // A receiver rejects chunks until the handshake is complete.
  wire::frame_splitter before_handshake(wire::frame_limits{});
  std::vector<frame> frames;
  const auto bytes = make_chunk(2, 1, 10, 8);
  std::memcpy(before_handshake.read_buffer().data(), bytes.data(), bytes.size());
  CHECK_FALSE(before_handshake.commit(bytes.size(), frames));
}

TEST_CASE("random mixtures of large and small messages arrive intact" * doctest::test_suite("slow")) {
  for (std::uint64_t seed = 1; seed <= 2000; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    chunk_writer writer;
    std::vector<std::byte> stream;
    std::map<std::uint64_t, std::size_t> sent;
    for (std::uint8_t mark = 1; mark < 12; ++mark) {
      const auto bytes = random.below(seed % 8 == 0 ? 600'000 : 200'000);
      const test_message pending(bytes, mark, 1 + random.below(3000));
      if (random.below(3) == 0) {
        wire::append_frame(stream, *pending.message);
      } else {
        writer.add(*pending.message, pending.message, mark);
      }
      sent[mark] = bytes;
      for (auto writes_left = random.below(4); writes_left > 0 && !writer.empty(); --writes_left)
        append_next(writer, stream, 1 + random.below(wire::write_batch::max_chunks), random.below(300'000));
      if (random.below(8) == 0 && writer.cancel(mark, stream)) sent.erase(mark);
    }
    while (!writer.empty()) append_next(writer, stream);
    chunk_receiver receiver;
    REQUIRE(receiver.feed(stream, 1 + random.below(100'000)));
    CHECK(receiver.frames.size() == sent.size());
    for (const auto& received : receiver.frames) {
      const auto summary = summarize(received);
      CHECK(summary.bytes == sent[summary.id]);
    }
  }
}
