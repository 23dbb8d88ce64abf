// Command-line parsing. CLI11 collects the raw values, and the option registry converts and validates them.
#include <algorithm>
#include <deque>
#include <filesystem>
#include <map>

#include <CLI/CLI.hpp>

#include <troupe/options/node_options.hpp>

#include "base/did_you_mean.hpp"
#include "base/redaction.hpp"
#include "node/config/help.hpp"
#include "node/config/options_file.hpp"
#include "node/config/registry.hpp"

namespace troupe {

namespace {

error command_line_error(std::string message) { return {code::invalid_argument, std::move(message)}; }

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

/// Holds the raw values that CLI11 parsed for one option.
struct option_slot {
  std::string name;
  CLI::Option* cli_option = nullptr;
  std::vector<std::string> values;

  std::string joined_value() const {
    std::string joined;
    for (const auto& item : values) joined.append(joined.empty() ? "" : ",").append(item);
    return joined;
  }
};

class command_line_parser {
 public:
  explicit command_line_parser(const program_options* program_opts) : program_opts_(program_opts) {
    parser_.allow_extras();
    parser_.set_help_flag();
    parser_.add_flag("-h,--help", help_);
    parser_.add_flag("--help-all", help_all_);
    parser_.add_option("--config", config_path_);
    parser_.add_option("--service", services_)->allow_extra_args(false);
    for (const auto& registered : option_registry())
      add_option(node_slots_, registered.name, *registered.spec)->envname(registered.environment_variable);
    if (program_opts_ == nullptr) return;
    for (const auto& entry : program_opts_->entries())
      add_option(program_slots_, std::string(entry.spec.name), entry.spec);
  }

  /// Parses the command line. Fails with `invalid_argument` if CLI11 rejects it.
  result<void> parse(int argc, const char* const* argv) {
    try {
      parser_.parse(argc, argv);
    } catch (const CLI::ParseError& parse_error) {
      std::string message(parse_error.what());
      if (message.ends_with(" missing")) message = message.substr(0, message.find(':')) + " requires a value";
      return command_line_error(message + " (--help lists the options)");
    }
    return {};
  }

  bool wants_help() const { return help_ || help_all_; }
  help_scope requested_help() const { return help_all_ ? help_scope::all : help_scope::common; }
  const std::string& config_path() const { return config_path_; }
  std::vector<std::string> extras() const { return parser_.remaining(); }

  std::vector<option_assignment> program_assignments() const { return collect_assignments(program_slots_); }
  /// Returns the values given for node options, including those from --service. Fails with `invalid_argument`
  /// if a --service value does not have the form SERVICE:KEY=VALUE,...
  result<std::vector<option_assignment>> node_assignments() const {
    auto assignments = collect_assignments(node_slots_);
    for (const auto& argument : services_) {
      const auto parsed = router::parse_service_line(argument);
      if (!parsed) return command_line_error("--service: " + parsed.error().message);
      for (const auto& [name, value] : parsed->settings)
        assignments.push_back(
            {name, value, "--service: service " + parsed->service + ": ", name, parsed->service});
    }
    return assignments;
  }

 private:
  CLI::Option* add_option(std::deque<option_slot>& slots, std::string name, const option& spec) {
    auto& slot = slots.emplace_back();
    slot.name = std::move(name);
    const bool is_program_option = &slots == &program_slots_;
    if (is_program_option && spec.kind == option_kind::flag) {
      slot.cli_option = parser_.add_flag_function(flag_spellings(slot.name), [&slot](std::int64_t count) {
        slot.values = {count > 0 ? "true" : "false"};
      });
    } else if (spec.kind == option_kind::string_list) {
      slot.cli_option = parser_.add_option(flag_spellings(slot.name), slot.values)->delimiter(',');
      if (is_program_option) slot.cli_option->allow_extra_args(false);
    } else {
      slot.cli_option =
          parser_
              .add_option_function<std::string>(flag_spellings(slot.name),
                                                [&slot](const std::string& text) { slot.values = {text}; })
              ->take_last();
    }
    return slot.cli_option;
  }

  static std::vector<option_assignment> collect_assignments(const std::deque<option_slot>& slots) {
    std::vector<option_assignment> assignments;
    for (const auto& slot : slots)
      if (slot.cli_option->count() > 0)
        assignments.push_back({slot.name, slot.joined_value(), "",
                               format_option_name(slot.name, spelling::command_line).substr(2), ""});
    return assignments;
  }

  const program_options* program_opts_;
  CLI::App parser_;
  bool help_ = false;
  bool help_all_ = false;
  std::string config_path_;
  std::vector<std::string> services_;
  std::deque<option_slot> node_slots_;  // a deque, because CLI11 keeps pointers to the slots
  std::deque<option_slot> program_slots_;
};

/// Checks the arguments that CLI11 did not recognize. Unknown options are errors, and so are positional
/// arguments if the program has not declared any.
result<void> check_extras(const std::vector<std::string>& extras, const program_options& program_opts) {
  for (const auto& argument : extras) {
    if (const auto name = option_name_of(argument); !name.empty())
      return command_line_error(unknown_option_message(name, spelling::command_line, &program_opts) +
                                " (--help lists the options)");
    if (program_opts.positional().target == nullptr)
      return command_line_error("unexpected argument '" + redact(argument) +
                                "'; this program takes only options (--help lists them)");
  }
  return {};
}

/// Checks the unrecognized arguments of a program that declares no options. Such a program may parse them
/// itself, so only those that look like a misspelled node option are errors.
result<void> check_extras(const std::vector<std::string>& extras) {
  std::vector<std::string_view> names = {"config", "service", "help", "help_all"};
  for (const auto& registered : option_registry()) names.push_back(registered.name);
  for (const auto& argument : extras)
    if (const auto suggestion = nearest_name(option_name_of(argument), names); !suggestion.empty())
      return command_line_error(unknown_option_message(option_name_of(argument), spelling::command_line) +
                                " (--help lists the options)");
  return {};
}

result<void> apply_program_options(const std::vector<option_assignment>& assignments,
                                   const program_options& program_opts) {
  for (const auto& assignment : assignments) {
    const auto* entry = program_opts.find(assignment.name);
    if (const auto status = entry->spec.set(entry->target, assignment.value, assignment.display_name);
        !status)
      return error{status.error().code, assignment.location + status.error().message};
  }
  return {};
}

result<void> check_required(const std::vector<option_assignment>& assignments,
                            const program_options& program_opts) {
  for (const auto& entry : program_opts.entries()) {
    const auto sets_entry = [&](const option_assignment& assignment) {
      return assignment.name == entry.spec.name;
    };
    if (entry.requirement == program_options::presence::required &&
        std::none_of(assignments.begin(), assignments.end(), sets_entry))
      return command_line_error("missing required option " +
                                format_option_name(entry.spec.name, spelling::command_line) + ": " +
                                std::string(entry.spec.description) + " (--help lists the options)");
  }
  return {};
}

void append(std::vector<option_assignment>& assignments, std::vector<option_assignment> more) {
  assignments.insert(assignments.end(), more.begin(), more.end());
}

}  // namespace

result<command_line> read_command_line(int argc, const char* const* argv, const node_options& defaults,
                                       program_options* program) {
  if (program != nullptr)
    if (auto status = program->check(); !status) return status.error();
  command_line parsed{defaults, {}, {}};
  command_line_parser parser(program);
  if (const auto status = parser.parse(argc, argv); !status) return status.error();
  if (parser.wants_help()) {
    parsed.help = help_text(std::filesystem::path(argc > 0 ? argv[0] : "").filename().string(), program,
                            defaults, parser.requested_help());
    return parsed;
  }
  parsed.arguments = parser.extras();
  if (const auto status =
          program != nullptr ? check_extras(parsed.arguments, *program) : check_extras(parsed.arguments);
      !status)
    return status.error();
  options_file assignments;
  if (!parser.config_path().empty()) {
    auto file = parse_options_file(parser.config_path(), program);
    if (!file) return file.error();
    assignments = std::move(*file);
  }
  auto from_arguments = parser.node_assignments();
  if (!from_arguments) return from_arguments.error();
  append(assignments.node_assignments, std::move(*from_arguments));
  if (const auto status = apply_assignments(std::move(assignments.node_assignments), parsed.options); !status)
    return status.error();
  if (const auto status = parsed.options.validate(); !status) return status.error();
  if (program == nullptr) return parsed;
  append(assignments.program_assignments, parser.program_assignments());
  if (const auto status = apply_program_options(assignments.program_assignments, *program); !status)
    return status.error();
  if (const auto status = check_required(assignments.program_assignments, *program); !status)
    return status.error();
  if (program->positional().target != nullptr) *program->positional().target = parsed.arguments;
  return parsed;
}

}  // namespace troupe
