// Tests for the memory that the items of a stream may take in the gateway.
#include "gateway/stream_memory.hpp"

#include <memory>

#include <doctest/doctest.h>

namespace troupe::gateway::stream_memory_test {

constexpr std::size_t mebibyte = 1u << 20;

TEST_CASE("stream items of any size are counted, and a small one fits even in a full pool") {
  const auto memory = std::make_shared<runtime::budget>(16 * mebibyte);
  const auto pool = std::make_shared<http::eviction_pool>(memory, SIZE_MAX, 1, [] {});
  http::eviction_pool::member request(*pool, {}, [] {});
  auto stream = std::make_shared<stream_memory>(request);
  const auto admit = stream->admission(stream_memory::part::item);
  CHECK(!admit(8 * mebibyte));
  CHECK(admit(4 * mebibyte));
  CHECK(memory->used() > 4 * mebibyte);
  stream->release_item(4 * mebibyte);
  request.resize(32 * mebibyte);
  CHECK((!admit(40'000) && admit(100)));
  request.resize(0);
  stream->release_item(100);
  CHECK(memory->used() == 0);
  for (int i = 0; i < 2000; ++i) REQUIRE(admit(1000));
  CHECK(memory->used() > 2'000'000);
  stream = nullptr;
  CHECK(memory->used() == 0);
  CHECK(!admit(1000));
}

}  // namespace troupe::gateway::stream_memory_test
