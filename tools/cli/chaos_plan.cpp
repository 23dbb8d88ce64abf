#include "chaos_plan.hpp"

#include <wordexp.h>

#include "command.hpp"
#include "parameters.hpp"
#include "simulator/scenario_reader.hpp"
#include "usage_error.hpp"

namespace troupe::command {

namespace {

/// `cart-*` means nodes, whatever files there are.
std::string without_wildcards(const std::string& line) {
  std::string made;
  char quote = 0;
  bool is_escaped = false;
  for (const char each : line) {
    if (!std::exchange(is_escaped, false)) {
      if (quote == 0 && (each == '*' || each == '?' || each == '[')) made += '\\';
      if (quote == 0 ? each == '"' || each == '\'' : each == quote) quote = quote == 0 ? each : '\0';
      is_escaped = each == '\\' && quote != '\'';
    }
    made += each;
  }
  return made;
}

/// Asks the subcommands themselves, so that a slip in the last step is found before the first has done harm.
chaos_step step_of(const std::string& line, simulator::section& in, const char* key) {
  chaos_step step{line};
  wordexp_t split{};
  if (::wordexp(without_wildcards(line).c_str(), &split, WRDE_NOCMD | WRDE_UNDEF) != 0) {
    in.wrong(key, "\"" + line + "\": write one command, with its words quoted as for a shell");
    return step;
  }
  step.words.assign(split.we_wordv, split.we_wordv + split.we_wordc);
  ::wordfree(&split);

  CLI::App app("", "troupe");
  common_options common;
  std::function<void()> chosen;
  command_line commands{app, common, chosen};
  app.require_subcommand(0, 1);
  add_commands(commands);
  try {
    app.parse(std::vector<std::string>(step.words.rbegin(), step.words.rend()));
  } catch (const CLI::ParseError& problem) {
    in.wrong(key, "\"" + line + "\": " + usage_error_message(problem, app));
  }
  if (app.got_subcommand("chaos")) in.wrong(key, "another plan: write its steps here");
  return step;
}

chaos_plan chaos_plan_of(simulator::section& from) {
  chaos_plan plan;
  from.number("rate", plan.per_second, 1, 10'000);
  from.tables("call", [&](simulator::section& one) {
    auto& [method, params] = plan.calls.emplace_back("", "{}");
    one.text("method", method);
    one.text("params", params);
    if (method.empty()) one.complain("a [[call]] has a method, such as \"shop.Cart.get\"");
  });
  from.tables("step", [&](simulator::section& one) {
    std::string line;
    one.text("run", line);
    auto& step = plan.steps.emplace_back(step_of(line, one, "run"));
    one.time("timeout", step.timeout, 1ms);
    one.time("wait_after", step.lasts);
  });
  std::vector<std::string> lines;
  from.texts("finally", lines);
  for (const auto& line : lines) plan.finally.push_back(step_of(line, from, "finally"));
  auto expected = from.sub("expect");
  expected.count("errors", plan.errors_max, 0, 1'000'000);
  expected.time("p99", plan.p99_max);
  expected.done();
  from.done();
  if (plan.calls.empty() || plan.steps.empty())
    from.complain("a plan has a [[call]] and a [[step]] at least: troupe chaos --help shows one");
  return plan;
}

}  // namespace

chaos_plan read_chaos_plan(const std::string& path) {
  std::vector<chaos_plan> plans;
  take(simulator::read_cells(
           take(content_of(path), usage_error), path,
           [&](simulator::section& from, const auto&) { plans.push_back(chaos_plan_of(from)); }),
       usage_error);
  if (plans.size() != 1) throw stopped(usage_error, path + " is one plan: leave [grid] and [[cell]] out");
  return plans.front();
}

}  // namespace troupe::command
