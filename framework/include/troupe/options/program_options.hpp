// Application-specific options, parsed together with the options that every node has.
//
//   int main(int argc, char** argv) {
//     unsigned shard = 0;
//     std::vector<std::string> directories;
//     troupe::program_options options("Serves one shard of the search index.");
//     options.add_required("shard", shard, troupe::between(0, 999), "The shard to serve.");
//     options.add("corpus", directories, "Directories with the documents to index.");
//     return troupe::run(argc, argv, options, [&](troupe::node& node) { ... });
//   }
//
// `run` reads and validates the options before it calls the setup function. Values come from the command line
// (--shard 3) or from the [program] table of the --config file. --help lists the options, and an unknown
// option is an error.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <troupe/options/option.hpp>

namespace troupe {

class program_options {
 public:
  /// `summary` is a one-sentence description of the program for --help.
  explicit program_options(std::string summary = {}) : description_(std::move(summary)) {}

  /// Declares an option that is stored in `target`. If the option is not given, `target` keeps its value.
  /// `Value` may be a number, a duration, a string, a vector of strings, a bool (--verbose, --verbose=false),
  /// or an enum with `one_of` bounds.
  ///
  /// `name` consists of a-z, 0-9 and _, and must differ from all node options. `target` and the strings that
  /// `name` and `help` refer to must stay valid until `run` calls the setup function.
  template <class Value>
  program_options& add(std::string_view name, Value& target, const option_bounds& bounds,
                       std::string_view help) {
    return add(standalone_option<Value>(name, bounds, help), &target, presence::optional);
  }
  template <class Value>
  program_options& add(std::string_view name, Value& target, std::string_view help) {
    return add(name, target, any_value(), help);
  }
  /// Like `add`, but the program does not start unless the option is given.
  template <class Value>
  program_options& add_required(std::string_view name, Value& target, const option_bounds& bounds,
                                std::string_view help) {
    return add(standalone_option<Value>(name, bounds, help), &target, presence::required);
  }
  template <class Value>
  program_options& add_required(std::string_view name, Value& target, std::string_view help) {
    return add_required(name, target, any_value(), help);
  }
  /// Lets the environment `variable` set the option that was added last. It overrides the configuration file,
  /// but not the command line. REQUIRES: an option has been added.
  program_options& from_environment(std::string_view variable) {
    entries_.back().variable = variable;
    return *this;
  }
  /// Declares a secret, such as an API key, which only the environment `variable` can set. The program does
  /// not start if that is missing or empty. Troupe never prints its value.
  program_options& add_secret(std::string_view variable, std::string& target, std::string_view help) {
    secrets_.push_back({variable, &target, help});
    return *this;
  }
  /// Collects the positional arguments in `target`, in order. `value_name` is their placeholder in --help,
  /// such as "FILE...". Unless this is called, positional arguments are an error.
  program_options& add_positional(std::string_view value_name, std::vector<std::string>& target,
                                  std::string_view help);

  // The remaining members are used by Troupe's command-line parser and --help output, not by applications.

  enum class presence : bool { optional, required };
  struct entry {
    option spec;
    void* target = nullptr;
    presence requirement = presence::optional;
    std::string_view variable{};  // in the environment; may be empty
  };
  struct secret {
    std::string_view variable;
    std::string* target;
    std::string_view description;
  };
  const std::vector<secret>& secrets() const { return secrets_; }
  const std::string& description() const { return description_; }
  const std::vector<entry>& entries() const { return entries_; }
  /// Returns the option with the given name, or null.
  const entry* find(std::string_view raw_name) const;
  /// Returns `already_exists` if a name is declared twice or is taken by a node option.
  result<void> check() const;

  struct positional_args {
    std::string_view value_name;
    std::string_view description;
    std::vector<std::string>* target = nullptr;  // null if positional arguments are not accepted
  };
  const positional_args& positional() const { return positional_; }

 private:
  program_options& add(const option& spec, void* target, presence requirement);

  std::string description_;
  std::vector<entry> entries_;
  std::vector<secret> secrets_;
  positional_args positional_;
};

}  // namespace troupe
