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

bool is_coloured() {
  static const bool answer = ::isatty(STDOUT_FILENO) == 1 && std::getenv("NO_COLOR") == nullptr;
  return answer;
}

const char* escape_for(colour value) {
  switch (value) {
    case colour::plain:
      return "";
    case colour::green:
      return "\x1b[32m";
    case colour::yellow:
      return "\x1b[33m";
    case colour::red:
      return "\x1b[31m";
    case colour::faint:
      return "\x1b[2m";
  }
  return "";
}

std::string coloured(const cell& value) {
  if (!is_coloured() || value.shown_in == colour::plain) return value.text;
  return escape_for(value.shown_in) + value.text + "\x1b[0m";
}

}  // namespace

std::string padded(const cell& what, std::size_t width) {
  return coloured(what) + std::string(width - std::min(width, display_width(what.text)), ' ');
}

void table::add(std::vector<cell> row) {
  TROUPE_INVARIANT(row.size() == columns_.size());
  for (auto& each : row) std::replace(each.text.begin(), each.text.end(), '\n', ' ');
  rows_.push_back(std::move(row));
}

void table::print() const {
  std::vector<std::vector<std::string>> lines(1);
  std::vector<align> alignments;
  for (const auto& each : columns_) {
    lines.front().push_back(coloured({each.title, colour::faint}));
    alignments.push_back(each.align);
  }
  for (const auto& row : rows_) {
    auto& texts = lines.emplace_back();
    for (const auto& each : row) texts.push_back(coloured(each));
  }
  std::fputs(format_table(lines, alignments).c_str(), stdout);
}

std::string json_text(const nlohmann::ordered_json& value, layout how) {
  return printable_json(value.dump(how == layout::pretty ? 2 : -1, ' ', false,
                                   nlohmann::ordered_json::error_handler_t::replace));
}

void print_json(const nlohmann::ordered_json& value) { std::puts(json_text(value, layout::pretty).c_str()); }

void print_line(const std::string& text) { std::puts(printable(text).c_str()); }

void print_outcome(const common_options& common, const std::string& line,
                   const nlohmann::ordered_json& value) {
  if (common.format == format::json)
    print_json(value);
  else
    print_line(line);
}

void progress_line::show(const std::string& text) {
  shown_ = text;
  if (::isatty(STDERR_FILENO) == 1) std::fprintf(stderr, "\r\x1b[K%s", text.c_str());
}

void progress_line::end() {
  if (shown_.empty()) return;
  if (::isatty(STDERR_FILENO) == 1)
    std::fputs("\n", stderr);
  else
    std::fprintf(stderr, "%s\n", shown_.c_str());
  shown_.clear();
}

std::string clock_text(std::uint64_t ago_micros) {
  using namespace std::chrono;
  const auto at = system_clock::now() - microseconds(ago_micros);
  const auto seconds = system_clock::to_time_t(at);
  std::tm local{};
  ::localtime_r(&seconds, &local);
  char text[16];
  const auto millis = duration_cast<milliseconds>(at.time_since_epoch()).count() % 1000;
  const auto length = std::strftime(text, sizeof text, "%H:%M:%S", &local);
  std::snprintf(text + length, sizeof text - length, ".%03d", static_cast<int>(millis));
  return text;
}

std::string fixed(double number, int digits) {
  std::array<char, 40> text{};
  std::snprintf(text.data(), text.size(), "%.*f", digits, number);
  return text.data();
}

std::string duration_text(std::uint64_t micros) {
  if (micros == 0) return "-";
  return format_duration(std::chrono::microseconds(micros));
}

colour colour_of_state(const std::string& state) {
  if (state == "running" || state == "alive" || state == "ready" || state == "healthy") return colour::green;
  if (state == "exited" || state == "dead") return colour::red;
  if (state == "left") return colour::faint;
  return colour::yellow;
}

std::string joined(const std::vector<std::string>& texts, const std::string& by) {
  std::string all;
  for (const auto& one : texts) all += (all.empty() ? "" : by) + one;
  return all;
}

std::string instead_of(const std::string& mistyped, const std::vector<std::string>& names) {
  if (names.empty()) return {};
  return "; there are " + joined(names) + did_you_mean(mistyped, {names.begin(), names.end()});
}

}  // namespace troupe::command
