// Tests of `frame_splitter`. The frames must not depend on how the byte stream is divided into reads, and a
// declared frame size must cost no memory until the bytes arrive.
#include "wire/frame.hpp"

#include <algorithm>
#include <cstring>
#include <string>
#include <vector>

#include <capnp/serialize.h>
#include <doctest/doctest.h>
#include <sys/mman.h>

#include <troupe/call.capnp.h>
#include <troupe/detail/sanitizers.hpp>
#include <troupe/random.hpp>

#include "core/wire/forged_message.hpp"
#include "wire/chunks.hpp"
#include "wire/kj_errors.hpp"
#include "wire/receive_buffer.hpp"

using namespace troupe;
using wire::frame;
using wire::frame_splitter;

namespace {

constexpr std::size_t slab_bytes = wire::max_unchunked_bytes;

/// Returns a frame header that declares a size of `words`.
std::vector<std::byte> header(std::uint32_t words, std::uint32_t magic = wire::frame_magic) {
  std::vector<std::byte> bytes(8);
  std::memcpy(bytes.data(), &words, 4);
  std::memcpy(bytes.data() + 4, &magic, 4);
  return bytes;
}

void append(std::vector<std::byte>& output, const std::vector<std::byte>& bytes) {
  output.insert(output.end(), bytes.begin(), bytes.end());
}

/// Returns an encoded frame with a body of `words` 8-byte words. Each word holds `mark` and the word's index,
/// so that `has_contents` can verify the frame.
std::vector<std::byte> frame_of(std::uint32_t words, std::uint32_t mark) {
  auto bytes = header(words);
  for (std::uint32_t i = 0; i < words; ++i) {
    const std::uint32_t word[2] = {mark, i};
    const auto* first = reinterpret_cast<const std::byte*>(word);
    bytes.insert(bytes.end(), first, first + 8);
  }
  return bytes;
}

// Returns true if `actual` is word-aligned and has the contents that `frame_of(words, mark)` produces.
bool has_contents(const frame& actual, std::uint32_t words, std::uint32_t mark) {
  if (actual.words.size() != words || reinterpret_cast<std::uintptr_t>(actual.words.data()) % 8 != 0)
    return false;
  for (std::uint32_t i = 0; i < words; ++i) {
    std::uint32_t word[2];
    std::memcpy(word, &actual.words[i], 8);
    if (word[0] != mark || word[1] != i) return false;
  }
  return true;
}

/// Feeds `bytes` to the splitter as a socket would. Each read is limited by the read buffer and by
/// `read_size`.
result<void> feed(frame_splitter& splitter, std::span<const std::byte> bytes, std::vector<frame>& frames,
                  std::size_t read_size = ~std::size_t{0}) {
  while (!bytes.empty()) {
    const auto buffer = splitter.read_buffer();
    REQUIRE(buffer.size() >= 4096);
    const auto size = std::min({buffer.size(), bytes.size(), read_size});
    std::memcpy(buffer.data(), bytes.data(), size);
    bytes = bytes.subspan(size);
    if (auto status = splitter.commit(size, frames); !status) return status;
  }
  return {};
}

frame_splitter make_splitter(std::uint32_t max_words = 8u << 20) {
  return frame_splitter(wire::frame_limits{.max_message_size = max_words * sizeof(capnp::word)});
}

/// Feeds enough data at once that the splitter uses read buffers of the full size from now on.
void grow_read_buffer(frame_splitter& splitter) {
  std::vector<frame> frames;
  REQUIRE(feed(splitter, frame_of(1000, 0), frames));
}

}  // namespace

TEST_CASE("the same frames result wherever the byte stream is split") {
  std::vector<std::byte> stream;
  for (const std::uint32_t words : {1u, 7u, 2u}) append(stream, frame_of(words, words));
  for (std::size_t split_point = 1; split_point < stream.size(); ++split_point) {
    CAPTURE(split_point);
    auto splitter = make_splitter();
    std::vector<frame> frames;
    REQUIRE(feed(splitter, std::span(stream).first(split_point), frames));
    REQUIRE(feed(splitter, std::span(stream).subspan(split_point), frames));
    REQUIRE(frames.size() == 3);
    CHECK(has_contents(frames[0], 1, 1));
    CHECK(has_contents(frames[1], 7, 7));
    CHECK(has_contents(frames[2], 2, 2));
  }
}

TEST_CASE("the same frames result if the bytes arrive one at a time") {
  std::vector<std::byte> stream;
  for (std::uint32_t i = 1; i <= 40; ++i) append(stream, frame_of(i, i));
  auto splitter = make_splitter();
  std::vector<frame> frames;
  REQUIRE(feed(splitter, stream, frames, 1));
  REQUIRE(frames.size() == 40);
  for (std::uint32_t i = 1; i <= 40; ++i) CHECK(has_contents(frames[i - 1], i, i));
}

TEST_CASE("all frames of one read are returned together") {
  std::vector<std::byte> stream;
  for (std::uint32_t i = 1; i <= 100; ++i) append(stream, frame_of(3, i));
  auto splitter = make_splitter();
  std::vector<frame> frames;
  REQUIRE(feed(splitter, stream, frames));
  REQUIRE(frames.size() == 100);
  for (std::uint32_t i = 1; i <= 100; ++i) CHECK(has_contents(frames[i - 1], 3, i));
}

TEST_CASE("an invalid header is an error and the frames before it are still returned") {
  auto stream = frame_of(2, 5);
  append(stream, header(1, 0x20544547));  // "GET "
  auto splitter = make_splitter();
  std::vector<frame> frames;
  const auto status = feed(splitter, stream, frames);
  REQUIRE_FALSE(status);
  CHECK(status.error().code == code::invalid_argument);
  CHECK(status.error().message.find("protocol") != std::string::npos);
  REQUIRE(frames.size() == 1);
  CHECK(has_contents(frames[0], 2, 5));
}

TEST_CASE("an empty or oversized frame is rejected as soon as its header arrives") {
  for (const std::uint32_t words : {0u, 129u, 1u << 31, 0xffffffffu}) {
    CAPTURE(words);
    auto splitter = make_splitter(128);
    std::vector<frame> frames;
    const auto status = feed(splitter, header(words), frames);
    REQUIRE_FALSE(status);
    CHECK(status.error().code == (words == 0 ? code::invalid_argument : code::resource_exhausted));
    CHECK(status.error().message.find(words == 0 ? "empty" : "over the limit of 1 KiB") != std::string::npos);
    CHECK(frames.empty());
  }
  auto splitter = make_splitter(128);
  std::vector<frame> frames;
  REQUIRE(feed(splitter, frame_of(128, 9), frames));
  REQUIRE(frames.size() == 1);
  CHECK(has_contents(frames[0], 128, 9));
}

TEST_CASE("a large frame is read in small pieces into a buffer that never moves") {
  constexpr std::uint32_t words = 400'000;
  const auto bytes = frame_of(words, 1);
  auto splitter = make_splitter();
  std::vector<frame> frames;
  REQUIRE(feed(splitter, std::span(bytes).first(8), frames));
  const auto buffer = splitter.read_buffer();
  CHECK(buffer.size() < 2 * slab_bytes);
  REQUIRE(feed(splitter, std::span(bytes).subspan(8), frames, 1000));
  REQUIRE(frames.size() == 1);
  CHECK(reinterpret_cast<const std::byte*>(frames[0].words.data()) == buffer.data());
}

#if !TROUPE_HAS_TSAN  // Read buffers are never reused under ThreadSanitizer, so each one fills up.
TEST_CASE("a connection keeps a small read buffer until more than 4 KiB arrive at once") {
  auto splitter = make_splitter();
  std::vector<frame> frames;
  for (std::uint32_t i = 0; i < 1000; ++i) {
    REQUIRE(feed(splitter, frame_of(100, i), frames));
    REQUIRE(splitter.read_buffer().size() <= 8u << 10);
  }
  grow_read_buffer(splitter);
  CHECK(splitter.read_buffer().size() == slab_bytes);
}
#endif

TEST_CASE("the read buffer does not grow before the handshake is complete") {
  frame_splitter splitter({}, frame_splitter::sender::handshake_pending);
  std::vector<std::byte> stream;
  for (std::uint32_t i = 0; i < 1000; ++i) append(stream, frame_of(10, i));
  std::vector<frame> frames;
  REQUIRE(feed(splitter, stream, frames));
  CHECK(splitter.read_buffer().size() <= 8u << 10);
}

TEST_CASE("a frame with a 64 KiB payload stays in the buffer that it was read into") {
  auto splitter = make_splitter();
  grow_read_buffer(splitter);
  std::vector<frame> frames;
  const auto* const buffer = splitter.read_buffer().data();
  REQUIRE(feed(splitter, frame_of((64 << 10) / 8 + 20, 1), frames));
  REQUIRE(frames.size() == 1);
  CHECK(reinterpret_cast<const std::byte*>(frames[0].words.data()) == buffer + wire::header_bytes);
}

TEST_CASE("a large frame arrives intact for any read size") {
  constexpr std::uint32_t words = 400'000;
  auto stream = frame_of(3, 1);
  append(stream, frame_of(words, 2));
  append(stream, frame_of(4, 3));
  for (const std::size_t read_size : {std::size_t{1} << 22, std::size_t{70'000}, std::size_t{4099}}) {
    CAPTURE(read_size);
    auto splitter = make_splitter();
    std::vector<frame> frames;
    REQUIRE(feed(splitter, stream, frames, read_size));
    REQUIRE(frames.size() == 3);
    CHECK(has_contents(frames[0], 3, 1));
    CHECK(has_contents(frames[1], words, 2));
    CHECK(has_contents(frames[2], 4, 3));
    frames.clear();
    // The splitter does not keep the large buffer for the lifetime of the connection.
    CHECK(splitter.read_buffer().size() <= slab_bytes);
  }
}

TEST_CASE("a slab is reused only after all of its frames are released") {
  constexpr std::uint32_t words = 7000;  // Large enough that the frame is not copied out of the read buffer.
  auto splitter = make_splitter(words);
  std::vector<frame> frames;
  REQUIRE(feed(splitter, frame_of(words, 1), frames));
  const auto* const first = splitter.read_buffer().data();
  // `frames[0]` still refers to the read buffer (slab), so the next read must start after it.
  CHECK(reinterpret_cast<const std::byte*>(frames[0].words.data() + words) == first);
  frames.clear();
#if !TROUPE_HAS_TSAN  // Read buffers are never reused under ThreadSanitizer.
  CHECK(splitter.read_buffer().data() == first - std::size_t{8} * (words + 1));
#endif
  // Frames that the test still holds must keep their contents while later frames fill more read buffers.
  std::vector<frame> held;
  const auto size_of = [](std::uint32_t i) { return i % 100 == 0 ? words : 50; };
  for (std::uint32_t i = 0; i < 2000; ++i) REQUIRE(feed(splitter, frame_of(size_of(i), i), held, 333));
  REQUIRE(held.size() == 2000);
  for (std::uint32_t i = 0; i < 2000; ++i) {
    CAPTURE(i);
    REQUIRE(has_contents(held[i], size_of(i), i));
  }
}

TEST_CASE("frames outlive the splitter") {
  std::vector<frame> frames;
  {
    auto splitter = make_splitter();
    REQUIRE(feed(splitter, frame_of(100, 7), frames));
  }
  REQUIRE(frames.size() == 1);
  CHECK(has_contents(frames[0], 100, 7));
}

TEST_CASE("messages with one or many segments survive framing") {
  for (const capnp::uint segment_words : {4u, 64u, 4096u}) {
    wire::test::forged_request request({"shop.Cart"}, 1, wire::test::fixed_segments(segment_words));
    request.text = "shop.Front";
    for (auto part : {request.extension(), request.payload()}) {
      auto metadata = part.initAs<wire::idl::RequestExtension>().initMetadata(20);
      for (capnp::uint i = 0; i < 20; ++i) metadata[i].setKey("key-" + std::to_string(i));
      metadata[19].setValue("last");
    }
    const auto message = request.message();
    std::vector<std::byte> bytes;
    wire::append_frame(bytes, message);
    CHECK(bytes.size() == message.frame_bytes());
    CHECK(bytes.size() == wire::header_bytes + 8 * message.words());
    // Writing the head and then each segment of the payload, as `writev` would, must produce the same bytes
    // as `append_frame`.
    std::vector<std::byte> pieces;
    message.append_head(pieces);
    for (const auto& segment : message.payload()) {
      const auto segment_bytes = wire::bytes_of(segment);
      pieces.insert(pieces.end(), segment_bytes.begin(), segment_bytes.end());
    }
    CHECK(pieces == bytes);
    auto splitter = make_splitter();
    std::vector<frame> frames;
    REQUIRE(feed(splitter, bytes, frames, 5));
    REQUIRE(frames.size() == 1);
    frames.push_back(wire::copy_to_frame(message));
    for (const auto& received : frames) {
      const wire::message opened(received, {});
      const auto head = wire::read_request_head(opened);
      CHECK(head.service_key == wire::service_key_of("shop.Cart"));
      CHECK(head.chain == "shop.Front");
      CHECK(wire::read_metadata(opened, "key-19") == "last");
      CHECK(head.params.getAs<wire::idl::RequestExtension>().getMetadata()[19].getKey() == "key-19");
    }
  }
}

#if !TROUPE_HAS_TSAN  // Read buffers are never reused under ThreadSanitizer.
TEST_CASE("holding a small frame does not keep a read buffer alive") {
  auto splitter = make_splitter(1 << 20);
  grow_read_buffer(splitter);
  std::vector<frame> frames;
  REQUIRE(feed(splitter, frame_of(20, 1), frames, slab_bytes));
  const auto* const buffer = splitter.read_buffer().data();
  for (std::uint32_t i = 2; i <= 50; ++i) {
    REQUIRE(feed(splitter, frame_of(1000, i), frames, slab_bytes));
    CHECK(splitter.read_buffer().data() == buffer);
  }
  CHECK(has_contents(frames[0], 20, 1));
  CHECK(has_contents(frames[1], 1000, 2));
}
#endif

TEST_CASE("the splitter does not keep a reference to the buffer of a large frame") {
  auto splitter = make_splitter(1 << 20);
  std::vector<frame> frames;
  REQUIRE(feed(splitter, frame_of(100'000, 1), frames, slab_bytes));
  REQUIRE(frames.size() == 1);
  CHECK(frames[0].storage.use_count() == 1);
}

TEST_CASE("a large receive buffer is returned to the kernel if many are allocated at once") {
  constexpr std::size_t words = 2u << 20;  // 16 MiB
  std::vector<std::shared_ptr<capnp::word[]>> buffers(5);
  for (auto& buffer : buffers) buffer = wire::allocate_receive_buffer(words);
  void* const address = buffers.back().get();
  unsigned char resident = 0;
  REQUIRE(::mincore(address, 1, &resident) == 0);
  buffers.pop_back();
  CHECK(::mincore(address, 1, &resident) != 0);  // The buffer is no longer mapped.
}

TEST_CASE("random byte strings crash neither the splitter nor the reader") {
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
          wire::test::forged_request message({"shop.Cart"}, random(), {.first_words = 32});
          message.extension_fields().setOnBehalfOf("client:web");
          message.payload().setAs<capnp::Text>("parameters");
          const auto frame_start = bytes.size();
          wire::append_frame(bytes, message);
          const auto flips = random.below(4);
          for (std::uint32_t flip = 0; flip < flips; ++flip)
            bytes[frame_start + 8 +
                  random.below(static_cast<std::uint32_t>(bytes.size() - frame_start - 8))] =
                static_cast<std::byte>(random());
        }
      }
    }
    auto splitter = make_splitter(256);
    std::vector<frame> frames;
    (void)feed(splitter, bytes, frames, 1 + random.below(200));
    for (const auto& received : frames) {
      REQUIRE(received.words.size() >= 1);
      REQUIRE(received.words.size() <= 256);
      (void)wire::catch_kj_errors("noise", [&] {
        const wire::message opened(received, {});
        if (opened.kind() != wire::frame_kind::request) return;
        (void)wire::read_request_head(opened).params.targetSize();
        (void)opened.extension().targetSize();
      });
    }
  }
}

TEST_CASE("errors from Cap'n Proto name the exceeded limit and omit the assertion's expression") {
  capnp::MallocMessageBuilder message;
  message.initRoot<wire::idl::RequestExtension>().initUser().setSubject("ann");
  const auto words = capnp::messageToFlatArray(message);
  const auto read = [&](const capnp::ReaderOptions& limits) {
    return wire::catch_kj_errors("a request", [&] {
      capnp::FlatArrayMessageReader reader(words, limits);
      while (true) (void)reader.getRoot<wire::idl::RequestExtension>().getUser().getSubject().size();
    });
  };
  CHECK(read({.traversalLimitInWords = 1 << 10}).error().message.find("more than its size") !=
        std::string::npos);
  CHECK(read({.nestingLimit = 1}).error().message.find("nested too deeply") != std::string::npos);
  const auto assertion_result = wire::catch_kj_errors("it", [] { KJ_REQUIRE(1 > 2, "the order is wrong"); });
  CHECK(assertion_result.error().message.find("it: the order is wrong") == 0);
}
