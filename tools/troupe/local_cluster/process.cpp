#include "process.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <sstream>

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/config/environment.hpp"

namespace troupe::local {

namespace {

/// The relevant fields of /proc/PID/stat.
struct proc_stat {
  char state = '?';
  std::uint64_t start_ticks = 0;
  int exit_status = 0;  // In the format of waitpid; 0 if the kernel does not report it.
};

std::optional<proc_stat> read_stat(pid_t pid) {
  std::ifstream file("/proc/" + std::to_string(pid) + "/stat");
  std::string line;
  if (!std::getline(file, line)) return std::nullopt;
  // The program name is in parentheses and may contain any character, so parse from the last ')'.
  const auto name_end = line.rfind(')');
  if (name_end == std::string::npos) return std::nullopt;
  std::istringstream fields(line.substr(name_end + 1));
  constexpr int state_field = 3;  // proc(5) numbers the fields from 1.
  constexpr int threads_field = 20;
  constexpr int started_field = 22;
  constexpr int exit_field = 52;
  proc_stat stat;
  std::string field;
  for (int number = state_field; fields >> field; ++number) {
    if (number == state_field) stat.state = field[0];
    // The state is the main thread's. The process keeps its sockets open until its last thread has exited.
    if (number == threads_field && stat.state == 'Z' && std::stoi(field) > 1) stat.state = 'R';
    if (number == started_field) stat.start_ticks = std::stoull(field);
    if (number == exit_field) stat.exit_status = std::stoi(field);
  }
  return stat;
}

std::string describe_status(int status) {
  if (WIFSIGNALED(status)) {
    const char* name = ::sigabbrev_np(WTERMSIG(status));
    return name != nullptr ? "killed by SIG" + std::string(name)
                           : "killed by signal " + std::to_string(WTERMSIG(status));
  }
  return "exited with code " + std::to_string(WEXITSTATUS(status));
}

std::string describe_errno(int error_number) { return std::strerror(error_number); }

/// The data that the child needs between fork and exec.
struct child_context {
  int log;  // If negative, the output is inherited.
  int null_device;
  int start_pipe;  // A pipe on which the parent sends one byte to allow exec. EOF means abort.
  int error_pipe;  // A pipe on which the child reports errno if chdir or exec fails.
  lifetime child_lifetime;
  pid_t parent;
  const char* directory;  // If null, the parent's working directory is kept.
  char* const* environment;
};

/// Runs in the child between fork and exec, so it may only use async-signal-safe functions.
[[noreturn]] void exec_child(const char* program, char* const* arguments, const child_context& context) {
  // Start a new process group, but not a new session (setsid). Linux schedules each session as one unit
  // (autogroups), and in tests a busy program starved nodes in separate sessions for seconds. Ignoring SIGHUP
  // is enough for the process to outlive the terminal.
  ::setpgid(0, 0);
  sigset_t empty_set;
  ::sigemptyset(&empty_set);
  ::sigprocmask(SIG_SETMASK, &empty_set, nullptr);
  // Shells ignore some of these signals in background jobs, so restore the defaults.
  for (const int signal_number : {SIGPIPE, SIGINT, SIGQUIT}) ::signal(signal_number, SIG_DFL);
  ::signal(SIGHUP, SIG_IGN);
  ::dup2(context.null_device, STDIN_FILENO);
  if (context.log >= 0)
    for (const int output : {STDOUT_FILENO, STDERR_FILENO}) ::dup2(context.log, output);
  ::close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC);
  if (context.child_lifetime == lifetime::bound) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != context.parent) ::_exit(127);  // The parent died before prctl took effect.
  }
  char permitted = 0;
  if (::read(context.start_pipe, &permitted, 1) != 1) ::_exit(127);
  if (context.directory == nullptr || ::chdir(context.directory) == 0)
    ::execve(program, arguments, context.environment);
  const int reason = errno;
  (void)!::write(context.error_pipe, &reason, sizeof reason);
  ::_exit(127);
}

/// Returns this process's environment with `overrides` applied.
std::vector<std::string> environment_with(const std::vector<std::string>& overrides) {
  std::vector<std::string> merged = overrides;
  for (char** entry = ::environ; *entry != nullptr; ++entry) {
    const std::string_view variable(*entry);
    const auto name = variable.substr(0, variable.find('=') + 1);
    if (std::none_of(overrides.begin(), overrides.end(),
                     [&](const auto& replacement) { return replacement.starts_with(name); }))
      merged.emplace_back(variable);
  }
  return merged;
}

/// An owned file descriptor, closed on destruction.
struct unique_fd {
  int number = -1;

  unique_fd() = default;
  explicit unique_fd(int fd) : number(fd) {}
  unique_fd(unique_fd&& other) noexcept : number(std::exchange(other.number, -1)) {}
  ~unique_fd() { reset(); }
  void reset() {
    if (number >= 0) ::close(number);
    number = -1;
  }
};

struct pipe_ends {
  unique_fd read;
  unique_fd write;
};

std::optional<pipe_ends> make_pipe() {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return std::nullopt;
  return pipe_ends{unique_fd(ends[0]), unique_fd(ends[1])};
}

}  // namespace

std::optional<std::filesystem::path> find_program(const std::filesystem::path& name,
                                                  const std::filesystem::path& first_directory) {
  namespace fs = std::filesystem;
  std::error_code ignored;
  std::vector directories{first_directory, fs::read_symlink("/proc/self/exe", ignored).parent_path()};
  const char* const path = std::getenv("PATH");
  std::istringstream entries(path != nullptr ? path : "");
  for (std::string entry; std::getline(entries, entry, ':');) directories.emplace_back(entry);
  std::erase(directories, fs::path());
  for (const auto& directory : directories)
    if (const auto file = directory / name;
        fs::is_regular_file(file, ignored) && ::access(file.c_str(), X_OK) == 0)
      return fs::absolute(file).lexically_normal();
  return std::nullopt;
}

std::string replace_all(std::string text, std::string_view pattern, const std::string& replacement) {
  for (auto pos = text.find(pattern); pos != std::string::npos;
       pos = text.find(pattern, pos + replacement.size()))
    text.replace(pos, pattern.size(), replacement);
  return text;
}

std::vector<std::string> without_credentials(std::vector<std::string> environment) {
  for (const auto* secret : {keyring_variable, cluster_key_variable, certificate_variable,
                             certificate_key_variable, certificate_authority_variable})
    environment.push_back(std::string(secret) + "=");
  return environment;
}

std::string_view to_string(process_state value) {
  switch (value) {
    case process_state::running:
      return "running";
    case process_state::paused:
      return "paused";
    case process_state::exited:
      return "exited";
  }
  return "?";
}

result<process_id> start_process(const process_spec& spec, const fork_callback& on_fork) {
  const auto start_failure = [&](const std::string& step, int reason) {
    return error{code::unavailable,
                 "cannot start " + spec.program.string() + ": " + step + ": " + describe_errno(reason)};
  };
  unique_fd log(::open(spec.log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644));
  if (log.number < 0 && !spec.log.empty()) return start_failure(spec.log.string(), errno);
  unique_fd null_device(::open("/dev/null", O_RDONLY | O_CLOEXEC));
  if (null_device.number < 0) return start_failure("/dev/null", errno);
  auto start_pipe = make_pipe();
  auto error_pipe = make_pipe();
  if (!start_pipe || !error_pipe) return start_failure("pipe", errno);

  const auto program = spec.program.string();
  std::vector<char*> arguments{const_cast<char*>(program.c_str())};
  for (const auto& argument : spec.arguments) arguments.push_back(const_cast<char*>(argument.c_str()));
  arguments.push_back(nullptr);

  const auto environment = environment_with(spec.environment);
  std::vector<char*> variables;
  for (const auto& variable : environment) variables.push_back(const_cast<char*>(variable.c_str()));
  variables.push_back(nullptr);
  const auto directory = spec.working_directory.string();
  if (std::error_code directory_error; !directory.empty() &&
                                       !std::filesystem::create_directories(directory, directory_error) &&
                                       directory_error)
    return start_failure(directory, directory_error.value());

  const auto parent = ::getpid();
  const auto child = ::fork();
  if (child < 0) return start_failure("fork", errno);
  if (child == 0) {
    start_pipe->write.reset();  // Otherwise the child would never see EOF if the parent died.
    exec_child(program.c_str(), arguments.data(),
               {log.number, null_device.number, start_pipe->read.number, error_pipe->write.number,
                spec.lifetime, parent, directory.empty() ? nullptr : directory.c_str(), variables.data()});
  }
  error_pipe->write.reset();
  const auto stat = read_stat(child);
  const process_id started{child, stat ? stat->start_ticks : 0};
  const auto accepted = on_fork ? on_fork(started) : result<void>();
  if (accepted) (void)!::write(start_pipe->write.number, "", 1);
  start_pipe->write.reset();
  int reason = 0;
  const bool is_running = ::read(error_pipe->read.number, &reason, sizeof reason) != sizeof reason;
  if (is_running && accepted) return started;
  ::waitpid(child, nullptr, 0);
  return accepted ? start_failure("exec", reason) : accepted.error();
}

process_view inspect_process(process_id id) {
  if (id.pid <= 0) return {};
  const auto stat = read_stat(id.pid);
  if (!stat || stat->start_ticks != id.start_ticks) return {};
  if (stat->state == 'Z' || stat->state == 'X') {
    int status = 0;
    if (::waitpid(id.pid, &status, WNOHANG) == id.pid)
      return {process_state::exited, describe_status(status)};
    // The exited process is not a child of this one, so read its exit status from /proc instead.
    return {process_state::exited, describe_status(stat->exit_status)};
  }
  if (stat->state == 'T' || stat->state == 't') return {process_state::paused, {}};
  return {process_state::running, {}};
}

bool send_signal(process_id id, int signal) {
  if (id.pid <= 0) return false;
  // Open the pidfd before checking the start time, so that the pid cannot be reused between the check and the
  // signal. Raw system calls are used because glibc 2.36 declares the wrappers without C++ linkage guards.
  const unique_fd process(static_cast<int>(::syscall(SYS_pidfd_open, id.pid, 0)));
  if (process.number < 0) return false;
  const auto stat = read_stat(id.pid);
  if (!stat || stat->start_ticks != id.start_ticks || stat->state == 'Z') return false;
  return ::syscall(SYS_pidfd_send_signal, process.number, signal, nullptr, 0) == 0;
}

}  // namespace troupe::local
