// `troupe logs` prints the logs of a local cluster's nodes, merged in timestamp order.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <deque>
#include <fstream>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <thread>

#include <regex.h>
#include <spdlog/common.h>

#include "../command_line.hpp"
#include "../local_clusters.hpp"
#include "../output.hpp"

namespace troupe::command {

namespace {

constexpr auto log_poll_interval = std::chrono::milliseconds(100);

struct log_options {
  std::vector<std::string> nodes;
  bool follow = false;
  std::size_t lines = 0;  // Lines to show per node. If zero, `max_lines` picks a default.
  std::string call;
  std::string level = "trace";
  std::string grep;
  duration since = duration::max();

  std::size_t max_lines() const {
    return lines != 0 ? lines : call.empty() && since == duration::max() ? 1000 : SIZE_MAX;
  }
};

/// The timestamp and level at the start of a log line.
struct log_header {
  std::chrono::system_clock::time_point timestamp;
  // Defaults to `off`, spdlog's highest level, so that --level never hides a line whose level is unknown.
  spdlog::level::level_enum level = spdlog::level::off;
};

struct log_line {
  log_header header;  // Copied from the previous line if this line has no timestamp and level.
  std::string node;
  std::string text;
};

/// Parses the timestamp and level of a log line in text or JSON format. Returns
/// `std::nullopt` if the line has neither format, such as the later lines of a multi-line message or output
/// that bypassed the logger.
std::optional<log_header> parse_log_header(const std::string& line) {
  const bool is_json = line.starts_with('{');
  std::tm calendar_time{};
  const char* rest = ::strptime(line.c_str(), is_json ? R"({"time":"%FT%T.)" : "%F %T.", &calendar_time);
  int millis = 0;
  char level[9] = {};
  if (rest == nullptr ||
      std::sscanf(rest, is_json ? R"(%3d%*[^,],"level":"%8[a-z])" : "%3dZ %8[a-z]", &millis, level) != 2)
    return std::nullopt;
  const auto second = std::chrono::system_clock::from_time_t(::timegm(&calendar_time));
  return log_header{second + std::chrono::milliseconds(millis), spdlog::level::from_str(level)};
}

/// Selects log lines by time, level, call id and pattern. It uses POSIX regular expressions because
/// `std::regex` overflows the stack on long lines.
class log_filter {
 public:
  explicit log_filter(const log_options& options)
      : minimum_{std::chrono::system_clock::now() - options.since, spdlog::level::from_str(options.level)},
        call_(options.call) {
    if (::regcomp(&pattern_, options.grep.c_str(), REG_EXTENDED | REG_NOSUB) != 0)
      throw command_error(exit_usage,
                          "--grep: '" + options.grep + "' is not a valid POSIX extended regular expression");
  }
  log_filter(const log_filter&) = delete;
  ~log_filter() { ::regfree(&pattern_); }

  bool matches(const log_header& header, const std::string& text) const {
    return header.timestamp >= minimum_.timestamp && header.level >= minimum_.level &&
           text.find(call_) != std::string::npos && ::regexec(&pattern_, text.c_str(), 0, nullptr, 0) == 0;
  }

 private:
  log_header minimum_;
  std::string call_;
  regex_t pattern_{};
};

/// Reads one node's log file incrementally, like `tail -f`.
class log_reader {
 public:
  log_reader(const local::node_status& node, const log_options& options)
      : node_(node.name), file_(node.log), follow_(options.follow) {}

  /// Reads the lines added to the file since the previous call, and appends the last `max_lines` that match
  /// `filter` to `output`. Once a line matches, the remaining lines of the same multi-line message also
  /// match.
  void read(const log_filter& filter, std::size_t max_lines, std::vector<log_line>& output) {
    std::deque<log_line> tail;
    file_.clear();
    for (std::string line; std::getline(file_, line);) {
      if (file_.eof() && follow_) {  // The node is still writing this line.
        partial_line_ += line;
        break;
      }
      line.insert(0, std::exchange(partial_line_, {}));
      const auto parsed_header = parse_log_header(line);
      header_ = parsed_header.value_or(header_);
      previous_matched_ = (previous_matched_ && !parsed_header) || filter.matches(header_, line);
      if (previous_matched_) tail.push_back({header_, node_, std::move(line)});
      if (tail.size() > max_lines) tail.pop_front();
    }
    output.insert(output.end(), tail.begin(), tail.end());
  }

 private:
  std::string node_;
  std::ifstream file_;
  bool follow_;
  std::string partial_line_;
  log_header header_;
  bool previous_matched_ = false;  // Whether the previous line matched.
};

void print_log_lines(const common_options& common, std::vector<log_line> lines, std::size_t name_width) {
  std::stable_sort(lines.begin(), lines.end(),
                   [](const auto& a, const auto& b) { return a.header.timestamp < b.header.timestamp; });
  for (const auto& line : lines) {
    if (common.format == format::json) {
      const nlohmann::ordered_json value = {{"node", line.node}, {"line", line.text}};
      std::puts(format_json(value, layout::one_line).c_str());
    } else if (name_width == 0) {
      std::puts(line.text.c_str());
    } else {
      std::printf("%-*s | %s\n", static_cast<int>(name_width), line.node.c_str(), line.text.c_str());
    }
  }
  std::fflush(stdout);
}

void show_logs(const common_options& common, const log_options& options) {
  const log_filter filter(options);
  const auto cluster = open_local_cluster(common);
  auto nodes = cluster.nodes();
  for (const auto& name : options.nodes) (void)value_or_throw(cluster.find(name));
  if (!options.nodes.empty())
    std::erase_if(nodes, [&](const auto& node) {
      return std::find(options.nodes.begin(), options.nodes.end(), node.name) == options.nodes.end();
    });
  std::size_t width = 0;
  if (nodes.size() > 1)
    for (const auto& node : nodes) width = std::max(width, node.name.size());

  std::map<std::string, log_reader> readers;
  std::vector<log_line> lines;
  for (const auto& node : nodes) readers.try_emplace(node.name, node, options);
  for (auto& [name, reader] : readers) reader.read(filter, options.max_lines(), lines);
  print_log_lines(common, std::move(lines), width);
  // Follow the logs until the cluster is stopped or the user interrupts.
  while (options.follow && std::filesystem::exists(cluster.directory() / "state.json")) {
    std::this_thread::sleep_for(log_poll_interval);
    if (options.nodes.empty())
      for (const auto& node : cluster.nodes()) readers.try_emplace(node.name, node, options);
    std::vector<log_line> new_lines;
    for (auto& [name, reader] : readers) reader.read(filter, SIZE_MAX, new_lines);
    if (!new_lines.empty()) print_log_lines(common, std::move(new_lines), width);
  }
}

}  // namespace

void add_logs_command(command_line& cli) {
  const auto options = std::make_shared<log_options>();
  auto* command = cli.add_command("logs", "Print the logs of local nodes, merged in timestamp order",
                                  "  troupe logs -f\n"
                                  "  troupe logs cart-2 -n 20\n"
                                  "  troupe logs --since 5m --level warn --grep 'suspect|dead'\n\n"
                                  "  # Print the lines that were logged for one call\n"
                                  "  troupe logs --call 0f3c91d2a7b4e865-1000001\n",
                                  [&common = cli.common, options] { show_logs(common, *options); });
  command->add_option("NODE,--node", options->nodes, "nodes to print logs for (default: all)");
  command->add_flag("-f,--follow", options->follow,
                    "stream new lines until interrupted or the cluster stops");
  command->add_option("--call", options->call,
                      "show only lines with this call id (from an error or 'troupe calls')");
  add_duration_option(command, "--since", options->since,
                      "show only lines newer than this duration, such as 5m");
  command->add_option("--level", options->level, "show only lines at this level or above")
      ->check(CLI::IsMember({"trace", "debug", "info", "warn", "warning", "error", "critical"}));
  command->add_option("--grep", options->grep, "show only lines that match this pattern (grep -E syntax)")
      ->type_name("PATTERN");
  command->add_option(
      "-n,--lines", options->lines,
      "number of recent lines to show per node (default: 1000, or all with --call or --since)");
}

}  // namespace troupe::command
