// A program's main: command line, start, set up, serve, drain.
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <ctime>
#include <exception>
#include <fstream>
#include <utility>

#include <kj/common.h>
#include <malloc.h>
#include <semaphore.h>
#include <sys/resource.h>
#include <unistd.h>

#include <troupe/node/node.hpp>

#include "base/redaction.hpp"
#include "node/node_impl.hpp"
#include "node/shutdown_watchdog.hpp"
#include "node/systemd_notifier.hpp"
#include "os/fatal.hpp"

namespace troupe {

namespace {

enum exit_code : int { ended = 0, failed = 1, bad_command_line = 2 };

// What signals say to a program. They are handled, and neither blocked nor ignored: handlers do not outlive
// an exec, so that programs which a service starts have all of their signals.

sem_t end_wanted;  // a handler has no other way to tell anybody
pid_t who_runs;
std::atomic<bool> next_signal_drains{false};

void restore_stop_signals() {
  for (const int stop : {SIGTERM, SIGINT}) std::signal(stop, SIG_DFL);
}

/// Async-signal-safe.
[[noreturn]] void die_by_signal(int signal_number) {
  std::signal(signal_number, SIG_DFL);
  sigset_t signals;
  ::sigemptyset(&signals);
  ::sigaddset(&signals, signal_number);
  ::pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
  (void)std::raise(signal_number);
  // The kernel does not apply the default action to PID 1. This is the status that a shell would report.
  ::_exit(128 + signal_number);
}

/// The first signal to a ready node starts a drain. During setup, during a drain that a signal started, and
/// in a forked child, a signal ends the process.
void on_stop_signal(int signal_number) {
  if (::getpid() != who_runs || !next_signal_drains.exchange(false)) die_by_signal(signal_number);
  ::sem_post(&end_wanted);
}

void handle_stop_signals() {
  for (const int stop : {SIGTERM, SIGINT}) std::signal(stop, on_stop_signal);
}

/// The usual 1,024 are for programs that use select(); links take more.
void raise_descriptor_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == limit.rlim_max) return;
  limit.rlim_cur = limit.rlim_max;
  (void)::setrlimit(RLIMIT_NOFILE, &limit);
}

std::size_t resident_bytes() {
  std::ifstream pages("/proc/self/statm");
  std::size_t mapped = 0;
  std::size_t resident = 0;
  pages >> mapped >> resident;
  return resident * static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
}

/// The C library keeps what a peak of requests has used, hundreds of megabytes: it is given back where most
/// of the process is that.
void give_back_memory() {
  constexpr std::size_t worth_it = 64u << 20;
  if (resident_bytes() > 2 * ::mallinfo2().uordblks + worth_it) (void)::malloc_trim(0);
}

/// Until a signal, or an order. The thread has nothing else to do meanwhile. `stopped`: whether the program
/// has stopped its node itself.
void wait_for_end(const std::function<bool()>& stopped, systemd_notifier& manager) {
  constexpr int tidy_every = 10;  // seconds
  for (int seconds = 1; !stopped(); ++seconds) {
    manager.feed_watchdog();
    timespec until{};
    ::clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += 1;
    if (::sem_clockwait(&end_wanted, CLOCK_MONOTONIC, &until) == 0) return;
    if (errno == ETIMEDOUT && seconds % tidy_every == 0) give_back_memory();
  }
}

int complain(const char* program, const std::string& text, int code) {
  std::fprintf(stderr, "%s: %s\n", program, text.c_str());
  return code;
}

/// Of what the command line held: an option that the program has neither declared nor looked at.
std::string unread_option(const std::vector<std::string>& arguments) {
  for (const auto& each : arguments)
    if (each.size() > 2 && each.starts_with("--")) return without_option_value(each);
  return {};
}

}  // namespace

class program_run {
 public:
  program_run(int argc, char** argv, program_options* own, const node_options& defaults)
      : program_(argc > 0 ? argv[0] : "troupe"), said_(read_command_line(argc, argv, defaults, own)) {}

  int operator()(const std::function<void(node&)>& setup) {
    if (!said_) return complain(program_, said_.error().message, bad_command_line);
    if (!said_->help.empty()) return std::fputs(said_->help.c_str(), stdout), ended;
    raise_descriptor_limit();
    ::sem_init(&end_wanted, 0, 0);
    who_runs = ::getpid();
    std::signal(SIGPIPE, [](int) {});  // a peer that has gone is an error of the write
    next_signal_drains = false;
    handle_stop_signals();
    KJ_DEFER(restore_stop_signals());
    try {
      shutdown_watchdog watchdog(said_->options.drain_timeout);
      auto options = said_->options;
      options.drain_timeout = shutdown_watchdog::request_time_for(options.drain_timeout);
      node serving(std::move(options));
      KJ_DEFER(watchdog.arm());  // the node's destructor stops it if setup fails
      serving.impl_->arguments = said_->arguments;
      serving.on_shutdown_request([](const std::string&) { ::sem_post(&end_wanted); });
      systemd_notifier manager(serving.impl_->gossip().posting());
      setup(serving);
      if (!serving.impl_->port->is_in_this_process())
        os::exit_with("a forked child returned from setup, so it exits; fork before troupe::run");
      if (const auto unread = unread_option(said_->arguments);
          !unread.empty() && !serving.impl_->arguments_read)
        return complain(program_, "there is no option '" + unread + "' (--help lists the options)",
                        bad_command_line);
      handle_stop_signals();  // again, in case setup has replaced the handlers
      next_signal_drains = true;
      serving.mark_ready();
      systemd_notifier::notify_ready();
      wait_for_end([&serving] { return serving.impl_->stopped(); }, manager);
      watchdog.arm();
      systemd_notifier::notify_stopping();
      (void)serving.stop();
      return serving.impl_->barred ? complain(program_, serving.impl_->stop_reason, failed) : ended;
    } catch (const std::exception& problem) {
      return complain(program_, problem.what(), failed);
    }
  }

 private:
  const char* program_;
  result<command_line> said_;
};

int run(int argc, char** argv, const node_options& defaults, const std::function<void(node&)>& setup) {
  return program_run(argc, argv, nullptr, defaults)(setup);
}

int run(int argc, char** argv, const std::function<void(node&)>& setup) {
  return run(argc, argv, node_options{}, setup);
}

int run(int argc, char** argv, program_options& own, const node_options& defaults,
        const std::function<void(node&)>& setup) {
  return program_run(argc, argv, &own, defaults)(setup);
}

int run(int argc, char** argv, program_options& own, const std::function<void(node&)>& setup) {
  return run(argc, argv, own, {}, setup);
}

}  // namespace troupe
