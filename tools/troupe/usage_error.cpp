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

/// Returns the long option names of `command` and its parents, which include the global options.
std::vector<std::string_view> long_options_of(const CLI::App* command) {
  std::vector<std::string_view> names;
  for (; command != nullptr; command = command->get_parent())
    for (const auto* const option : command->get_options())
      for (const auto& name : option->get_lnames()) names.push_back(name);
  return names;
}

std::vector<std::string_view> subcommands_of(const CLI::App& command) {
  std::vector<std::string_view> names;
  for (const auto* const subcommand : command.get_subcommands({})) names.push_back(subcommand->get_name());
  return names;
}

/// Rewrites CLI11's error messages to be easier to read.
std::string rephrase_parser_error(const std::string& text) {
  static const std::array<std::pair<std::regex, const char*>, 5> rewrites{
      {{std::regex("Could not convert: (\\S+) = (.*)"), "$1: '$2' is not a number"},
       {std::regex("Value (\\S+) not in range \\[?(\\S+) (?:to|-) ([^\\s\\]]+)\\]?"),
        "'$1' is not a number between $2 and $3"},
       {std::regex("(\\S+) not in \\{(.*)\\}"), "'$1' is not one of: $2"},
       {std::regex("^--node is required"), "NODE is required"},
       {std::regex("(\\S+) excludes (\\S+)"), "$1 and $2 are mutually exclusive"}}};
  auto message = text;
  for (const auto& [pattern, replacement] : rewrites)
    message = std::regex_replace(message, pattern, replacement);
  return message;
}

/// Redacts option values in `message`. CLI11 quotes the value that it rejected, which may be a secret.
std::string redact_values(std::string message, const CLI::App* command) {
  for (; command != nullptr; command = command->get_parent())
    for (const auto* const option : command->get_options())
      for (const auto& value : option->results())
        if (const auto position = message.find(value); position != std::string::npos)
          message.replace(position, value.size(), redact(value));
  return message;
}

}  // namespace

std::string usage_error_message(const CLI::ParseError& parse_error, const CLI::App& app) {
  const CLI::App* command = &app;
  std::string command_path = app.get_name();
  while (!command->get_subcommands().empty()) {
    command = command->get_subcommands().front();
    command_path += " " + command->get_name();
  }
  auto text = redact_values(rephrase_parser_error(parse_error.what()), command);
  const auto unparsed = app.remaining(true);
  const auto commands = subcommands_of(*command);
  if (text.ends_with(" missing")) {
    text = text.substr(0, text.find(':')) + " requires a value";
  } else if (!unparsed.empty() && unparsed.front().starts_with('-')) {
    const auto word = without_option_value(unparsed.front());
    const auto name = std::string_view(word).substr(std::min(word.find_first_not_of('-'), word.size()));
    text = "unknown option '" + word + "'" + did_you_mean(name, long_options_of(command));
  } else if (!unparsed.empty()) {
    text = commands.empty() ? "unexpected argument '" + redact(unparsed.front()) + "'"
                            : "unknown command '" + redact(unparsed.front()) + "'" +
                                  did_you_mean(unparsed.front(), commands);
  } else if (!commands.empty() && dynamic_cast<const CLI::RequiredError*>(&parse_error) != nullptr) {
    text = command_path + " requires a command";
  }
  return text + " (see " + command_path + " --help)";
}

}  // namespace troupe::command
