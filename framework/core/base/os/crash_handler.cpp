#include "base/os/crash_handler.hpp"

#include <array>
#include <atomic>
#include <cstddef>
#include <memory>
#include <mutex>

#include <signal.h>
#include <unistd.h>

namespace troupe::os {

namespace {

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
