// Tests credit-based flow control, which limits how far a stream's sender can get ahead of its receiver.
#include "wire/streaming/flow_control.hpp"

#include <cstddef>
#include <cstdint>

#include <doctest/doctest.h>

using namespace troupe::streaming;

TEST_CASE("an item of any size may be sent while some credit remains") {
  stream_window window;
  window.consume(stream_window::default_initial_size - 1);
  CHECK(window.has_credit());
  window.consume(100u << 20);
  CHECK_FALSE(window.has_credit());
  for (int i = 0; i < 24; ++i) window.add_credit(4u << 20);
  CHECK_FALSE(window.has_credit());
  window.add_credit(4u << 20);
  CHECK(window.has_credit());
}

TEST_CASE("a sender cannot accumulate more credit than the maximum window") {
  stream_window window;
  for (int i = 0; i < 100; ++i) window.add_credit(100u << 20);
  window.consume(stream_window::max_size);
  CHECK_FALSE(window.has_credit());
}

TEST_CASE("the receiver returns all credit in batches of half a window") {
  receive_window receiver;
  std::size_t bytes_read = 0;
  std::size_t bytes_credited = 0;
  for (int i = 0; i < 1000; ++i) {
    bytes_read += 1000;
    bytes_credited += receiver.on_read(1000);
    CHECK(bytes_read - bytes_credited < stream_window::default_initial_size / 2);
  }
  CHECK(receiver.on_read(5u << 20) == bytes_read - bytes_credited + (5u << 20));
}

TEST_CASE("the window grows up to a limit if the receiver keeps waiting for a fast sender") {
  receive_window receiver;
  std::size_t extra_credit = 0;
  for (int i = 0; i < 100; ++i) {
    (void)receiver.on_read(4u << 20);
    extra_credit += receiver.on_drained();
  }
  CHECK(extra_credit == (1u << 20) - stream_window::default_initial_size);
  receive_window slow_stream_receiver;
  for (int i = 0; i < 100; ++i) {
    (void)slow_stream_receiver.on_read(1000);
    CHECK(slow_stream_receiver.on_drained() == 0);  // the sender is the bottleneck, not the window
  }
}

TEST_CASE("the initial window shrinks as more streams are open so that total memory stays bounded") {
  CHECK(stream_window::initial_size(0) == stream_window::default_initial_size);
  CHECK(stream_window::initial_size(63) == stream_window::default_initial_size);
  CHECK(stream_window::initial_size(127) == stream_window::default_initial_size / 2);
  CHECK(stream_window::initial_size(1'000'000) == 16u << 10);
  std::size_t total_window = 0;
  for (std::size_t open_streams = 0; open_streams < 10'000; ++open_streams)
    total_window += stream_window::initial_size(open_streams);
  CHECK(total_window < 256u << 20);
}

TEST_CASE("sender and receiver never deadlock with any initial window") {
  for (const std::uint32_t initial_size : {16u << 10, 100u << 10, 256u << 10}) {
    CAPTURE(initial_size);
    stream_window window(initial_size);
    receive_window receiver(initial_size);
    std::size_t transferred = 0;
    while (transferred < 100u << 20) {
      std::size_t in_flight = 0;
      for (; window.has_credit(); in_flight += 700) window.consume(700);
      REQUIRE(in_flight > 0);
      transferred += in_flight;
      for (; in_flight > 0; in_flight -= 700) window.add_credit(receiver.on_read(700));
      window.add_credit(receiver.on_drained());
    }
  }
}
