// Tests for the growth of a request stream's receive window.
#include "gateway/http/upload_window.hpp"

#include <memory>
#include <vector>

#include <doctest/doctest.h>

namespace troupe::gateway::upload_window_test {

TEST_CASE("a window grows only for a fast stream, and returns its memory") {
  const auto memory = std::make_shared<runtime::budget>(256u << 20);
  {
    time_point now{};
    upload_window window(memory, now);
    CHECK_FALSE(window.on_consumed(window.size(), now += 1min));
    CHECK_FALSE(window.on_consumed(window.size() - 1, now));
    CHECK(memory->used() == 0);
    while (window.on_consumed(window.size(), now += 100ms)) continue;
    CHECK(window.size() == upload_window::max_bytes);
    CHECK(memory->used() == upload_window::max_bytes - upload_window::initial_bytes);
  }
  CHECK(memory->used() == 0);
}

TEST_CASE("the windows of any number of streams take at most a quarter of their client's memory") {
  const auto memory = std::make_shared<runtime::budget>(256u << 20);
  std::vector<upload_window> windows;
  for (int i = 0; i < 1000; ++i) {
    auto& window = windows.emplace_back(memory, time_point{});
    while (window.on_consumed(window.size(), time_point{})) continue;
  }
  CHECK(memory->used() <= memory->limit() / 4);
  CHECK(windows[30].size() > upload_window::initial_bytes);
}

}  // namespace troupe::gateway::upload_window_test
