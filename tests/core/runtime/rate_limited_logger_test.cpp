#include "runtime/rate_limited_logger.hpp"

#include <chrono>
#include <memory>
#include <sstream>

#include <doctest/doctest.h>
#include <spdlog/sinks/ostream_sink.h>

using namespace troupe;
using namespace std::chrono_literals;

TEST_CASE("repeated errors are logged once per second with a count of the suppressed ones") {
  std::ostringstream lines;
  const auto log =
      std::make_shared<spdlog::logger>("test", std::make_shared<spdlog::sinks::ostream_sink_mt>(lines));
  log->set_pattern("%v");
  runtime::rate_limited_logger log_error(log, "links");
  const time_point start{1h};
  for (int i = 0; i < 1000; ++i) log_error("nonsense came", start + i * 1ms);
  log_error("more nonsense came", start + 1s);
  CHECK(lines.str() == "links: nonsense came\nlinks: more nonsense came (999 earlier errors suppressed)\n");
}
