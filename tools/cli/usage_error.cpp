#include "usage_error.hpp"

#include <algorithm>
#include <array>
#include <regex>
#include <string_view>
#include <utility>
#include <vector>

#include "base/did_you_mean.hpp"
#include "base/redaction.hpp"

namespace troupe::command {

namespace {

/// Its own, and those that hold for every subcommand.
std::vector<std::string_view> long_options_of(const CLI::App* command) {
  std::vector<std::string_view> names;
  for (; command != nullptr; command = command->get_parent())
    for (const auto* const option : command->get_options())
      for (const auto& name : option->get_lnames()) names.push_back(name);
  return names;
}

std::vector<std::string_view> subcommands_of(const CLI::App& command) {
  std::vector<std::string_view> names;
  for (const auto* const one : command.get_subcommands({})) names.push_back(one->get_name());
  return names;
}

/// The parser's own phrases, as people would say it.
std::string in_plain_words(const std::string& text) {
  static const std::array<std::pair<std::regex, const char*>, 5> phrases{
      {{std::regex("Could not convert: (\\S+) = (.*)"), "$1: '$2' is no number"},
       {std::regex("Value (\\S+) not in range \\[?(\\S+) (?:to|-) ([^\\s\\]]+)\\]?"),
        "'$1' is no number from $2 to $3"},
       {std::regex("(\\S+) not in \\{(.*)\\}"), "'$1' is none of $2"},
       {std::regex("^--node is required"), "NODE is required"},
       {std::regex("(\\S+) excludes (\\S+)"), "$1 and $2 exclude each other"}}};
  auto said = text;
  for (const auto& [theirs, ours] : phrases) said = std::regex_replace(said, theirs, ours);
  return said;
}

/// The parser's messages repeat the value that it rejected.
std::string redact_values(std::string message, const CLI::App* command) {
  for (; command != nullptr; command = command->get_parent())
    for (const auto* const option : command->get_options())
      for (const auto& value : option->results())
        if (const auto at = message.find(value); at != std::string::npos)
          message.replace(at, value.size(), redact(value));
  return message;
}

}  // namespace

std::string usage_error_message(const CLI::ParseError& problem, const CLI::App& app) {
  const CLI::App* command = &app;
  std::string line = app.get_name();
  while (!command->get_subcommands().empty()) {
    command = command->get_subcommands().front();
    line += " " + command->get_name();
  }
  auto text = redact_values(in_plain_words(problem.what()), command);
  const auto rest = app.remaining(true);
  const auto commands = subcommands_of(*command);
  if (text.ends_with(" missing")) {
    text = text.substr(0, text.find(':')) + " needs a value";
  } else if (!rest.empty() && rest.front().starts_with('-')) {
    const auto word = without_option_value(rest.front());
    const auto name = std::string_view(word).substr(std::min(word.find_first_not_of('-'), word.size()));
    text = "there is no option '" + word + "'" + did_you_mean(name, long_options_of(command));
  } else if (!rest.empty()) {
    text = commands.empty()
               ? "'" + redact(rest.front()) + "' is more than " + line + " takes"
               : "there is no command '" + redact(rest.front()) + "'" + did_you_mean(rest.front(), commands);
  } else if (!commands.empty() && dynamic_cast<const CLI::RequiredError*>(&problem) != nullptr) {
    text = line + " needs a command";
  }
  return text + " (" + line + " --help tells more)";
}

}  // namespace troupe::command
