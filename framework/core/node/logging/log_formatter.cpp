#include "node/logging/log_formatter.hpp"

#include <array>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <string>
#include <string_view>

#include <spdlog/pattern_formatter.h>

#include <troupe/ids.hpp>

#include "base/escape.hpp"
#include "base/json_writer.hpp"
#include "base/rpc/log_context.hpp"

namespace troupe {

namespace {

using spdlog::details::log_msg;

std::string_view view_of(spdlog::string_view_t text) { return {text.data(), text.size()}; }

/// Formats lines for human readers:
///
///   2026-12-24 14:05:09.123 info  [cart-1 0f3c91d2a7b4e865-1000001] 3 reserved
class text_formatter final : public spdlog::formatter {
 public:
  void format(const log_msg& line, spdlog::memory_buf_t& buffer) override {
    constexpr std::size_t max_prefix_bytes = 300;  // Reserved for the time, the level and the names.
    const auto name = rpc::log_context::parse(view_of(line.logger_name)).display_name();
    const auto text = escape_log_entry(view_of(line.payload));
    auto sanitized = line;
    sanitized.logger_name = name;
    sanitized.payload = std::string_view(text).substr(0, max_log_line_bytes - max_prefix_bytes);
    pattern_.format(sanitized, buffer);
    line.color_range_start = sanitized.color_range_start;
    line.color_range_end = sanitized.color_range_end;
  }
  std::unique_ptr<spdlog::formatter> clone() const override { return std::make_unique<text_formatter>(); }

 private:
  spdlog::pattern_formatter pattern_{"%Y-%m-%d %H:%M:%S.%e %^%-5l%$ [%n] %v"};
};

/// Formats a time as RFC 3339, in UTC.
std::string format_timestamp(spdlog::log_clock::time_point timestamp) {
  const auto micros =
      std::chrono::duration_cast<std::chrono::microseconds>(timestamp.time_since_epoch()).count() % 1'000'000;
  const auto seconds = spdlog::log_clock::to_time_t(timestamp);
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  std::array<char, 64> text{};
  const auto length = std::strftime(text.data(), text.size(), "%Y-%m-%dT%H:%M:%S", &parts);
  std::snprintf(text.data() + length, text.size() - length, ".%06dZ", static_cast<int>(micros));
  return text.data();
}

/// Formats each line as a JSON object. Trace fields use OpenTelemetry's names (`trace_id`, `span_id`).
class json_formatter final : public spdlog::formatter {
 public:
  void format(const log_msg& line, spdlog::memory_buf_t& buffer) override {
    const auto origin = rpc::log_context::parse(view_of(line.logger_name));
    json_object fields;
    fields.add("time", format_timestamp(line.time));
    fields.add("level", view_of(spdlog::level::to_string_view(line.level)));
    fields.add("node", origin.node);
    if (!origin.call.empty()) fields.add("call_id", origin.call);
    if (origin.trace) fields.add("trace_id", origin.trace.id()).add("span_id", to_hex(origin.trace.span));
    auto message = view_of(line.payload);
    std::string text;
    do {  // Halve the message until the line fits. Escaping can turn one byte into six.
      text = json_object(fields).add("message", message).text();
      message = message.substr(0, message.size() / 2);
    } while (text.size() >= max_log_line_bytes);
    text += '\n';
    buffer.append(text.data(), text.data() + text.size());
  }
  std::unique_ptr<spdlog::formatter> clone() const override { return std::make_unique<json_formatter>(); }
};

}  // namespace

std::unique_ptr<spdlog::formatter> make_log_formatter(log_format format) {
  if (format == log_format::json) return std::make_unique<json_formatter>();
  return std::make_unique<text_formatter>();
}

}  // namespace troupe
