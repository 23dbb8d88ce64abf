// Tests for the text and JSON log formats, and for the buffer that keeps the lines recently logged during
// calls.
#include <string>

#include <doctest/doctest.h>
#include <spdlog/details/log_msg.h>

#include "base/rpc/log_context.hpp"
#include "node/logging/call_log_buffer.hpp"
#include "node/logging/stderr_sink.hpp"

using namespace troupe;

namespace {

const rpc::trace_context trace{.high = 0xab, .low = 0xcd, .span = 0xef, .flags = 1};
const std::string call_logger_name = rpc::log_context{"cart-1", "0f3c-1", trace}.logger_name();

spdlog::details::log_msg make_record(const std::string& logger_name, const std::string& text) {
  return {logger_name, spdlog::level::warn, text};
}

std::string format_line(log_format format, const std::string& logger_name, const std::string& text) {
  auto record = make_record(logger_name, text);
  record.time = spdlog::log_clock::time_point(std::chrono::microseconds(1'782'000'000'123'456));
  spdlog::memory_buf_t formatted;
  make_log_formatter(format)->format(record, formatted);
  return {formatted.data(), formatted.size()};
}

}  // namespace

TEST_CASE("the text format names the call and neutralizes newlines and control characters") {
  CHECK(format_line(log_format::text, call_logger_name, "sold out")
            .ends_with(" warning [cart-1 0f3c-1] sold out\n"));
  CHECK(format_line(log_format::text, "cart-1", "sold\nout\x1b[2J")
            .ends_with(" [cart-1] sold\n    out\\x1b[2J\n"));
}

TEST_CASE("a JSON log line is one valid object for any message") {
  const std::string prefix = R"({"time":"2026-06-21T00:00:00.123456Z","level":"warning","node":"cart-1",)";
  CHECK(format_line(log_format::json, "cart-1", "sold \"out\"\n") ==
        prefix + R"("message":"sold \"out\"\n"})" + "\n");
  CHECK(
      format_line(log_format::json, call_logger_name, "sold out") ==
      prefix +
          R"("call_id":"0f3c-1","trace_id":"00000000000000ab00000000000000cd","span_id":"00000000000000ef",)" +
          R"("message":"sold out"})" + "\n");
  CHECK(format_line(log_format::json, "cart-1", "a\xff") == prefix + "\"message\":\"a\xef\xbf\xbd\"}\n");
}

TEST_CASE("a log line never exceeds the size of an atomic pipe write") {
  for (const auto format : {log_format::text, log_format::json})
    for (const auto* unit : {"x", "\x01", "\"", "\xc3\xa9"}) {
      std::string text;
      while (text.size() < 10'000) text += unit;
      CAPTURE(unit);
      CHECK(format_line(format, call_logger_name, text).size() <= max_log_line_bytes);
      CHECK(format_line(format, call_logger_name, text).size() > max_log_line_bytes / 4);
    }
}

TEST_CASE("recent log lines of calls are buffered and can be found by trace") {
  call_log_buffer buffer;
  buffer.log(make_record("cart-1", "of no call"));
  const auto other_logger_name =
      rpc::log_context{"cart-1", "0f3c-2", {.high = 1, .low = 1, .span = 1}}.logger_name();
  buffer.log(make_record(call_logger_name, "first"));
  buffer.log(make_record(other_logger_name, "of another"));
  buffer.log(make_record(call_logger_name, std::string(5000, 'x')));
  auto found = buffer.find_by_trace(trace);
  REQUIRE(found.size() == 2);
  CHECK(found[0].message == "first");
  CHECK(found[0].call == "0f3c-1");
  CHECK(found[0].trace.span == 0xef);
  CHECK(found[1].message.size() == call_log_buffer::max_message_bytes);
  for (std::size_t i = 1; i < call_log_buffer::max_lines; ++i)
    buffer.log(make_record(other_logger_name, "flood"));
  found = buffer.find_by_trace(trace);
  REQUIRE(found.size() == 1);
  CHECK(found[0].message[0] == 'x');
}
