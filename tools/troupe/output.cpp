#include "output.hpp"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <nlohmann/json.hpp>

#include <unistd.h>

#include "base/did_you_mean.hpp"

namespace troupe::command {

namespace {

bool is_color_enabled() {
  static const bool enabled = ::isatty(STDOUT_FILENO) == 1 && std::getenv("NO_COLOR") == nullptr;
  return enabled;
}

const char* ansi_color_code(color value) {
  switch (value) {
    case color::plain:
      return "";
    case color::green:
      return "\x1b[32m";
    case color::yellow:
      return "\x1b[33m";
    case color::red:
      return "\x1b[31m";
    case color::dim:
      return "\x1b[2m";
  }
  return "";
}

std::string colorize(const cell& value) {
  if (!is_color_enabled() || value.text_color == color::plain) return value.text;
  return ansi_color_code(value.text_color) + value.text + "\x1b[0m";
}

}  // namespace

std::string pad_cell(const cell& value, std::size_t width) {
  return colorize(value) + std::string(width - std::min(width, display_width(value.text)), ' ');
}

void table::add_row(std::vector<cell> row) {
  TROUPE_INVARIANT(row.size() == columns_.size());
  for (auto& value : row) std::replace(value.text.begin(), value.text.end(), '\n', ' ');
  rows_.push_back(std::move(row));
}

void table::print() const {
  std::vector<std::vector<std::string>> lines(1);
  std::vector<align> alignments;
  for (const auto& header : columns_) {
    lines.front().push_back(colorize({header.title, color::dim}));
    alignments.push_back(header.align);
  }
  for (const auto& row : rows_) {
    auto& cells = lines.emplace_back();
    for (const auto& value : row) cells.push_back(colorize(value));
  }
  std::fputs(format_table(lines, alignments).c_str(), stdout);
}

std::string format_json(const nlohmann::ordered_json& value, layout style) {
  return escape_json_control_characters(value.dump(style == layout::pretty ? 2 : -1, ' ', false,
                                                   nlohmann::ordered_json::error_handler_t::replace));
}

void print_json(const nlohmann::ordered_json& value) {
  std::puts(format_json(value, layout::pretty).c_str());
}

void print_line(const std::string& text) { std::puts(escape_control_characters(text).c_str()); }

void print_warning(const std::string& text) {
  std::fprintf(stderr, "troupe: warning: %s\n", escape_control_characters(text).c_str());
}

void print_outcome(const common_options& common, const std::string& line,
                   const nlohmann::ordered_json& value) {
  if (common.format == format::json)
    print_json(value);
  else
    print_line(line);
}

void progress_line::show(const std::string& text) {
  last_text_ = text;
  if (::isatty(STDERR_FILENO) == 1) std::fprintf(stderr, "\r\x1b[K%s", text.c_str());
}

void progress_line::finish() {
  if (last_text_.empty()) return;
  if (::isatty(STDERR_FILENO) == 1)
    std::fputs("\n", stderr);
  else
    std::fprintf(stderr, "%s\n", last_text_.c_str());
  last_text_.clear();
}

std::string format_clock_time(std::uint64_t ago_micros) {
  using namespace std::chrono;
  const auto time = system_clock::now() - microseconds(ago_micros);
  const auto seconds = system_clock::to_time_t(time);
  std::tm local{};
  ::localtime_r(&seconds, &local);
  char text[16];
  const auto millis = duration_cast<milliseconds>(time.time_since_epoch()).count() % 1000;
  const auto length = std::strftime(text, sizeof text, "%H:%M:%S", &local);
  std::snprintf(text + length, sizeof text - length, ".%03d", static_cast<int>(millis));
  return text;
}

std::string format_fixed(double number, int digits) {
  std::array<char, 40> text{};
  std::snprintf(text.data(), text.size(), "%.*f", digits, number);
  return text.data();
}

std::string format_micros(std::uint64_t micros) {
  if (micros == 0) return "-";
  return format_duration(std::chrono::microseconds(micros));
}

color state_color(const std::string& state) {
  if (state == "running" || state == "alive" || state == "ready" || state == "healthy") return color::green;
  if (state == "exited" || state == "dead") return color::red;
  if (state == "left") return color::dim;
  return color::yellow;
}

std::string join_strings(const std::vector<std::string>& parts, const std::string& separator) {
  std::string text;
  for (const auto& part : parts) text += (text.empty() ? "" : separator) + part;
  return text;
}

std::string format_alternatives(const std::string& mistyped, const std::vector<std::string>& names) {
  if (names.empty()) return {};
  return "; available: " + join_strings(names) + did_you_mean(mistyped, {names.begin(), names.end()});
}

}  // namespace troupe::command
