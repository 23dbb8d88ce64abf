// Lines of the log, for people and for programs.
#include "telemetry/logging/log_formatter.hpp"

#include <string>

#include <doctest/doctest.h>
#include <spdlog/details/log_msg.h>

#include "rpc/log_context.hpp"
#include "telemetry/logging/call_log_buffer.hpp"

using namespace troupe;

namespace {

const rpc::trace_context trace{.high = 0xab, .low = 0xcd, .span = 0xef, .flags = 1};
const std::string of_a_call = rpc::log_context{"cart-1", "0f3c-1", trace}.text();

spdlog::details::log_msg message(const std::string& from, const std::string& text) {
  return {from, spdlog::level::warn, text};
}

std::string line(log_format how, const std::string& from, const std::string& text) {
  auto said = message(from, text);
  said.time = spdlog::log_clock::time_point(std::chrono::microseconds(1'782'000'000'123'456));
  spdlog::memory_buf_t made;
  formatter_of(how)->format(said, made);
  return {made.data(), made.size()};
}

}  // namespace

TEST_CASE("a line for people says which call it is of, and holds no line but its own") {
  CHECK(line(log_format::text, of_a_call, "sold out").ends_with(" warning [cart-1 0f3c-1] sold out\n"));
  CHECK(line(log_format::text, "cart-1", "sold\nout\x1b[2J").ends_with(" [cart-1] sold\n    out\\x1b[2J\n"));
}

TEST_CASE("a line for programs is one object of JSON, whatever is written") {
  const std::string begin = R"({"time":"2026-06-21T00:00:00.123456Z","level":"warning","node":"cart-1",)";
  CHECK(line(log_format::json, "cart-1", "sold \"out\"\n") ==
        begin + R"("message":"sold \"out\"\n"})" + "\n");
  CHECK(
      line(log_format::json, of_a_call, "sold out") ==
      begin +
          R"("call_id":"0f3c-1","trace_id":"00000000000000ab00000000000000cd","span_id":"00000000000000ef",)" +
          R"("message":"sold out"})" + "\n");
  CHECK(line(log_format::json, "cart-1", "a\xff") == begin + "\"message\":\"a\xef\xbf\xbd\"}\n");
}

TEST_CASE("no line is longer than a pipe takes at once") {
  for (const auto how : {log_format::text, log_format::json})
    for (const auto* each : {"x", "\x01", "\"", "\xc3\xa9"}) {
      std::string text;
      while (text.size() < 10'000) text += each;
      CAPTURE(each);
      CHECK(line(how, of_a_call, text).size() <= log_line_bytes_max);
      CHECK(line(how, of_a_call, text).size() > log_line_bytes_max / 4);
    }
}

TEST_CASE("the last lines of calls are kept, and found by their trace") {
  call_log_buffer kept;
  kept.log(message("cart-1", "of no call"));
  const auto other = rpc::log_context{"cart-1", "0f3c-2", {.high = 1, .low = 1, .span = 1}}.text();
  kept.log(message(of_a_call, "first"));
  kept.log(message(other, "of another"));
  kept.log(message(of_a_call, std::string(5000, 'x')));
  auto found = kept.of_trace(trace);
  REQUIRE(found.size() == 2);
  CHECK(found[0].text == "first");
  CHECK(found[0].call == "0f3c-1");
  CHECK(found[0].trace.span == 0xef);
  CHECK(found[1].text.size() == call_log_buffer::text_bytes_max);
  for (std::size_t i = 1; i < call_log_buffer::lines_max; ++i) kept.log(message(other, "flood"));
  found = kept.of_trace(trace);
  REQUIRE(found.size() == 1);
  CHECK(found[0].text[0] == 'x');
}
