// Long messages in pieces: whatever their order and their segments, the same messages come together.
#include "wire/chunks.hpp"

#include <algorithm>
#include <cstring>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <capnp/serialize.h>
#include <doctest/doctest.h>

#include <troupe/base/random.hpp>
#include <troupe/call.capnp.h>
#include <troupe/detail/wire/call.hpp>
#include <troupe/detail/wire/message.hpp>
#include <troupe/detail/wire/stream.hpp>
#include <troupe/wire/frame.hpp>

#include "wire/chunk_offers.hpp"

using namespace troupe;
using wire::chunk_writer;
using wire::frame;
using wire::test::append_next;

namespace {

struct letter {
  explicit letter(std::size_t bytes, std::uint8_t mark, capnp::uint segment = 64)
      : message(
            std::make_shared<capnp::MallocMessageBuilder>(segment, capnp::AllocationStrategy::FIXED_SIZE)) {
    auto request = message->initRoot<wire::idl::Frame>().initRequest();
    request.setCallId(mark);
    auto body = request.getParams().initAs<capnp::Data>(static_cast<capnp::uint>(bytes));
    std::memset(body.begin(), mark, body.size());
  }
  std::shared_ptr<capnp::MallocMessageBuilder> message;
};

struct seen {
  std::uint64_t id = 0;
  std::size_t bytes = 0;
};

/// What the frame holds; no bytes where one of them is another than its id.
seen read(const frame& what) {
  capnp::FlatArrayMessageReader reader(kj::arrayPtr(what.words.data(), what.words.size()));
  const auto request = reader.getRoot<wire::idl::Frame>().getRequest();
  const auto body = request.getParams().getAs<capnp::Data>();
  const bool is_whole =
      std::all_of(body.begin(), body.end(), [&](kj::byte each) { return each == request.getCallId(); });
  return {request.getCallId(), is_whole ? body.size() : 0};
}

/// The other end of a link.
struct other_end {
  explicit other_end(const wire::frame_limits& limits = {}) : splitter(limits) {
    splitter.complete_handshake(wire::feature_set::all());
  }
  result<void> take(std::span<const std::byte> bytes, std::size_t at_most = ~std::size_t{0}) {
    while (!bytes.empty()) {
      const auto space = splitter.read_buffer();
      const auto size = std::min({space.size(), bytes.size(), at_most});
      std::memcpy(space.data(), bytes.data(), size);
      bytes = bytes.subspan(size);
      if (auto done = splitter.commit(size, arrived); !done) return done;
    }
    return {};
  }
  wire::frame_splitter splitter;
  std::vector<frame> arrived;
};

std::vector<std::byte> chunk(std::uint32_t words, std::uint32_t number, std::uint32_t message,
                             std::size_t payload) {
  const std::uint32_t head[4] = {words, wire::chunk_magic, number, message};
  std::vector<std::byte> bytes(16 + payload);
  std::memcpy(bytes.data(), head, sizeof head);
  return bytes;
}

}  // namespace

TEST_CASE("the long message with the least left goes first, and short ones go between its chunks") {
  chunk_writer out;
  std::vector<std::byte> link;
  const letter first(300'000, 1), second(1'000'000, 2, 100'000), third(70'000, 3);
  for (const auto* each : {&first, &second, &third}) out.add(*each->message, each->message, 0);
  CHECK(out.bytes() > 1'370'000);
  for (std::uint8_t mark = 100; !out.empty(); ++mark) {
    append_next(out, link);
    wire::append_frame(link, *letter(10, mark).message);
  }
  CHECK(out.bytes() == 0);
  for (const std::size_t at_most : {std::size_t{1} << 20, std::size_t{4099}, std::size_t{7}}) {
    CAPTURE(at_most);
    other_end end;
    REQUIRE(end.take(link, at_most));
    std::map<std::uint64_t, std::size_t> place;
    for (const auto& each : end.arrived) {
      const auto what = read(each);
      CHECK(what.bytes == (what.id == 1 ? 300'000 : what.id == 2 ? 1'000'000 : what.id == 3 ? 70'000 : 10));
      place.emplace(what.id, place.size());
    }
    CHECK(place[100] == 0);      // before all of them
    CHECK(place[3] < place[1]);  // though it came last
    CHECK(place[1] < place[2]);
  }
}

TEST_CASE("a sender's partial messages together stay smaller than its largest message") {
  chunk_writer out;
  other_end end;
  for (std::uint64_t i = 0; i < 40 || !out.empty(); ++i) {
    if (i < 40) {
      const letter next(1'000'000 - i % 8 * 120'000, 1);
      out.add(*next.message, next.message, i);
    }
    std::vector<std::byte> link;
    for (int chunks = 0; chunks < 2 && !out.empty(); ++chunks) append_next(out, link);
    REQUIRE(end.take(link, link.size()));
    REQUIRE(end.splitter.partial_bytes() < 1'001'000);
  }
  CHECK(end.arrived.size() == 40);
}

TEST_CASE("a discarded message is not counted or delivered, and the messages around it are intact") {
  chunk_writer out;
  std::vector<std::byte> link;
  const letter discarded(1'000'000, 1), kept(300'000, 2);
  out.add(*discarded.message, discarded.message, 1);
  for (int i = 0; i < 3; ++i) append_next(out, link);
  out.add(*kept.message, kept.message, 2);
  for (int i = 0; i < 7; ++i) append_next(out, link);
  SUBCASE("the sender completes it") {
    while (!out.empty()) append_next(out, link);
  }
  SUBCASE("the sender cancels it") { REQUIRE(out.withdraw(1, link)); }
  wire::append_frame(link, *letter(10, 3).message);
  for (const std::size_t at_most : {std::size_t{1} << 20, std::size_t{4099}, std::size_t{7}}) {
    CAPTURE(at_most);
    other_end end;
    const auto start = std::span(link).first(100'001);  // ends in the middle of a chunk
    REQUIRE(end.take(start, at_most));
    CHECK(end.splitter.partial_bytes() > 90'000);
    end.splitter.filter_partial_messages([](auto, std::size_t bytes) { return bytes < 1'000'000; });
    CHECK(end.splitter.partial_bytes() == 0);
    REQUIRE(end.take(std::span(link).subspan(start.size()), at_most));
    REQUIRE(end.arrived.size() == 2);
    CHECK(read(end.arrived[0]).bytes == 300'000);
    CHECK(read(end.arrived[1]).bytes == 10);
    CHECK(end.splitter.partial_bytes() == 0);
  }
}

TEST_CASE("the attempt of a reply or an item is read from its beginning, and never from beyond it") {
  const auto check_prefixes = [](capnp::MessageBuilder& message) {
    const auto whole = wire::copy_to_frame(message);
    for (std::size_t words = 0; words < 64; ++words) {
      // A copy, so that the address sanitizer notices a read past its end.
      const auto prefix = std::make_unique<capnp::word[]>(words);
      std::memcpy(static_cast<void*>(prefix.get()), whole.words.data(), words * sizeof(capnp::word));
      CHECK(wire::peek_attempt({prefix.get(), words}).value_or(attempt_id{42}).value == 42);
    }
    CHECK(wire::peek_attempt(whole.words.first(64)).has_value());
  };
  wire::reply_envelope reply;
  reply.answers({42});
  reply.results().initAs<capnp::Data>(100'000);
  check_prefixes(reply.message());
  for (const std::size_t usual_words : {0, 20'000}) {
    wire::item_envelope item({42}, usual_words);
    item.content().initAs<capnp::Data>(100'000);
    check_prefixes(item.message());
  }
  CHECK_FALSE(wire::peek_attempt(wire::copy_to_frame(*letter(10, 1).message).words).has_value());
}

TEST_CASE("what is a little longer than some chunks takes no further one") {
  const auto chunks_of = [](std::size_t bytes) {
    chunk_writer out;
    const letter one(bytes, 1);
    out.add(*one.message, one.message, 0);
    int chunks = 0;
    std::vector<std::byte> link;
    for (; !out.empty(); ++chunks) append_next(out, link);
    other_end end;
    REQUIRE(end.take(link));
    CHECK(read(end.arrived.at(0)).bytes == bytes);
    return chunks;
  };
  CHECK(chunks_of(4 * wire::chunk_bytes) == 4);
  CHECK(chunks_of(4 * wire::chunk_bytes + 5000) == 5);
}

TEST_CASE("of chunks that are offered together, those that have not begun are overtaken") {
  constexpr auto one = wire::chunk_bytes;
  using taken_and_gone = std::pair<std::size_t, std::size_t>;
  for (const auto& each : {taken_and_gone{0, one},
                           {7, one},
                           {one, one},
                           {one + 1, 2 * one},
                           {3 * one + 16, 4 * one},
                           {5 * one, 4 * one}}) {
    CAPTURE(each.first);
    chunk_writer out;
    std::vector<std::byte> link;
    const letter slow(1'000'000, 1);
    out.add(*slow.message, slow.message, 0);
    CHECK(append_next(out, link, 4, each.first) == each.second);
    wire::append_frame(link, *letter(10, 2).message);
    while (!out.empty()) append_next(out, link, 4);
    other_end end;
    REQUIRE(end.take(link));
    CHECK(read(end.arrived.at(0)).bytes == 10);
    CHECK(read(end.arrived.at(1)).bytes == 1'000'000);
  }
}

TEST_CASE("a message of very many segments arrives whole, however many chunks are offered") {
  for (std::size_t chunks = 1; chunks <= wire::write_batch::chunks_max; ++chunks) {
    const auto message =
        std::make_shared<capnp::MallocMessageBuilder>(100, capnp::AllocationStrategy::FIXED_SIZE);
    for (auto each : message->initRoot<wire::idl::Frame>().initRequest().initMetadata(400))
      each.setValue(std::string(700 * chunks * chunks, 'v'));
    chunk_writer out;
    std::vector<std::byte> link;
    out.add(*message, message, 0);
    while (!out.empty()) append_next(out, link, chunks);
    other_end end;
    REQUIRE(end.take(link));
    const auto got = std::as_bytes(end.arrived.at(0).words);
    CHECK(std::ranges::equal(got, std::as_bytes(wire::copy_to_frame(*message).words)));
  }
}

TEST_CASE("a message may change in its first segment while it leaves, and is held until it has left") {
  chunk_writer out;
  std::vector<std::byte> link;
  letter one(200'000, 7);
  const std::weak_ptr<capnp::MallocMessageBuilder> held = one.message;
  out.add(*one.message, one.message, 5);
  append_next(out, link);
  one.message->getRoot<wire::idl::Frame>().getRequest().setCallId(8);
  one.message = nullptr;
  CHECK_FALSE(held.expired());
  while (!out.empty()) append_next(out, link);
  CHECK(held.expired());
  other_end end;
  REQUIRE(end.take(link));
  REQUIRE(end.arrived.size() == 1);
  CHECK(read(end.arrived[0]).bytes == 200'000);
}

TEST_CASE("what is withdrawn does not arrive, and costs the other end nothing") {
  chunk_writer out;
  std::vector<std::byte> link;
  for (std::uint8_t i = 1; i <= 20; ++i) {
    const letter each(100'000, i);
    out.add(*each.message, each.message, i);
  }
  append_next(out, link);
  for (const std::uint64_t tag : {1, 12, 20}) CHECK(out.withdraw(tag, link));
  CHECK_FALSE(out.withdraw(1, link));
  while (!out.empty()) append_next(out, link);
  other_end end;
  REQUIRE(end.take(link));
  CHECK(end.arrived.size() == 17);
  for (const auto& each : end.arrived) CHECK(read(each).bytes == 100'000);
}

TEST_CASE("chunks that make no sense end the link") {
  struct wrong {
    std::vector<std::byte> bytes;
    const char* why;
  };
  const wrong all[] = {
      {chunk(0, 1, 100, 0), "does not fit"},
      {chunk(1, 1, 100, 0), "does not fit"},
      {chunk(12, 1, 10, 88), "does not fit"},
      {chunk(wire::whole_bytes_max / 8, 1, 1u << 20, 0), "does not fit"},
      {chunk(2, 1, ~std::uint32_t{0}, 8), "over the limit"},
  };
  for (const auto& each : all) {
    CAPTURE(each.why);
    other_end end;
    const auto refused = end.take(each.bytes);
    REQUIRE_FALSE(refused);
    CHECK(refused.error().message.find(each.why) != std::string::npos);
  }
  other_end crowded;
  for (std::uint32_t i = 0; i < wire::chunked_messages_max; ++i) REQUIRE(crowded.take(chunk(2, i, 10, 8)));
  CHECK(crowded.take(chunk(2, 3, 10, 8)));
  CHECK_FALSE(crowded.take(chunk(2, 99, 10, 8)));
  other_end changed;
  REQUIRE(changed.take(chunk(2, 1, 10, 8)));
  CHECK_FALSE(changed.take(chunk(2, 1, 11, 8)));
  // Who has not agreed on them gets none.
  wire::frame_splitter plain(wire::frame_limits{});
  std::vector<frame> none;
  const auto bytes = chunk(2, 1, 10, 8);
  std::memcpy(plain.read_buffer().data(), bytes.data(), bytes.size());
  CHECK_FALSE(plain.commit(bytes.size(), none));
}

TEST_CASE("2,000 random mixtures of long and short messages arrive whole") {
  for (std::uint64_t seed = 1; seed <= 2000; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    chunk_writer out;
    std::vector<std::byte> link;
    std::map<std::uint64_t, std::size_t> sent;
    for (std::uint8_t mark = 1; mark < 12; ++mark) {
      const auto bytes = random.below(seed % 8 == 0 ? 600'000 : 200'000);
      const letter each(bytes, mark, 1 + random.below(3000));
      if (random.below(3) == 0) {
        wire::append_frame(link, *each.message);
      } else {
        out.add(*each.message, each.message, mark);
      }
      sent[mark] = bytes;
      for (auto left = random.below(4); left > 0 && !out.empty(); --left)
        append_next(out, link, 1 + random.below(wire::write_batch::chunks_max), random.below(300'000));
      if (random.below(8) == 0 && out.withdraw(mark, link)) sent.erase(mark);
    }
    while (!out.empty()) append_next(out, link);
    other_end end;
    REQUIRE(end.take(link, 1 + random.below(100'000)));
    CHECK(end.arrived.size() == sent.size());
    for (const auto& each : end.arrived) {
      const auto what = read(each);
      CHECK(what.bytes == sent[what.id]);
    }
  }
}
