// Framing: however the bytes are cut up, the same frames come out; and what a sender claims costs nothing
// until it has sent it.
#include <algorithm>
#include <cstring>
#include <string>
#include <vector>

#include <capnp/serialize.h>
#include <doctest/doctest.h>
#include <sys/mman.h>

#include <troupe/base/random.hpp>
#include <troupe/call.capnp.h>
#include <troupe/detail/wire/kj_errors.hpp>
#include <troupe/wire/frame.hpp>

#include "wire/receive_buffer.hpp"

using namespace troupe;
using wire::frame;
using wire::frame_splitter;

namespace {

constexpr std::size_t slab = 64 << 10;

/// A header that claims `words`.
std::vector<std::byte> header(std::uint32_t words, std::uint32_t magic = wire::frame_magic) {
  std::vector<std::byte> bytes(8);
  std::memcpy(bytes.data(), &words, 4);
  std::memcpy(bytes.data() + 4, &magic, 4);
  return bytes;
}

void append(std::vector<std::byte>& to, const std::vector<std::byte>& what) {
  to.insert(to.end(), what.begin(), what.end());
}

/// A frame of `words` words, each of which holds `mark` and its place.
std::vector<std::byte> frame_of(std::uint32_t words, std::uint32_t mark) {
  auto bytes = header(words);
  for (std::uint32_t i = 0; i < words; ++i) {
    const std::uint32_t word[2] = {mark, i};
    const auto* first = reinterpret_cast<const std::byte*>(word);
    bytes.insert(bytes.end(), first, first + 8);
  }
  return bytes;
}

bool holds(const frame& what, std::uint32_t words, std::uint32_t mark) {
  if (what.words.size() != words || reinterpret_cast<std::uintptr_t>(what.words.data()) % 8 != 0)
    return false;
  for (std::uint32_t i = 0; i < words; ++i) {
    std::uint32_t word[2];
    std::memcpy(word, &what.words[i], 8);
    if (word[0] != mark || word[1] != i) return false;
  }
  return true;
}

/// Feeds bytes as a socket would: never more than the splitter has space for, nor than `at_most` at once.
result<void> feed(frame_splitter& into, std::span<const std::byte> bytes, std::vector<frame>& out,
                  std::size_t at_most = ~std::size_t{0}) {
  while (!bytes.empty()) {
    const auto space = into.read_buffer();
    REQUIRE(space.size() >= 4096);
    const auto size = std::min({space.size(), bytes.size(), at_most});
    std::memcpy(space.data(), bytes.data(), size);
    bytes = bytes.subspan(size);
    if (auto done = into.commit(size, out); !done) return done;
  }
  return {};
}

frame_splitter splitter(std::uint32_t max_words = 8u << 20) {
  return frame_splitter(wire::frame_limits{.max_message_size = max_words * sizeof(capnp::word)});
}

}  // namespace

TEST_CASE("frames come out the same wherever the stream is cut") {
  std::vector<std::byte> stream;
  for (const std::uint32_t words : {1u, 7u, 2u}) append(stream, frame_of(words, words));
  for (std::size_t cut = 1; cut < stream.size(); ++cut) {
    CAPTURE(cut);
    auto split = splitter();
    std::vector<frame> out;
    REQUIRE(feed(split, std::span(stream).first(cut), out));
    REQUIRE(feed(split, std::span(stream).subspan(cut), out));
    REQUIRE(out.size() == 3);
    CHECK(holds(out[0], 1, 1));
    CHECK(holds(out[1], 7, 7));
    CHECK(holds(out[2], 2, 2));
  }
}

TEST_CASE("frames come out the same byte by byte") {
  std::vector<std::byte> stream;
  for (std::uint32_t i = 1; i <= 40; ++i) append(stream, frame_of(i, i));
  auto split = splitter();
  std::vector<frame> out;
  REQUIRE(feed(split, stream, out, 1));
  REQUIRE(out.size() == 40);
  for (std::uint32_t i = 1; i <= 40; ++i) CHECK(holds(out[i - 1], i, i));
}

TEST_CASE("frames that arrive in one read come out of it together") {
  std::vector<std::byte> stream;
  for (std::uint32_t i = 1; i <= 100; ++i) append(stream, frame_of(3, i));
  auto split = splitter();
  std::vector<frame> out;
  REQUIRE(feed(split, stream, out));
  REQUIRE(out.size() == 100);
  for (std::uint32_t i = 1; i <= 100; ++i) CHECK(holds(out[i - 1], 3, i));
}

TEST_CASE("bytes that are no header end the link, after the frames before them") {
  auto stream = frame_of(2, 5);
  append(stream, header(1, 0x20544547));  // "GET "
  auto split = splitter();
  std::vector<frame> out;
  const auto outcome = feed(split, stream, out);
  REQUIRE_FALSE(outcome);
  CHECK(outcome.error().code == code::invalid_argument);
  CHECK(outcome.error().message.find("protocol") != std::string::npos);
  REQUIRE(out.size() == 1);
  CHECK(holds(out[0], 2, 5));
}

TEST_CASE("lengths of zero, over the limit, and of 2^31 words are refused on their header alone") {
  for (const std::uint32_t words : {0u, 129u, 1u << 31, 0xffffffffu}) {
    CAPTURE(words);
    auto split = splitter(128);
    std::vector<frame> out;
    const auto outcome = feed(split, header(words), out);
    REQUIRE_FALSE(outcome);
    CHECK(outcome.error().code == (words == 0 ? code::invalid_argument : code::resource_exhausted));
    CHECK(outcome.error().message.find(words == 0 ? "empty" : "over the limit of 1 KiB") !=
          std::string::npos);
    CHECK(out.empty());
  }
  auto split = splitter(128);
  std::vector<frame> out;
  REQUIRE(feed(split, frame_of(128, 9), out));
  REQUIRE(out.size() == 1);
  CHECK(holds(out[0], 128, 9));
}

TEST_CASE("a long frame is never moved, and is read in short pieces") {
  constexpr std::uint32_t words = 400'000;
  const auto bytes = frame_of(words, 1);
  auto split = splitter();
  std::vector<frame> out;
  REQUIRE(feed(split, std::span(bytes).first(8), out));
  const auto space = split.read_buffer();
  CHECK(space.size() < 2 * slab);
  REQUIRE(feed(split, std::span(bytes).subspan(8), out, 1000));
  REQUIRE(out.size() == 1);
  CHECK(reinterpret_cast<const std::byte*>(out[0].words.data()) == space.data());
}

TEST_CASE("a long frame arrives whole, however it is cut into reads") {
  constexpr std::uint32_t words = 400'000;
  auto stream = frame_of(3, 1);
  append(stream, frame_of(words, 2));
  append(stream, frame_of(4, 3));
  for (const std::size_t at_most : {std::size_t{1} << 22, std::size_t{70'000}, std::size_t{4099}}) {
    CAPTURE(at_most);
    auto split = splitter();
    std::vector<frame> out;
    REQUIRE(feed(split, stream, out, at_most));
    REQUIRE(out.size() == 3);
    CHECK(holds(out[0], 3, 1));
    CHECK(holds(out[1], words, 2));
    CHECK(holds(out[2], 4, 3));
    out.clear();
    // What one long frame took is not kept for the link's life.
    CHECK(split.read_buffer().size() <= slab);
  }
}

TEST_CASE("a slab is used again only when nobody holds a frame of it") {
  constexpr std::uint32_t words = 7000;  // a smaller frame would be copied
  auto split = splitter(words);
  std::vector<frame> out;
  REQUIRE(feed(split, frame_of(words, 1), out));
  const auto* const first = split.read_buffer().data();
  // The frame is alive: the space begins after it.
  CHECK(reinterpret_cast<const std::byte*>(out[0].words.data() + words) == first);
  out.clear();
#ifndef __SANITIZE_THREAD__  // for which none is
  CHECK(split.read_buffer().data() == first - std::size_t{8} * (words + 1));
#endif
  // Held frames keep their bytes while slab after slab is filled behind them.
  std::vector<frame> held;
  const auto size_of = [](std::uint32_t i) { return i % 100 == 0 ? words : 50; };
  for (std::uint32_t i = 0; i < 2000; ++i) REQUIRE(feed(split, frame_of(size_of(i), i), held, 333));
  REQUIRE(held.size() == 2000);
  for (std::uint32_t i = 0; i < 2000; ++i) {
    CAPTURE(i);
    REQUIRE(holds(held[i], size_of(i), i));
  }
}

TEST_CASE("frames outlive the splitter") {
  std::vector<frame> out;
  {
    auto split = splitter();
    REQUIRE(feed(split, frame_of(100, 7), out));
  }
  REQUIRE(out.size() == 1);
  CHECK(holds(out[0], 100, 7));
}

TEST_CASE("messages of one and of many segments go through as they are") {
  for (const capnp::uint first : {4u, 64u, 4096u}) {
    capnp::MallocMessageBuilder message(first, capnp::AllocationStrategy::FIXED_SIZE);
    auto request = message.initRoot<wire::idl::Frame>().initRequest();
    request.setService("shop.Cart");
    auto metadata = request.initMetadata(20);
    for (capnp::uint i = 0; i < 20; ++i) metadata[i].setKey("key-" + std::to_string(i));
    std::vector<std::byte> bytes;
    wire::append_frame(bytes, message);
    CHECK(bytes.size() == wire::frame_bytes(message));
    CHECK(bytes.size() == wire::header_bytes + 8 * wire::message_words(message));
    // What goes out in pieces is the same bytes.
    std::vector<std::byte> pieces;
    wire::append_preamble(pieces, message);
    for (const auto& segment : message.getSegmentsForOutput()) {
      const auto* from = reinterpret_cast<const std::byte*>(segment.begin());
      pieces.insert(pieces.end(), from, from + segment.size() * 8);
    }
    CHECK(pieces == bytes);
    auto split = splitter();
    std::vector<frame> out;
    REQUIRE(feed(split, bytes, out, 5));
    REQUIRE(out.size() == 1);
    out.push_back(wire::copy_to_frame(message));
    for (const auto& each : out) {
      capnp::FlatArrayMessageReader reader(kj::arrayPtr(each.words.data(), each.words.size()),
                                           {.traversalLimitInWords = 1 << 20});
      const auto back = reader.getRoot<wire::idl::Frame>().getRequest();
      CHECK(back.getService() == "shop.Cart");
      CHECK(back.getMetadata()[19].getKey() == "key-19");
    }
  }
}

#ifndef __SANITIZE_THREAD__  // which never reuses a read buffer
TEST_CASE("keeping a small frame does not keep a read buffer") {
  auto split = splitter(1 << 20);
  std::vector<frame> out;
  REQUIRE(feed(split, frame_of(20, 1), out, slab));
  const auto* const buffer = split.read_buffer().data();
  for (std::uint32_t i = 2; i <= 50; ++i) {
    REQUIRE(feed(split, frame_of(1000, i), out, slab));
    CHECK(split.read_buffer().data() == buffer);
  }
  CHECK(holds(out[0], 20, 1));
  CHECK(holds(out[1], 1000, 2));
}
#endif

TEST_CASE("a link does not keep the buffer of a long frame") {
  auto split = splitter(1 << 20);
  std::vector<frame> out;
  REQUIRE(feed(split, frame_of(100'000, 1), out, slab));
  REQUIRE(out.size() == 1);
  CHECK(out[0].storage.use_count() == 1);
}

TEST_CASE("when many large messages are announced, the memory of each returns to the kernel") {
  constexpr std::size_t words = 2u << 20;  // 16 MiB
  std::vector<std::shared_ptr<capnp::word[]>> buffers(5);
  for (auto& buffer : buffers) buffer = wire::allocate_receive_buffer(words);
  void* const address = buffers.back().get();
  unsigned char resident = 0;
  REQUIRE(::mincore(address, 1, &resident) == 0);
  buffers.pop_back();
  CHECK(::mincore(address, 1, &resident) != 0);  // it is no longer mapped
}

TEST_CASE("20,000 random byte strings neither crash the splitter nor the reader") {
  for (std::uint64_t seed = 1; seed <= 20'000; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    std::vector<std::byte> bytes;
    const auto pieces = 1 + random.below(4);
    for (std::uint32_t i = 0; i < pieces; ++i) {
      switch (random.below(4)) {
        case 0: {
          std::vector<std::byte> noise(random.below(64));
          for (auto& byte : noise) byte = static_cast<std::byte>(random());
          append(bytes, noise);
          break;
        }
        case 1:
          append(bytes, header(random.below(300)));
          break;
        default: {
          capnp::MallocMessageBuilder message(32);
          auto request = message.initRoot<wire::idl::Frame>().initRequest();
          request.setService("shop.Cart");
          request.initTrace().setHigh(random());
          const auto at = bytes.size();
          wire::append_frame(bytes, message);
          const auto flips = random.below(4);
          for (std::uint32_t flip = 0; flip < flips; ++flip)
            bytes[at + 8 + random.below(static_cast<std::uint32_t>(bytes.size() - at - 8))] =
                static_cast<std::byte>(random());
        }
      }
    }
    auto split = splitter(256);
    std::vector<frame> out;
    (void)feed(split, bytes, out, 1 + random.below(200));
    for (const auto& each : out) {
      REQUIRE(each.words.size() >= 1);
      REQUIRE(each.words.size() <= 256);
      (void)wire::catching_kj("noise", [&] {
        capnp::FlatArrayMessageReader reader(kj::arrayPtr(each.words.data(), each.words.size()),
                                             {.traversalLimitInWords = 1 << 20});
        const auto root = reader.getRoot<wire::idl::Frame>();
        if (!root.isRequest()) return;
        (void)root.getRequest().getService().size();
        (void)root.getRequest().getTrace().getHigh();
        (void)root.totalSize();
      });
    }
  }
}

TEST_CASE("a limit of reading is told by its option's name, and of an assertion only what it means") {
  capnp::MallocMessageBuilder message;
  message.initRoot<wire::idl::Frame>().initRequest().setService("shop.Cart");
  const auto words = capnp::messageToFlatArray(message);
  const auto read = [&](const capnp::ReaderOptions& limits) {
    return wire::catching_kj("a request", [&] {
      capnp::FlatArrayMessageReader reader(words, limits);
      while (true) (void)reader.getRoot<wire::idl::Frame>().getRequest().getService().size();
    });
  };
  CHECK(read({.traversalLimitInWords = 1 << 10}).error().message.find("more than its size") !=
        std::string::npos);
  CHECK(read({.nestingLimit = 1}).error().message.find("connections.frames.max_nesting_depth") !=
        std::string::npos);
  const auto asserted = wire::catching_kj("it", [] { KJ_REQUIRE(1 > 2, "the order is wrong"); });
  CHECK(asserted.error().message.find("it: the order is wrong") == 0);
}
