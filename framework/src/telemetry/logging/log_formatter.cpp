#include "telemetry/logging/log_formatter.hpp"

#include <array>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <string>
#include <string_view>

#include <spdlog/pattern_formatter.h>

#include <troupe/base/ids.hpp>

#include "base/escape.hpp"
#include "base/json_writer.hpp"
#include "rpc/log_context.hpp"

namespace troupe {

namespace {

using spdlog::details::log_msg;

std::string_view view_of(spdlog::string_view_t text) { return {text.data(), text.size()}; }

/// 2026-12-24 14:05:09.123 info  [cart-1 0f3c91d2a7b4e865-1000001] 3 reserved
class text_lines final : public spdlog::formatter {
 public:
  void format(const log_msg& line, spdlog::memory_buf_t& to) override {
    constexpr std::size_t before_text = 300;  // time, level, names
    const auto name = rpc::log_context::parse(view_of(line.logger_name)).shown();
    const auto text = printable_entry(view_of(line.payload));
    auto shown = line;
    shown.logger_name = name;
    shown.payload = std::string_view(text).substr(0, log_line_bytes_max - before_text);
    pattern_.format(shown, to);
    line.color_range_start = shown.color_range_start;
    line.color_range_end = shown.color_range_end;
  }
  std::unique_ptr<spdlog::formatter> clone() const override { return std::make_unique<text_lines>(); }

 private:
  spdlog::pattern_formatter pattern_{"%Y-%m-%d %H:%M:%S.%e %^%-5l%$ [%n] %v"};
};

/// RFC 3339, in UTC.
std::string text_of(spdlog::log_clock::time_point when) {
  const auto micros =
      std::chrono::duration_cast<std::chrono::microseconds>(when.time_since_epoch()).count() % 1'000'000;
  const auto seconds = spdlog::log_clock::to_time_t(when);
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  std::array<char, 64> text{};
  const auto length = std::strftime(text.data(), text.size(), "%Y-%m-%dT%H:%M:%S", &parts);
  std::snprintf(text.data() + length, text.size() - length, ".%06dZ", static_cast<int>(micros));
  return text.data();
}

/// Names of fields as OpenTelemetry's log correlation has them, where it has any.
class json_lines final : public spdlog::formatter {
 public:
  void format(const log_msg& line, spdlog::memory_buf_t& to) override {
    const auto from = rpc::log_context::parse(view_of(line.logger_name));
    json_object fields;
    fields.add("time", text_of(line.time));
    fields.add("level", view_of(spdlog::level::to_string_view(line.level)));
    fields.add("node", from.node);
    if (!from.call.empty()) fields.add("call_id", from.call);
    if (from.trace) fields.add("trace_id", from.trace.id()).add("span_id", to_hex(from.trace.span));
    auto message = view_of(line.payload);
    std::string text;
    do {  // escaping can turn one byte into six
      text = json_object(fields).add("message", message).text();
      message = message.substr(0, message.size() / 2);
    } while (text.size() >= log_line_bytes_max);
    text += '\n';
    to.append(text.data(), text.data() + text.size());
  }
  std::unique_ptr<spdlog::formatter> clone() const override { return std::make_unique<json_lines>(); }
};

}  // namespace

std::unique_ptr<spdlog::formatter> formatter_of(log_format how) {
  if (how == log_format::json) return std::make_unique<json_lines>();
  return std::make_unique<text_lines>();
}

}  // namespace troupe
