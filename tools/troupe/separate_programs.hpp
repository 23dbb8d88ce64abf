// The programs that implement the commands with optional dependencies, so that `troupe` builds without them.
//
// `troupe` defines and parses the arguments of every command, so its help, manual pages and completions are
// always complete. For a command in `separate_commands`, it then replaces itself with the program that has
// the implementation, which parses the same command line with the same code.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/reflection/interface_view.hpp>

#include "command.hpp"
#include "import_proto/import_options.hpp"

namespace troupe::command {

struct separate_program {
  const char* name;
  const char* remedy;  // what to do if the program is missing
};

inline constexpr separate_program gateway_program{
    "troupe-gateway",
    "install the package troupe, or install the dependencies of troupe::gateway and build Troupe again"};
inline constexpr separate_program attach_program{"troupe-attach", gateway_program.remedy};
inline constexpr separate_program idl_program{"troupe-idl", gateway_program.remedy};
inline constexpr separate_program store_program{
    "troupe-store", "install the package troupe, or install libsqlite3-dev and build Troupe again"};

/// Returns the message for a program that `local::find_program` does not find.
std::string describe_missing(const separate_program& program);
/// Replaces this process with `program`. `arguments` start with the name that the program shows for itself.
/// Throws `command_error` if the program is missing or cannot be run.
[[noreturn]] void exec_program(const separate_program& program, std::vector<std::string> arguments);

struct idl_check_options {
  std::vector<std::string> files;
  std::vector<std::string> against;
  bool running = false;
  std::vector<std::string> import_dirs;
  std::vector<std::string> allowed;
};

struct idl_import_options {
  std::vector<std::string> files;
  std::vector<std::string> import_dirs;
  std::string output_dir;
  bool check = false;
  idl::import_options annotations;
};

struct idl_proto_options {
  std::vector<std::string> files;
  std::vector<std::string> import_dirs;
  std::string output_dir = ".";
  std::vector<std::string> expose = {"*"};
};

struct copy_options {
  bool overwrite = false;  // replace the target's actors
  bool force = false;      // even if nodes are using the target, or the source has damaged rows or entries
};

struct copy_totals {
  std::uint64_t rows = 0, entries = 0;
  std::uint64_t bytes = 0;  // of both
};

/// The implementations that the running program contains. The others are null. They throw `command_error`.
struct separate_commands {
  // troupe-gateway
  void (*run_gateway)(const common_options&, std::vector<std::string> args) = nullptr;
  // troupe-idl
  void (*check_idl)(const common_options&, idl_check_options) = nullptr;
  void (*import_idl)(const common_options&, const idl_import_options&) = nullptr;
  void (*write_protos)(const common_options&, const idl_proto_options&) = nullptr;
  std::vector<reflection::interface_view> (*read_services)(
      const std::string& file, const std::vector<std::string>& import_dirs) = nullptr;
  // troupe-store
  void (*check_store)(const common_options&, const std::string& location) = nullptr;
  void (*dump_store)(const std::string& location) = nullptr;
  void (*drop_service)(const std::string& location, const std::string& service) = nullptr;
  copy_totals (*back_up_store)(const std::string& location, const std::string& file) = nullptr;
  copy_totals (*restore_store)(const std::string& file, const std::string& location,
                               const copy_options&) = nullptr;
  copy_totals (*copy_store)(const std::string& from, const std::string& to, const copy_options&) = nullptr;
};

/// Returns `function`, a member of `separate_commands`. If it is null, hands the command line to `program`
/// instead, and does not return.
template <class Function>
Function* here_or_in(const separate_program& program, Function* function, const common_options& common) {
  if (function == nullptr) exec_program(program, common.arguments);
  return function;
}

// The commands that use `separate_commands`.
void add_gateway_command(command_line& cli);
void add_idl_command(command_line& cli);
void add_call_command(command_line& cli);
/// `cli` is the command `troupe actor`.
void add_actor_store_command(command_line& cli);

/// The `main` function of a separate program.
int run_separate_program(int argc, char** argv, const separate_commands& implemented);

}  // namespace troupe::command
