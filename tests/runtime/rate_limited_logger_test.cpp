#include "runtime/rate_limited_logger.hpp"

#include <chrono>
#include <memory>
#include <sstream>

#include <doctest/doctest.h>
#include <spdlog/sinks/ostream_sink.h>

using namespace troupe;
using namespace std::chrono_literals;

TEST_CASE("what others do wrong a thousand times is two lines, which count the rest") {
  std::ostringstream lines;
  const auto log =
      std::make_shared<spdlog::logger>("test", std::make_shared<spdlog::sinks::ostream_sink_mt>(lines));
  log->set_pattern("%v");
  runtime::rate_limited_logger complain(log, "links");
  const time_point begin{1h};
  for (int i = 0; i < 1000; ++i) complain("nonsense came", begin + i * 1ms);
  complain("more nonsense came", begin + 1s);
  CHECK(lines.str() ==
        "links: nonsense came\n"
        "links: more nonsense came (999 more since the last of these lines)\n");
}
