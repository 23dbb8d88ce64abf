#include "chaos_plan.hpp"

#include <wordexp.h>

#include "command_line.hpp"
#include "load/scenario_reader.hpp"
#include "parameters.hpp"
#include "usage_error.hpp"

namespace troupe::command {

namespace {

/// Escapes unquoted wildcards, so that `wordexp` does not expand a node pattern such as `cart-*` to file
/// names.
std::string escape_wildcards(const std::string& line) {
  std::string escaped;
  char quote = 0;
  bool is_escaped = false;
  for (const char c : line) {
    if (!std::exchange(is_escaped, false)) {
      if (quote == 0 && (c == '*' || c == '?' || c == '[')) escaped += '\\';
      if (quote == 0 ? c == '"' || c == '\'' : c == quote) quote = quote == 0 ? c : '\0';
      is_escaped = c == '\\' && quote != '\'';
    }
    escaped += c;
  }
  return escaped;
}

/// Splits `line` into arguments and validates them with the `troupe` command-line parser, reporting errors to
/// `reader`. Validating up front catches a typo in the last step before the first step disrupts the cluster.
chaos_step parse_chaos_step(const std::string& line, section& reader, const char* key) {
  chaos_step step{line};
  wordexp_t split{};
  if (::wordexp(escape_wildcards(line).c_str(), &split, WRDE_NOCMD | WRDE_UNDEF) != 0) {
    reader.report_invalid(key, "\"" + line + "\": expected a single command with valid shell quoting");
    return step;
  }
  step.words.assign(split.we_wordv, split.we_wordv + split.we_wordc);
  ::wordfree(&split);

  CLI::App app("", "troupe");
  common_options common;
  std::function<void()> action;
  command_line cli{app, common, action};
  app.require_subcommand(0, 1);
  add_commands(cli);
  try {
    app.parse(std::vector<std::string>(step.words.rbegin(), step.words.rend()));
  } catch (const CLI::ParseError& parse_error) {
    reader.report_invalid(key, "\"" + line + "\": " + usage_error_message(parse_error, app));
  }
  if (app.got_subcommand("chaos"))
    reader.report_invalid(key, "a plan cannot run another plan; copy its steps into this file");
  return step;
}

chaos_plan parse_chaos_plan(section& root) {
  chaos_plan plan;
  root.read_number("rate", plan.per_second, 1, 10'000);
  root.for_each_table("call", [&](section& entry) {
    auto& [method, params] = plan.calls.emplace_back("", "{}");
    entry.read_string("method", method);
    entry.read_string("params", params);
    if (method.empty()) entry.report_error("[[call]] requires a method, such as \"shop.Cart.get\"");
  });
  root.subtable("metadata")
      .read_settings(plan.metadata, [](const std::string& key, std::string value, metadata_list& metadata) {
        metadata.emplace_back(key, std::move(value));
        return result<void>();
      });
  root.for_each_table("step", [&](section& entry) {
    std::string line;
    entry.read_string("run", line);
    auto& step = plan.steps.emplace_back(parse_chaos_step(line, entry, "run"));
    entry.read_duration("timeout", step.timeout, 1ms);
    entry.read_duration("wait_after", step.wait_after);
  });
  std::vector<std::string> lines;
  root.read_strings("finally", lines);
  for (const auto& line : lines) plan.finally.push_back(parse_chaos_step(line, root, "finally"));
  auto expected = root.subtable("expect");
  expected.read_count("errors", plan.max_errors, 0, 1'000'000);
  expected.read_duration("p99", plan.max_p99);
  expected.check_unknown_keys();
  root.check_unknown_keys();
  if (plan.calls.empty() || plan.steps.empty())
    root.report_error(
        "a plan requires at least one [[call]] and one [[step]]; see troupe chaos --help for an example");
  return plan;
}

}  // namespace

chaos_plan read_chaos_plan(const std::string& path) {
  std::vector<chaos_plan> plans;
  value_or_throw(read_cells(value_or_throw(read_file_contents(path), exit_usage), path,
                            [&](section& root, const auto&) { plans.push_back(parse_chaos_plan(root)); }),
                 exit_usage);
  if (plans.size() != 1)
    throw command_error(
        exit_usage,
        path + " must contain a single plan; remove [grid] and [[cell]], which expand it into several");
  return plans.front();
}

}  // namespace troupe::command
