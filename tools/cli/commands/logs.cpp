// logs: what the nodes write.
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

#include "../output.hpp"
#include "../processes.hpp"

namespace troupe::command {

namespace {

constexpr auto poll = std::chrono::milliseconds(100);

struct log_options {
  std::vector<std::string> nodes;
  bool follow = false;
  std::size_t lines = 0;  // 0: the last thousand, or all of a call or of a time
  std::string call;
  std::string level = "trace";
  std::string grep;
  duration since = duration::max();

  std::size_t most() const {
    return lines != 0 ? lines : call.empty() && since == duration::max() ? 1000 : SIZE_MAX;
  }
};

/// What a node's line begins with.
struct log_head {
  std::chrono::system_clock::time_point written;
  spdlog::level::level_enum level = spdlog::level::off;  // above all others
};

struct log_line {
  log_head head;  // of the line, or of the last one before it that had one
  std::string node;
  std::string text;
};

/// Nothing for the rest of a line, and for what is not by a node. Texts have local time, JSON has UTC.
std::optional<log_head> log_head_of(const std::string& line) {
  const bool is_json = line.starts_with('{');
  std::tm when{.tm_isdst = -1};
  const char* rest = ::strptime(line.c_str(), is_json ? R"({"time":"%FT%T.)" : "%F %T.", &when);
  int millis = 0;
  char level[9] = {};
  if (rest == nullptr ||
      std::sscanf(rest, is_json ? R"(%3d%*[^,],"level":"%8[a-z])" : "%3d %8[a-z]", &millis, level) != 2)
    return std::nullopt;
  const auto second = std::chrono::system_clock::from_time_t(is_json ? ::timegm(&when) : std::mktime(&when));
  return log_head{second + std::chrono::milliseconds(millis), spdlog::level::from_str(level)};
}

/// Which lines are wanted. POSIX's expressions, as std::regex overflows the stack on long lines.
class log_filter {
 public:
  explicit log_filter(const log_options& options)
      : least_{std::chrono::system_clock::now() - options.since, spdlog::level::from_str(options.level)},
        call_(options.call) {
    if (::regcomp(&pattern_, options.grep.c_str(), REG_EXTENDED | REG_NOSUB) != 0)
      throw stopped(usage_error,
                    "--grep: '" + options.grep + "' is no regular expression, as grep -E takes them");
  }
  log_filter(const log_filter&) = delete;
  ~log_filter() { ::regfree(&pattern_); }

  bool takes(const log_head& head, const std::string& text) const {
    return head.written >= least_.written && head.level >= least_.level &&
           text.find(call_) != std::string::npos && ::regexec(&pattern_, text.c_str(), 0, nullptr, 0) == 0;
  }

 private:
  log_head least_;
  std::string call_;
  regex_t pattern_{};
};

/// One file, read on where the last reading ended.
class follower {
 public:
  follower(const local::node_status& node, const log_options& options)
      : node_(node.name), file_(node.log), follows_(options.follow) {}

  /// The last `most` of the lines that are wanted, and of those that continue one.
  void read(const log_filter& filter, std::size_t most, std::vector<log_line>& into) {
    std::deque<log_line> last;
    file_.clear();
    for (std::string line; std::getline(file_, line);) {
      if (file_.eof() && follows_) {  // not whole yet
        rest_ += line;
        break;
      }
      line.insert(0, std::exchange(rest_, {}));
      const auto own = log_head_of(line);
      head_ = own.value_or(head_);
      is_taken_ = (is_taken_ && !own) || filter.takes(head_, line);
      if (is_taken_) last.push_back({head_, node_, std::move(line)});
      if (last.size() > most) last.pop_front();
    }
    into.insert(into.end(), last.begin(), last.end());
  }

 private:
  std::string node_;
  std::ifstream file_;
  bool follows_;
  std::string rest_;
  log_head head_;
  bool is_taken_ = false;  // the last line
};

void print_log_lines(const common_options& common, std::vector<log_line> lines, std::size_t name_width) {
  std::stable_sort(lines.begin(), lines.end(),
                   [](const auto& a, const auto& b) { return a.head.written < b.head.written; });
  for (const auto& line : lines) {
    if (common.format == format::json) {
      const nlohmann::ordered_json value = {{"node", line.node}, {"line", line.text}};
      std::puts(json_text(value, layout::one_line).c_str());
    } else if (name_width == 0) {
      std::puts(line.text.c_str());
    } else {
      std::printf("%-*s | %s\n", static_cast<int>(name_width), line.node.c_str(), line.text.c_str());
    }
  }
  std::fflush(stdout);
}

void logs(const common_options& common, const log_options& options) {
  const log_filter filter(options);
  const auto here = local_cluster_of(common);
  auto nodes = here.nodes();
  for (const auto& name : options.nodes) (void)take(here.find(name));
  if (!options.nodes.empty())
    std::erase_if(nodes, [&](const auto& node) {
      return std::find(options.nodes.begin(), options.nodes.end(), node.name) == options.nodes.end();
    });
  std::size_t width = 0;
  if (nodes.size() > 1)
    for (const auto& node : nodes) width = std::max(width, node.name.size());

  std::map<std::string, follower> followed;
  std::vector<log_line> lines;
  for (const auto& node : nodes) followed.try_emplace(node.name, node, options);
  for (auto& [name, one] : followed) one.read(filter, options.most(), lines);
  print_log_lines(common, std::move(lines), width);
  // Until the cluster is down, or somebody interrupts.
  while (options.follow && std::filesystem::exists(here.folder() / "state.json")) {
    std::this_thread::sleep_for(poll);
    if (options.nodes.empty())
      for (const auto& node : here.nodes()) followed.try_emplace(node.name, node, options);
    std::vector<log_line> fresh;
    for (auto& [name, one] : followed) one.read(filter, SIZE_MAX, fresh);
    if (!fresh.empty()) print_log_lines(common, std::move(fresh), width);
  }
}

}  // namespace

void add_logs_command(command_line& to) {
  const auto options = std::make_shared<log_options>();
  auto* command =
      to.add_command("logs", "Prints what the nodes wrote, in the order of time.",
                     "  troupe logs -f\n  troupe logs cart-2 -n 20\n"
                     "  troupe logs --since 5m --level warn --grep 'suspect|dead'\n"
                     "  troupe logs --call 0f3c91d2a7b4e865-1000001   what was written for that call\n",
                     [&common = to.common, options] { logs(common, *options); });
  command->add_option("NODE,--node", options->nodes, "only of these; without, of all");
  command->add_flag("-f,--follow", options->follow,
                    "go on printing, until interrupted or the cluster is down");
  command->add_option("--call", options->call, "only lines of this call, as errors and troupe calls name it");
  add_duration(command, "--since", options->since, "only lines that are at most so old");
  command->add_option("--level", options->level, "only lines that are at least so grave")
      ->check(CLI::IsMember({"trace", "debug", "info", "warn", "warning", "error", "critical"}));
  command->add_option("--grep", options->grep, "only lines that match, as by grep -E")->type_name("PATTERN");
  command->add_option("-n,--lines", options->lines,
                      "the last lines of each node; without, 1000, or all with --call or --since");
}

}  // namespace troupe::command
