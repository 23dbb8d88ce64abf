// Tests for the memory that the items of a stream may take in the gateway.
#include "gateway/stream_memory.hpp"

#include <memory>

#include <doctest/doctest.h>

namespace troupe::gateway::stream_memory_test {

constexpr std::size_t mebibyte = 1u << 20;

TEST_CASE("stream items are charged on arrival and only large ones are rejected") {
  const auto memory = std::make_shared<runtime::budget>(16 * mebibyte);
  auto stream = std::make_shared<stream_memory>(memory, false);
  const auto admit = stream->admission();
  CHECK(admit(8 * mebibyte));
  CHECK(memory->used() >= 8 * mebibyte);
  stream->release_item(8 * mebibyte);
  CHECK(memory->used() == 0);
  const runtime::permit full_budget(memory, 16 * mebibyte);
  CHECK(!admit(mebibyte));
  for (int i = 0; i < 100; ++i) CHECK(admit(1000));
  CHECK(stream->try_resize_output(2000));
  stream = nullptr;
  CHECK(memory->used() == 16 * mebibyte);
  CHECK(!admit(1000));
}

}  // namespace troupe::gateway::stream_memory_test
