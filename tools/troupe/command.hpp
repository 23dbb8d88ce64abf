// Infrastructure shared by all `troupe` commands: exit codes, error reporting and global options.
// It does not include CLI11, which is slow to compile; see command_line.hpp.
#pragma once

#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <troupe/call_error.hpp>
#include <troupe/reflection/json.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

namespace CLI {  // NOLINT(readability-identifier-naming)
class App;
class Option;
}  // namespace CLI

namespace troupe::command {

struct command_line;

/// Process exit codes, as listed by `troupe --help`. Scripts rely on them, so the values must not change.
enum exit_code : int {
  exit_ok = 0,
  exit_failed = 1,       // the operation failed, or a call returned an error
  exit_usage = 2,        // the command line is invalid
  exit_not_found = 3,    // no cluster is running, or no such node, group or service
  exit_not_started = 4,  // a cluster failed to start
};

/// The exception that aborts the running command. `main` catches it, prints its message (if any) to stderr,
/// and exits with `code`.
class command_error : public std::runtime_error {
 public:
  command_error(exit_code code, const std::string& message) : std::runtime_error(message), code_(code) {}
  command_error(exit_code code, const std::string& message, troupe::code status)
      : std::runtime_error(message), code_(code), status_(status) {}
  /// Reports a failed call. The message is the call's full explanation, including its attempts and its
  /// typed error, `details`.
  command_error(exit_code code, const call_error& cause, std::optional<reflection::json_details> details = {})
      : std::runtime_error(cause.explain() +
                           (details ? "\n  details: " + details->type + " " + details->fields : "")),
        code_(code),
        status_(cause.code),
        cause_(cause),
        details_(std::move(details)) {}

  exit_code code() const { return code_; }
  /// Returns the status code of the failed operation, if it had one.
  std::optional<troupe::code> status() const { return status_; }
  const std::optional<call_error>& cause() const { return cause_; }
  const std::optional<reflection::json_details>& details() const { return details_; }

 private:
  exit_code code_;
  std::optional<troupe::code> status_;
  std::optional<call_error> cause_;
  std::optional<reflection::json_details> details_;
};

/// Returns the value of `outcome`, or throws `command_error`. The exit code is `exit_not_found` for a
/// `not_found` error and `failure_code` for any other error.
template <class T>
T value_or_throw(result<T> outcome, exit_code failure_code = exit_failed) {
  if (!outcome)
    throw command_error(outcome.error().code == code::not_found ? exit_not_found : failure_code,
                        outcome.error().message, outcome.error().code);
  if constexpr (!std::is_void_v<T>) return std::move(*outcome);
}

enum class format : std::uint8_t { table, json };

/// The global options, which apply to every command.
struct common_options {
  command::format format = format::table;
  std::string cluster;                                 // if empty, the only running local cluster is used
  std::string address;                                 // HOST:PORT of a node; empty for a local cluster
  std::string keyring;                                 // file path; defaults to the local cluster's keyring
  std::string certificate;                             // file path; defaults to that of the local cluster
  std::string certificate_key, certificate_authority;  // file paths; both default to the `certificate` file
  std::vector<std::string> served_by;
  std::vector<std::string> arguments;  // the whole command line, starting with the program
};

}  // namespace troupe::command
