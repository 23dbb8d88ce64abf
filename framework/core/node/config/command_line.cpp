// Command-line parsing. CLI11 collects the raw values, and the option registry converts and validates them.
#include <algorithm>
#include <filesystem>

#include <CLI/CLI.hpp>

#include <troupe/options/node_options.hpp>

#include "base/cli_arguments.hpp"
#include "base/did_you_mean.hpp"
#include "base/redaction.hpp"
#include "base/strings.hpp"
#include "node/config/environment.hpp"
#include "node/config/help.hpp"
#include "node/config/registry.hpp"
#include "node/config/toml.hpp"

namespace troupe {

namespace {

error command_line_error(const std::string& message) {
  return {code::invalid_argument, message + " (--help lists the options)"};
}

/// Returns both spellings of an option in CLI11's syntax, such as "--pool-threads,--pool_threads".
std::string flag_spellings(std::string_view name) {
  const auto dashes = format_option_name(name, spelling::command_line);
  const auto underscores = "--" + std::string(name);
  return dashes == underscores ? dashes : dashes + "," + underscores;
}

/// Returns the option name in `argument`, such as "pool_threads" for "--pool-threads=2". Returns an empty
/// string for a positional argument, which includes a negative number.
std::string option_name_of(const std::string& argument) {
  if (argument.size() < 2 || argument[0] != '-' || std::isdigit(static_cast<unsigned char>(argument[1])) != 0)
    return {};
  const auto name_start = argument.find_first_not_of('-');
  if (name_start == std::string::npos) return {};
  return normalize_option_name(without_option_value(argument.substr(name_start)));
}

/// Declares an option, whose value `parser` appends to `assignments`.
CLI::Option* declare_option(CLI::App& parser, const std::string& name, option_kind kind,
                            std::vector<option_assignment>& assignments) {
  const auto assign = [name, &assignments](const std::string& value) {
    assignments.push_back({name, value, "", format_option_name(name, spelling::command_line).substr(2)});
  };
  const auto flags = flag_spellings(name);
  if (kind == option_kind::flag)
    return parser.add_flag_function(flags,
                                    [assign](std::int64_t count) { assign(count > 0 ? "true" : "false"); });
  if (kind != option_kind::string_list)
    return parser.add_option_function<std::string>(flags, assign)->take_last();
  const auto assign_list = [assign](std::vector<std::string> items) {
    std::erase(items, "");
    assign(strings::join(items, ","));
  };
  return parser.add_option_function<std::vector<std::string>>(flags, assign_list)->delimiter(',');
}

/// The values on a command line, before they are validated.
struct raw_arguments : options_file {
  bool wants_help = false, wants_all_help = false;
  std::string config_path;
  std::vector<std::string> services, extras;
};

/// Returns the arguments without those for which `is_unused_gateway_setting` is true, and their values.
std::vector<const char*> without_unused_gateway_settings(int argc, const char* const* argv) {
  std::vector<const char*> kept;
  bool has_options_ended = false;
  for (int i = 0; i < argc; ++i) {
    const std::string argument = argv[i];
    has_options_ended |= argument == "--";
    const auto equals = argument.find('=');
    const bool takes_next = equals == std::string::npos && i + 1 < argc;
    const auto value = takes_next ? argv[i + 1] : argument.substr(equals + 1);
    if (!has_options_ended && is_unused_gateway_setting(option_name_of(argument), value))
      i += takes_next;
    else
      kept.push_back(argv[i]);
  }
  return kept;
}

result<raw_arguments> split_arguments(int argc, const char* const* argv, const program_options* program) {
  raw_arguments raw;
  CLI::App parser;
  parser.allow_extras();
  parser.set_help_flag();
  parser.add_flag("-h,--help", raw.wants_help);
  parser.add_flag("--help-all", raw.wants_all_help);
  parser.add_option("--config", raw.config_path);
  parser.add_option("--service", raw.services)->allow_extra_args(false);
  for (const auto& [name, spec, owner] : option_registry())  // Unlike a program's flags, these need a value.
    declare_option(parser, name, spec->kind == option_kind::flag ? option_kind::string : spec->kind,
                   raw.node_assignments);
  for (const std::string variable : {keyring_variable, cluster_key_variable, certificate_variable,
                                     certificate_key_variable, certificate_authority_variable})
    parser.get_option("--" + strings::to_lower(variable.substr(variable.find('_') + 1)))->envname(variable);
  if (program != nullptr)
    for (const auto& entry : program->entries())
      declare_option(parser, std::string(entry.spec.name), entry.spec.kind, raw.program_assignments)
          ->allow_extra_args(false);
  const auto used = without_unused_gateway_settings(argc, argv);
  auto arguments = to_cli11_arguments(static_cast<int>(used.size()), used.data());
  if (!arguments) return arguments.error();
  try {
    parser.parse(*arguments);
  } catch (const CLI::ParseError& parse_error) {
    std::string message(parse_error.what());
    if (message.ends_with(" missing")) message = message.substr(0, message.find(':')) + " requires a value";
    return command_line_error(message);
  }
  raw.extras = parser.remaining();
  return raw;
}

/// Checks the arguments that CLI11 did not recognize. A program that declares no options may parse them
/// itself, so then only the options of a missing component, and those that look like a misspelled node
/// option, are errors.
result<void> check_extras(const std::vector<std::string>& extras, const program_options* program) {
  std::vector<std::string_view> names = {"config", "service", "help", "help_all"};
  for (const auto& registered : option_registry()) names.push_back(registered.name);
  for (const auto& argument : extras) {
    const auto name = option_name_of(argument);
    if (program != nullptr ? !name.empty()
                           : needs_missing_gateway(name) || !nearest_name(name, names).empty())
      return command_line_error(unknown_option_message(name, spelling::command_line, program));
    if (program != nullptr && program->positional().target == nullptr)
      return {code::invalid_argument, "unexpected argument '" + redact(argument) +
                                          "'; this program takes only options (--help lists them)"};
  }
  return {};
}

/// Returns the values in the file that --config names, followed by those on the command line.
result<options_file> collect_assignments(const raw_arguments& raw, const program_options* program) {
  auto all = raw.config_path.empty() ? options_file() : parse_options_file(raw.config_path, program);
  if (!all) return all;
  if (program != nullptr)
    for (const auto& entry : program->entries())
      if (const std::string variable(entry.variable); !variable.empty() && !getenv_or_empty(variable).empty())
        all->program_assignments.push_back(
            {std::string(entry.spec.name), getenv_or_empty(variable), "", variable});
  std::ranges::copy(raw.program_assignments, std::back_inserter(all->program_assignments));
  std::ranges::copy(raw.node_assignments, std::back_inserter(all->node_assignments));
  for (const auto& argument : raw.services) {
    const auto line = router::parse_service_line(argument);
    if (!line) return {code::invalid_argument, "--service: " + line.error().message};
    for (const auto& [name, value] : line->settings)
      all->node_assignments.push_back(
          {name, value, "--service: service " + line->service + ": ", name, line->service});
  }
  return all;
}

result<void> apply_program_options(const std::vector<option_assignment>& assignments,
                                   const program_options& program) {
  for (const auto& assignment : assignments) {
    const auto* entry = program.find(assignment.name);
    if (auto status = entry->spec.set(entry->target, assignment.value, assignment.display_name); !status)
      return error{status.error().code, assignment.location + status.error().message};
  }
  for (const auto& [spec, target, requirement, variable] : program.entries())
    if (requirement == program_options::presence::required &&
        std::ranges::count(assignments, spec.name, &option_assignment::name) == 0)
      return command_line_error("missing required option " +
                                format_option_name(spec.name, spelling::command_line) + ": " +
                                std::string(spec.description));
  for (const auto& [variable, target, description] : program.secrets())
    if ((*target = getenv_or_empty(std::string(variable))).empty())
      return command_line_error("missing environment variable " + std::string(variable) + ": " +
                                std::string(description));
  return {};
}

}  // namespace

result<command_line> read_command_line(int argc, const char* const* argv, const node_options& defaults,
                                       program_options* program) {
  if (program != nullptr)
    if (auto status = program->check(); !status) return status.error();
  const auto raw = split_arguments(argc, argv, program);
  if (!raw) return raw.error();
  command_line parsed{defaults, raw->extras, {}};
  if (raw->wants_help || raw->wants_all_help) {
    parsed.help = help_text(std::filesystem::path(argc > 0 ? argv[0] : "").filename().string(), program,
                            defaults, raw->wants_all_help ? help_scope::all : help_scope::common);
    return parsed;
  }
  if (auto status = check_extras(raw->extras, program); !status) return status.error();
  const auto all = collect_assignments(*raw, program);
  if (!all) return all.error();
  if (auto status = apply_assignments(all->node_assignments, parsed.options); !status) return status.error();
  if (auto status = parsed.options.validate(); !status) return status.error();
  if (program == nullptr) return parsed;
  if (auto status = apply_program_options(all->program_assignments, *program); !status) return status.error();
  if (program->positional().target != nullptr) *program->positional().target = parsed.arguments;
  return parsed;
}

}  // namespace troupe
