// Starts, inspects and signals local processes, with protection against pid reuse.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <sys/types.h>

#include <troupe/result.hpp>

namespace troupe::local {

/// Identifies a process. The kernel reuses pids, so the start time from /proc is part of the identity.
struct process_id {
  pid_t pid = 0;
  std::uint64_t start_ticks = 0;  // When the process started, in clock ticks since boot.

  friend bool operator==(const process_id&, const process_id&) = default;
};

enum class process_state : std::uint8_t { running, paused, exited };
std::string_view to_string(process_state value);

struct process_view {
  process_state state = process_state::exited;
  /// For example "exited with code 1" or "killed by SIGKILL". Empty if the process is running or the reason
  /// is unknown.
  std::string exit_reason;
};

/// Whether a child process outlives its parent. A `bound` process is killed when the thread that started it
/// exits, so that tests and demos leave no processes behind.
enum class lifetime : bool { independent, bound };

struct process_spec {
  std::filesystem::path program;
  std::vector<std::string> arguments;       // Excludes the program name.
  std::filesystem::path log;                // Receives stdout and stderr. If empty, they are inherited.
  std::vector<std::string> environment;     // "NAME=value" entries that extend the inherited environment.
  std::filesystem::path working_directory;  // Created if missing. If empty, it is inherited.
  local::lifetime lifetime = local::lifetime::independent;
};

/// Returns the absolute path of an executable in the directory of the running program, or else on the PATH.
/// `first_directory`, if not empty, is searched before them.
std::optional<std::filesystem::path> find_program(const std::filesystem::path& name,
                                                  const std::filesystem::path& first_directory = {});

/// Expands a placeholder, such as "{name}", in an argument.
std::string replace_all(std::string text, std::string_view pattern, const std::string& replacement);
/// Returns `environment` with entries that clear the variables from which a node reads its keys and
/// certificates.
std::vector<std::string> without_credentials(std::vector<std::string> environment);

/// A callback that the parent runs after fork, while the child waits to exec. If the callback fails, or the
/// parent dies during it, the child exits without running the program.
using fork_callback = std::function<result<void>(process_id)>;

/// Starts a process in its own process group with SIGHUP ignored, so that it survives Ctrl-C and a closed
/// terminal. The process reads stdin from /dev/null, has no blocked signals, and inherits no other file
/// descriptors. Fails with `unavailable` if a system call fails, or with the error of `on_fork`.
result<process_id> start_process(const process_spec& spec, const fork_callback& on_fork = {});

/// Returns the current state of a process. Reaps the process if it has exited and is a child of this process.
process_view inspect_process(process_id id);

/// Sends `signal` to a process. Returns false if the process has already exited or cannot be signaled.
bool send_signal(process_id id, int signal);

}  // namespace troupe::local
