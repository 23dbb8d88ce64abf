#include "testing/crash_handler.hpp"

#include <array>
#include <mutex>
#include <utility>

#include <signal.h>
#include <unistd.h>

namespace troupe::testing {

namespace {

constexpr std::array fatal_signals{SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL};

// Signal handlers are process-wide, so all instances share this state.
std::mutex handlers_mutex;
int instance_count = 0;
std::array<struct sigaction, fatal_signals.size()> previous_handlers;
thread_local const std::string* crash_message = nullptr;

void restore_handlers() {
  for (std::size_t i = 0; i < fatal_signals.size(); ++i)
    ::sigaction(fatal_signals[i], &previous_handlers[i], nullptr);
}

void on_fatal_signal(int signal_number, siginfo_t* info, void*) {
  if (crash_message != nullptr) (void)!::write(STDERR_FILENO, crash_message->data(), crash_message->size());
  restore_handlers();
  // Pass the signal to the previous handler. A signal sent by `abort` or `kill` must be raised again, whereas
  // a faulting instruction raises it again by itself when this handler returns.
  if (info->si_code <= 0) ::raise(signal_number);
}

}  // namespace

crash_handler::crash_handler(std::string message) : message_(std::move(message)) {
  crash_message = &message_;
  const std::lock_guard lock(handlers_mutex);
  if (instance_count++ > 0) return;
  struct sigaction action {};
  action.sa_sigaction = on_fatal_signal;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  for (std::size_t i = 0; i < fatal_signals.size(); ++i)
    ::sigaction(fatal_signals[i], &action, &previous_handlers[i]);
}

crash_handler::~crash_handler() {
  crash_message = nullptr;
  const std::lock_guard lock(handlers_mutex);
  if (--instance_count == 0) restore_handlers();
}

}  // namespace troupe::testing
