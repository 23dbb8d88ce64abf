#include "caller_options.hpp"

#include <functional>
#include <string>
#include <vector>

#include "command_line.hpp"

namespace troupe::command {

namespace {

/// Adds a repeatable option whose values have the form KEY=VALUE.
CLI::Option* add_key_value_option(CLI::App* command, const std::string& flag, const std::string& help,
                                  std::function<void(std::string key, std::string value)> store) {
  using string_list = std::vector<std::string>;
  const auto parse_entries = [flag, store = std::move(store)](const string_list& entries) {
    for (const auto& entry : entries) {
      const auto separator = entry.find('=');
      if (separator == 0 || separator == std::string::npos)
        throw CLI::ValidationError(flag, "'" + entry + "' is not of the form KEY=VALUE");
      store(entry.substr(0, separator), entry.substr(separator + 1));
    }
  };
  return command->add_option_function<string_list>(flag, parse_entries, help + " (repeatable)")
      ->allow_extra_args(false)
      ->type_name("KEY=VALUE");
}

}  // namespace

void add_caller_options(CLI::App* command, caller_options& options) {
  add_key_value_option(command, "--metadata", "add metadata, such as a token or a tenant, to each call",
                       [&options](std::string key, std::string value) {
                         options.metadata.emplace_back(std::move(key), std::move(value));
                       });
  // Options are processed in the order in which they are declared, so the user exists before its claims.
  const auto set_user = [&options](const std::string& subject) {
    if (const auto status = options.user.emplace(subject).validate(); !status)
      throw CLI::ValidationError("--as-user", status.error().message);
  };
  command->add_option_function<std::string>("--as-user", set_user, "make each call for this end user")
      ->type_name("SUBJECT");
  add_key_value_option(command, "--claim", "add a claim to the user given by --as-user",
                       [&options](std::string name, std::string value) {
                         if (!options.user) throw CLI::ValidationError("--claim", "requires --as-user");
                         options.user->add_claim(std::move(name), std::move(value));
                       });
}

}  // namespace troupe::command
