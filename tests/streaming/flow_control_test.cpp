// How far a stream's writer may be ahead of its reader.
#include <cstddef>
#include <cstdint>

#include <doctest/doctest.h>

#include <troupe/detail/streaming/flow_control.hpp>

using namespace troupe::streaming;

TEST_CASE("an item of any length passes while there is any credit, and then none") {
  stream_window window;
  window.sent(stream_window::first - 1);
  CHECK(window.is_open());
  window.sent(100u << 20);
  CHECK_FALSE(window.is_open());
  for (int i = 0; i < 24; ++i) window.credited(4u << 20);
  CHECK_FALSE(window.is_open());
  window.credited(4u << 20);
  CHECK(window.is_open());
}

TEST_CASE("credit is not saved up without end") {
  stream_window window;
  for (int i = 0; i < 100; ++i) window.credited(100u << 20);
  window.sent(stream_window::most);
  CHECK_FALSE(window.is_open());
}

TEST_CASE("what was read is told in halves of the window, and nothing is left out") {
  receive_window notes;
  std::size_t read = 0;
  std::size_t told = 0;
  for (int i = 0; i < 1000; ++i) {
    read += 1000;
    told += notes.read(1000);
    CHECK(read - told < stream_window::first / 2);
  }
  CHECK(notes.read(5u << 20) == read - told + (5u << 20));
}

TEST_CASE("a reader that keeps waiting for a quick writer widens the window, up to a bound") {
  receive_window notes;
  std::size_t more = 0;
  for (int i = 0; i < 100; ++i) {
    (void)notes.read(4u << 20);
    more += notes.waits();
  }
  CHECK(more == (1u << 20) - stream_window::first);
  receive_window calm;
  for (int i = 0; i < 100; ++i) {
    (void)calm.read(1000);
    CHECK(calm.waits() == 0);  // its writer has no more
  }
}

TEST_CASE("one of many streams begins with less, so that all of them together take a bounded room") {
  CHECK(stream_window::beside(0) == stream_window::first);
  CHECK(stream_window::beside(63) == stream_window::first);
  CHECK(stream_window::beside(127) == stream_window::first / 2);
  CHECK(stream_window::beside(1'000'000) == 16u << 10);
  std::size_t given = 0;
  for (std::size_t open = 0; open < 10'000; ++open) given += stream_window::beside(open);
  CHECK(given < 256u << 20);
}

TEST_CASE("whatever a stream begins with, its writer never waits for a reader that waits") {
  for (const std::uint32_t first : {16u << 10, 100u << 10, 256u << 10}) {
    CAPTURE(first);
    stream_window window(first);
    receive_window notes(first);
    std::size_t passed = 0;
    while (passed < 100u << 20) {
      std::size_t under_way = 0;
      for (; window.is_open(); under_way += 700) window.sent(700);
      REQUIRE(under_way > 0);
      passed += under_way;
      for (; under_way > 0; under_way -= 700) window.credited(notes.read(700));
      window.credited(notes.waits());
    }
  }
}
