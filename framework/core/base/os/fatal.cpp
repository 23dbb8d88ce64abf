#include "base/os/fatal.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdarg>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <mutex>

#include <climits>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

namespace troupe::os {

namespace {

[[noreturn]] void abort_with_reason(const char* component, const char* reason) {
  write_fatal_line("troupe: aborting because the %s of this node failed: %s\n", component, reason);
  std::abort();
}

constexpr std::array fatal_signals{SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL};

// Signal handlers are process-wide, so all instances share this state.
std::mutex handlers_mutex;
int instance_count = 0;
std::array<struct sigaction, fatal_signals.size()> previous_handlers;
std::atomic<void (*)(int)> report_function{nullptr};
std::atomic<bool> has_crashed{false};

void restore_handlers() {
  for (std::size_t i = 0; i < fatal_signals.size(); ++i)
    ::sigaction(fatal_signals[i], &previous_handlers[i], nullptr);
}

void on_fatal_signal(int signal_number, siginfo_t* info, void*) {
  constexpr unsigned report_seconds = 10;
  if (has_crashed.exchange(true)) {
    ::sleep(report_seconds);  // Another thread is reporting, and will end the process.
  } else {
    // The report can deadlock if the crash has happened inside `malloc`. The alarm needs a handler, because
    // PID 1 in a container ignores default signal actions.
    ::signal(SIGALRM, [](int) { ::_exit(128 + SIGALRM); });
    ::alarm(report_seconds);
    report_function.load()(signal_number);
    ::alarm(0);
  }
  restore_handlers();
  // Pass the signal to the previous handler. A signal sent by `abort` or `kill` must be raised again, whereas
  // a faulting instruction raises it again by itself when this handler returns.
  if (info->si_code <= 0) ::raise(signal_number);
}

class signal_stack {
 public:
  signal_stack() {
    constexpr std::size_t bytes = 256u << 10;  // It takes no memory until it is used.
    stack_t stack{};
    if (::sigaltstack(nullptr, &stack) != 0 || (stack.ss_flags & SS_DISABLE) == 0) return;
    memory_.reset(new (std::nothrow) std::byte[bytes]);
    stack = {.ss_sp = memory_.get(), .ss_flags = 0, .ss_size = bytes};
    if (memory_) ::sigaltstack(&stack, nullptr);
  }
  ~signal_stack() {
    const stack_t disabled{.ss_sp = nullptr, .ss_flags = SS_DISABLE, .ss_size = 0};
    if (memory_) ::sigaltstack(&disabled, nullptr);
  }

 private:
  std::unique_ptr<std::byte[]> memory_;
};

}  // namespace

// Avoids stdio's streams, because a thread that is blocked on stderr may hold their lock.
void write_fatal_line(const char* format, ...) noexcept {
  std::array<char, PIPE_BUF> line;  // the most that a writable pipe accepts without blocking
  std::va_list arguments;
  va_start(arguments, format);
  const int length = std::vsnprintf(line.data(), line.size(), format, arguments);
  va_end(arguments);
  constexpr int timeout_ms = 100;
  pollfd stream{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
  if (length <= 0 || ::poll(&stream, 1, timeout_ms) == 0) return;
  (void)!::write(STDERR_FILENO, line.data(), std::min(static_cast<std::size_t>(length), line.size() - 1));
}

void abort_with(const char* component, const std::exception_ptr& exception) noexcept {
  try {
    std::rethrow_exception(exception);
  } catch (const std::exception& failure) {
    abort_with_reason(component, failure.what());
  } catch (...) {
    abort_with_reason(component, "an exception that does not derive from std::exception");
  }
}

void exit_with(const char* message) noexcept {
  write_fatal_line("troupe: %s\n", message);
  ::_exit(EXIT_FAILURE);
}

void ensure_signal_stack() { static thread_local const signal_stack stack; }

crash_handler::crash_handler(void (*report)(int)) {
  ensure_signal_stack();
  report_function = report;
  const std::lock_guard lock(handlers_mutex);
  if (instance_count++ > 0) return;
  struct sigaction action {};
  action.sa_sigaction = on_fatal_signal;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  for (std::size_t i = 0; i < fatal_signals.size(); ++i)
    ::sigaction(fatal_signals[i], &action, &previous_handlers[i]);
}

crash_handler::~crash_handler() {
  const std::lock_guard lock(handlers_mutex);
  if (--instance_count == 0) restore_handlers();
}

}  // namespace troupe::os
