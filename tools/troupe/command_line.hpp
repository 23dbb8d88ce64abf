// The registration of commands with the command-line parser.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include <CLI/CLI.hpp>

#include "command.hpp"
#include "separate_programs.hpp"

namespace troupe::command {

/// The registry of commands. When `app` parses the command line, it stores the selected command's function in
/// `action`. `main` runs `action` after parsing has succeeded.
struct command_line {
  CLI::App& app;
  common_options& common;
  std::function<void()>& action;
  separate_commands separate = {};

  /// Registers a command. `run` is called only after the whole command line has been parsed.
  CLI::App* add_command(const std::string& name, const std::string& description, const std::string& examples,
                        std::function<void()> run) {
    auto* subcommand = app.add_subcommand(name, description);
    subcommand->footer("Examples:\n" + examples + "\nFor global options, see troupe --help");
    subcommand->callback([action = &action, run = std::move(run)] { *action = run; });
    return subcommand;
  }
};

/// Adds an option whose value is a duration, such as "300ms". `target` may be an optional.
CLI::Option* add_duration_option(CLI::App* command, const std::string& name, auto& target,
                                 const std::string& description) {
  return command
      ->add_option_function<std::string>(
          name,
          [&target, name](const std::string& text) {
            const auto parsed = parse_duration(text);
            if (!parsed) throw CLI::ValidationError(name, parsed.error().message);
            target = *parsed;
          },
          description)
      ->type_name("DURATION");
}

/// Registers all commands. The definition is generated from the list in CMakeLists.txt, which sets their
/// order and grouping.
void add_commands(command_line& cli);

/// Parses the command line with the global options and the commands that `register_commands` adds, runs the
/// selected command and reports its error. Returns the exit code.
int run_command_line(int argc, char** argv, const std::function<void(command_line&)>& register_commands);

}  // namespace troupe::command
