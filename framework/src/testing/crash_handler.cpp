#include "testing/crash_handler.hpp"

#include <array>
#include <mutex>
#include <utility>

#include <signal.h>
#include <unistd.h>

namespace troupe::testing {

namespace {

constexpr std::array crashes{SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL};

// Handlers of signals are the process's, so these are.
std::mutex handlers_mutex;
int speakers = 0;
std::array<struct sigaction, crashes.size()> handlers_before;
thread_local const std::string* words_here = nullptr;

void restore_handlers() {
  for (std::size_t i = 0; i < crashes.size(); ++i) ::sigaction(crashes[i], &handlers_before[i], nullptr);
}

void say_last_words(int which, siginfo_t* how, void*) {
  if (words_here != nullptr) (void)!::write(STDERR_FILENO, words_here->data(), words_here->size());
  restore_handlers();
  if (how->si_code <= 0) ::raise(which);  // it was sent; a bad instruction is met again
}

}  // namespace

crash_handler::crash_handler(std::string line) : line_(std::move(line)) {
  words_here = &line_;
  const std::lock_guard lock(handlers_mutex);
  if (speakers++ > 0) return;
  struct sigaction own {};
  own.sa_sigaction = say_last_words;
  own.sa_flags = SA_SIGINFO | SA_ONSTACK;
  for (std::size_t i = 0; i < crashes.size(); ++i) ::sigaction(crashes[i], &own, &handlers_before[i]);
}

crash_handler::~crash_handler() {
  words_here = nullptr;
  const std::lock_guard lock(handlers_mutex);
  if (--speakers == 0) restore_handlers();
}

}  // namespace troupe::testing
